namespace Barnabas.Client.Administering;

/// <summary>What rules speak about.</summary>
public enum AclResource
{
    /// <summary>One that this library does not know.</summary>
    Unknown = 0,

    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>A group of consumers.</summary>
    Group = 3,

    /// <summary>The cluster, whose name is <c>kafka-cluster</c>.</summary>
    Cluster = 4,

    /// <summary>A transactional id.</summary>
    TransactionalId = 5,

    /// <summary>A delegation token.</summary>
    DelegationToken = 6,

    /// <summary>A user, for whom somebody else may have tokens.</summary>
    User = 7,
}

/// <summary>What somebody may do.</summary>
public enum AclOperation
{
    /// <summary>One that this library does not know.</summary>
    Unknown = 0,

    /// <summary>Everything.</summary>
    All = 2,

    /// <summary>Read records, or be in a group.</summary>
    Read = 3,

    /// <summary>Write records, or use a transactional id.</summary>
    Write = 4,

    /// <summary>Create topics.</summary>
    Create = 5,

    /// <summary>Delete it.</summary>
    Delete = 6,

    /// <summary>Change it.</summary>
    Alter = 7,

    /// <summary>Know of it.</summary>
    Describe = 8,

    /// <summary>What brokers ask of each other.</summary>
    ClusterAction = 9,

    /// <summary>Know its settings.</summary>
    DescribeConfigs = 10,

    /// <summary>Change its settings.</summary>
    AlterConfigs = 11,

    /// <summary>Write without doubling records; the right to write to any topic does as well.</summary>
    IdempotentWrite = 12,

    /// <summary>Make tokens for a user.</summary>
    CreateTokens = 13,

    /// <summary>See the tokens of a user.</summary>
    DescribeTokens = 14,

    /// <summary>Prepare a transaction that something else decides on.</summary>
    TwoPhaseCommit = 15,
}

/// <summary>A rule on who may do what. One that denies goes before all that allow.</summary>
/// <param name="Resource">What it speaks about.</param>
/// <param name="Name">Its name; <c>*</c> for all.</param>
/// <param name="Principal">Who, as <c>User:alice</c>; <c>User:*</c> for all users.</param>
/// <param name="Operation">What he may do.</param>
public sealed record Acl(AclResource Resource, string Name, string Principal, AclOperation Operation)
{
    /// <summary>The name of the cluster.</summary>
    public const string ClusterName = "kafka-cluster";

    /// <summary>True for all names that begin with <see cref="Name"/>.</summary>
    public bool IsPrefix { get; init; }

    /// <summary>The address that he comes from; <c>*</c> for anywhere.</summary>
    public string Host { get; init; } = "*";

    /// <summary>True when he may not.</summary>
    public bool IsDenial { get; init; }
}
