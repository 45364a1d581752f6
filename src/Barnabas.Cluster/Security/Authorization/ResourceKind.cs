namespace Barnabas.Cluster.Security.Authorization;

/// <summary>What rules speak about, with Kafka's numbers.</summary>
public enum ResourceKind : sbyte
{
    Unknown = 0,

    /// <summary>In filters only: whatever it is.</summary>
    Any = 1,
    Topic = 2,
    Group = 3,

    /// <summary>There is one, and its name is <see cref="ResourceKinds.ClusterName"/>.</summary>
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// <summary>What goes for each kind. Stateless.</summary>
public static class ResourceKinds
{
    /// <summary>What rules call the cluster.</summary>
    public const string ClusterName = "kafka-cluster";

    private const int Topic = 3576, Group = 3400, Cluster = 8096;

    /// <summary>The operations that there are for a kind, a bit for each number: what clients are told that they may do is among them.</summary>
    public static int OperationsOf(ResourceKind kind) => kind switch
    {
        ResourceKind.Topic => Topic,
        ResourceKind.Group => Group,
        ResourceKind.Cluster => Cluster,
        ResourceKind.TransactionalId => Bit(AccessOperation.Describe) | Bit(AccessOperation.Write) | Bit(AccessOperation.TwoPhaseCommit),
        ResourceKind.DelegationToken => Bit(AccessOperation.Describe),
        ResourceKind.User => Bit(AccessOperation.CreateTokens) | Bit(AccessOperation.DescribeTokens),
        _ => 0,
    };

    /// <summary>The bit of an operation.</summary>
    public static int Bit(AccessOperation operation) => 1 << (int)operation;
}
