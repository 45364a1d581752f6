namespace Barnabas.Cluster.Security.Authorization;

/// <summary>An ACL resource type, numbered as in Kafka.</summary>
public enum ResourceKind : sbyte
{
    Unknown = 0,

    /// <summary>In filters only: matches any resource type.</summary>
    Any = 1,
    Topic = 2,
    Group = 3,

    /// <summary>The single cluster resource, named <see cref="ResourceKinds.ClusterName"/>.</summary>
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// <summary>The operations that are valid for each resource type. Stateless.</summary>
public static class ResourceKinds
{
    /// <summary>The name of the cluster resource.</summary>
    public const string ClusterName = "kafka-cluster";

    private const int Topic = 3576,
        Group = 3400,
        Cluster = 8096;

    /// <summary>
    /// Returns the bit mask of operations for a resource type. The authorized operations reported to clients are a subset.
    /// </summary>
    public static int GetOperations(ResourceKind kind) =>
        kind switch
        {
            ResourceKind.Topic => Topic,
            ResourceKind.Group => Group,
            ResourceKind.Cluster => Cluster,
            ResourceKind.TransactionalId => Bit(AclOperationCode.Describe)
                | Bit(AclOperationCode.Write)
                | Bit(AclOperationCode.TwoPhaseCommit),
            ResourceKind.DelegationToken => Bit(AclOperationCode.Describe),
            ResourceKind.User => Bit(AclOperationCode.CreateTokens) | Bit(AclOperationCode.DescribeTokens),
            _ => 0,
        };

    /// <summary>Returns the operation's bit in a mask.</summary>
    public static int Bit(AclOperationCode operation) => 1 << (int)operation;
}
