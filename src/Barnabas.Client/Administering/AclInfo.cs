namespace Barnabas.Client.Administering;

/// <summary>The type of resource to which an ACL applies.</summary>
public enum AclResource
{
    /// <summary>A type that this library does not recognize.</summary>
    Unknown = 0,

    /// <summary>A topic.</summary>
    Topic = 2,

    /// <summary>A consumer group.</summary>
    Group = 3,

    /// <summary>The cluster, whose name is <c>kafka-cluster</c>.</summary>
    Cluster = 4,

    /// <summary>A transactional ID.</summary>
    TransactionalId = 5,

    /// <summary>A delegation token.</summary>
    DelegationToken = 6,

    /// <summary>A user, on whose behalf other principals manage delegation tokens.</summary>
    User = 7,
}

/// <summary>The operation that an ACL allows or denies.</summary>
public enum AclOperation
{
    /// <summary>An operation that this library does not recognize.</summary>
    Unknown = 0,

    /// <summary>All operations.</summary>
    All = 2,

    /// <summary>Consume records, or join a group.</summary>
    Read = 3,

    /// <summary>Produce records, or use a transactional ID.</summary>
    Write = 4,

    /// <summary>Create topics.</summary>
    Create = 5,

    /// <summary>Delete the resource.</summary>
    Delete = 6,

    /// <summary>Alter the resource.</summary>
    Alter = 7,

    /// <summary>Describe the resource.</summary>
    Describe = 8,

    /// <summary>Send inter-broker requests.</summary>
    ClusterAction = 9,

    /// <summary>Read the resource's configuration.</summary>
    DescribeConfigs = 10,

    /// <summary>Change the resource's configuration.</summary>
    AlterConfigs = 11,

    /// <summary>Use an idempotent producer. Write permission on any topic also allows this.</summary>
    IdempotentWrite = 12,

    /// <summary>Create delegation tokens for a user.</summary>
    CreateTokens = 13,

    /// <summary>Describe the delegation tokens of a user.</summary>
    DescribeTokens = 14,

    /// <summary>Take part in a two-phase commit with an external coordinator.</summary>
    TwoPhaseCommit = 15,
}

/// <summary>An access control entry. An ACL that denies an operation takes precedence over ACLs that allow it.</summary>
/// <param name="Resource">The resource type.</param>
/// <param name="Name">The resource name, or <c>*</c> for all.</param>
/// <param name="Principal">The principal, such as <c>User:alice</c>, or <c>User:*</c> for all users.</param>
/// <param name="Operation">The operation.</param>
public sealed record Acl(AclResource Resource, string Name, string Principal, AclOperation Operation)
{
    /// <summary>The name of the <see cref="AclResource.Cluster"/> resource.</summary>
    public const string ClusterName = "kafka-cluster";

    /// <summary>Whether the ACL applies to all resources whose names start with <see cref="Name"/> (the prefixed pattern type).</summary>
    public bool IsPrefix { get; init; }

    /// <summary>The client IP address to which the ACL applies. The default, <c>*</c>, matches every address.</summary>
    public string Host { get; init; } = "*";

    /// <summary>Whether the ACL denies the operation instead of allowing it.</summary>
    public bool IsDenial { get; init; }
}
