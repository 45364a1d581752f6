using System.ComponentModel;
using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>A topic as it is.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Id">Its id, which changes when it is deleted and made again.</param>
/// <param name="IsInternal">True for one that brokers keep for themselves.</param>
/// <param name="Partitions">In their order.</param>
public sealed record TopicInfo(string Name, Uuid Id, bool IsInternal, IReadOnlyList<PartitionInfo> Partitions);

/// <summary>A partition, and the brokers that have it.</summary>
/// <param name="Partition">From 0 on.</param>
/// <param name="Leader">The broker that is written to and read from; null while there is none.</param>
/// <param name="LeaderEpoch">Grows with each leader.</param>
/// <param name="Replicas">All brokers that are to have it, the preferred leader first.</param>
/// <param name="InSync">Those that have all that is committed.</param>
/// <param name="Offline">Those that are down, or whose disk is.</param>
public sealed record PartitionInfo(
    int Partition, int? Leader, int LeaderEpoch, IReadOnlyList<int> Replicas, IReadOnlyList<int> InSync, IReadOnlyList<int> Offline)
{
    /// <summary>The broker IDs of the in-sync replicas (ISR).</summary>
    public IReadOnlyList<int> Isr { get; init; } = InSync;

    /// <summary>The former name of <see cref="Isr"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<int> InSync { get => Isr; init => Isr = value; }
}

/// <summary>A topic that is to be made.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Partitions">How many; null for the cluster's default.</param>
/// <param name="Replicas">Brokers for each partition; null for the cluster's default.</param>
public sealed record NewTopic(string Name, int? Partitions = null, int? Replicas = null)
{
    /// <summary>Settings that differ from the cluster's, such as <c>retention.ms</c>.</summary>
    public IReadOnlyDictionary<string, string> Configs { get; init; } = new Dictionary<string, string>();

    /// <summary>The brokers of each partition, the preferred leader first, instead of the two numbers; null to have the cluster choose.</summary>
    public IReadOnlyList<IReadOnlyList<int>>? ReplicaAssignment { get; init; }

    /// <summary>The number of replicas of each partition, or null for <c>default.replication.factor</c>.</summary>
    public int? ReplicationFactor { get; init; } = Replicas;

    /// <summary>The former name of <see cref="ReplicationFactor"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int? Replicas { get => ReplicationFactor; init => ReplicationFactor = value; }

    /// <summary>The former name of <see cref="ReplicaAssignment"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<IReadOnlyList<int>>? Placement { get => ReplicaAssignment; init => ReplicaAssignment = value; }
}
