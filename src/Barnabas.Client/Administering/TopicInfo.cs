using System.ComponentModel;
using Barnabas.Base;

namespace Barnabas.Client.Administering;

/// <summary>A description of a topic.</summary>
/// <param name="Name">The topic name.</param>
/// <param name="Id">The topic ID, which changes when the topic is deleted and recreated.</param>
/// <param name="IsInternal">Whether the topic is internal, such as <c>__consumer_offsets</c>.</param>
/// <param name="Partitions">The partitions, sorted by number.</param>
public sealed record TopicInfo(string Name, Uuid Id, bool IsInternal, IReadOnlyList<PartitionInfo> Partitions)
{
    /// <summary>Returns the partitions that have a leader. Requests for the other partitions would fail.</summary>
    internal TopicPartition[] GetPartitionsWithLeader() =>
        [.. Partitions.Where(partition => partition.Leader is not null).Select(partition => new TopicPartition(Name, partition.Partition))];

    /// <summary>Returns the topic with the <see cref="PartitionInfo.Adding"/> replicas of its partitions.</summary>
    internal TopicInfo WithReassignments(IReadOnlyDictionary<TopicPartition, Reassignment> running) =>
        running.Count == 0
            ? this
            : this with
            {
                Partitions =
                [
                    .. Partitions.Select(each =>
                        running.TryGetValue(new(Name, each.Partition), out var move)
                            ? each with
                            {
                                Adding = [.. move.Adding.Intersect(each.Replicas)],
                            }
                            : each
                    ),
                ],
            };
}

/// <summary>A description of a partition.</summary>
/// <param name="Partition">The zero-based partition number.</param>
/// <param name="Leader">The broker ID of the leader, or null if there is none.</param>
/// <param name="LeaderEpoch">The leader epoch.</param>
/// <param name="Replicas">The broker IDs of all replicas, with the preferred leader first.</param>
/// <param name="InSync">The value of <see cref="Isr"/>.</param>
/// <param name="Offline">The replicas whose broker or log directory is offline.</param>
public sealed record PartitionInfo(
    int Partition,
    int? Leader,
    int LeaderEpoch,
    IReadOnlyList<int> Replicas,
    IReadOnlyList<int> InSync,
    IReadOnlyList<int> Offline
)
{
    /// <summary>The broker IDs of the in-sync replicas (ISR).</summary>
    public IReadOnlyList<int> Isr { get; init; } = InSync;

    /// <summary>The replicas that a reassignment is adding. Metadata does not distinguish them, so they are empty by default.</summary>
    internal IReadOnlyList<int> Adding { get; init; } = [];

    /// <summary>The number of replicas, without those that a reassignment is adding.</summary>
    internal int ReplicationFactor => Replicas.Count - Adding.Count;

    internal bool IsUnderReplicated => Isr.Count < ReplicationFactor;

    /// <summary>The former name of <see cref="Isr"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<int> InSync
    {
        get => Isr;
        init => Isr = value;
    }
}

/// <summary>The specification of a topic to create.</summary>
/// <param name="Name">The topic name.</param>
/// <param name="Partitions">The number of partitions, or null for <c>num.partitions</c>.</param>
/// <param name="Replicas">The value of <see cref="ReplicationFactor"/>.</param>
public sealed record NewTopic(string Name, int? Partitions = null, int? Replicas = null)
{
    /// <summary>Topic-level overrides, such as <c>retention.ms</c>. The default is none.</summary>
    public IReadOnlyDictionary<string, string> Configs { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// The broker IDs for each partition, with the preferred leader first. If set, it replaces the partition count and the replication
    /// factor. Null, the default, lets the controller place the replicas.
    /// </summary>
    public IReadOnlyList<IReadOnlyList<int>>? ReplicaAssignment { get; init; }

    /// <summary>The number of replicas of each partition, or null for <c>default.replication.factor</c>.</summary>
    public int? ReplicationFactor { get; init; } = Replicas;

    /// <summary>The former name of <see cref="ReplicationFactor"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int? Replicas
    {
        get => ReplicationFactor;
        init => ReplicationFactor = value;
    }

    /// <summary>The former name of <see cref="ReplicaAssignment"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<IReadOnlyList<int>>? Placement
    {
        get => ReplicaAssignment;
        init => ReplicaAssignment = value;
    }
}
