using Barnabas.Cluster.Metadata;
using Barnabas.Log;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The metadata of a local partition. Immutable; the shard publishes it with one volatile write, and any thread may read it.
/// </summary>
/// <param name="LeaderId">The leader's node ID, or -1.</param>
/// <param name="LeaderEpoch">Increases with every leader change.</param>
/// <param name="PartitionEpoch">Increases with every change to the partition.</param>
/// <param name="Isr">The node IDs of the ISR.</param>
/// <param name="ReplicaCount">The number of replicas, in sync or not.</param>
/// <param name="IsLeader">Whether this node is the leader.</param>
/// <param name="Config">The topic's effective configuration.</param>
public sealed record ReplicaState(
    int LeaderId,
    int LeaderEpoch,
    int PartitionEpoch,
    int[] Isr,
    int ReplicaCount,
    bool IsLeader,
    LogConfig Config
)
{
    /// <summary>
    /// Whether the ISR satisfies min.insync.replicas. The minimum is capped at the replica count; otherwise the partition could never be
    /// written.
    /// </summary>
    public bool HasMinIsr => Isr.Length >= Math.Min(Config.MinInsyncReplicas, ReplicaCount);

    /// <summary>
    /// Whether the ISR satisfies min.insync.replicas without one of its members. Otherwise, the next leader cannot advance the high
    /// watermark that it has learned as a follower, so followers must learn it without an additional delay.
    /// </summary>
    public bool HasSpareIsrMember => Isr.Length > Config.MinInsyncReplicas;

    /// <inheritdoc cref="GetSafeIsrSize"/>
    internal int SafeIsrSize => GetSafeIsrSize(Config.MinInsyncReplicas);

    /// <summary>Whether the last election was unclean, and the leader has not reported its recovery to the controller.</summary>
    public bool IsUncleanlyElected { get; init; }

    /// <inheritdoc cref="PartitionImage.IsReelected"/>
    public bool IsReelected { get; init; }

    /// <summary>The size below which an ISR shrinks only for a follower that is fenced or has exceeded the maximum lag.</summary>
    internal static int GetSafeIsrSize(int minInsyncReplicas) => Math.Max(2, minInsyncReplicas);

    internal static ReplicaState From(PartitionImage partition, LogConfig config, int nodeId) =>
        new(
            partition.Leader,
            partition.LeaderEpoch,
            partition.PartitionEpoch,
            [.. partition.Isr],
            partition.Replicas.Length,
            partition.Leader == nodeId,
            config
        )
        {
            IsUncleanlyElected = partition.IsRecovering,
            IsReelected = partition.IsReelected,
        };
}
