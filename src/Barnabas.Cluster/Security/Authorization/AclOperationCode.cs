namespace Barnabas.Cluster.Security.Authorization;

/// <summary>An ACL operation, numbered as in Kafka. A set of operations is a bit mask indexed by these numbers.</summary>
public enum AclOperationCode : sbyte
{
    Unknown = 0,

    /// <summary>In filters only: matches any operation.</summary>
    Any = 1,

    /// <summary>In ACLs only: every operation.</summary>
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
