namespace Barnabas.Cluster.Security.Authorization;

/// <summary>What somebody may do with something, with Kafka's numbers. A set of them has a bit for each number.</summary>
public enum AccessOperation : sbyte
{
    Unknown = 0,

    /// <summary>In filters only: whatever the operation is.</summary>
    Any = 1,

    /// <summary>In rules only: every operation.</summary>
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}
