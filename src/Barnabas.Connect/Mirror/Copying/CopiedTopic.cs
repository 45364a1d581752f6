using Barnabas.Connect.Mirror.State;

namespace Barnabas.Connect.Mirror.Copying;

/// <summary>What a running topic needs to know about its two clusters. Immutable.</summary>
/// <param name="SourceCluster">The ID of the source, encoded for the origin header.</param>
/// <param name="TargetCluster">The ID of the target, encoded likewise.</param>
/// <param name="SourceId">The ID of the source topic, encoded likewise.</param>
/// <param name="TargetId">The ID of the target topic, encoded likewise.</param>
/// <param name="DeleteRetentionMs">The source's <c>delete.retention.ms</c>, or null if the topic is not compacted.</param>
internal sealed record TopicRoute(byte[] SourceCluster, byte[] TargetCluster, byte[] SourceId, byte[] TargetId, long? DeleteRetentionMs);

/// <summary>One selected topic of the source. Owned by the session's loop; the session's other tasks read it.</summary>
internal sealed class CopiedTopic(string name, string target)
{
    private volatile bool _isReplaced;

    public string Name => name;

    public string Target => target;

    /// <summary>The entry in the state topic, or null if there is none yet.</summary>
    public StoredTopic? Entry { get; set; }

    /// <summary>The partitions that have a position. The array is replaced and never changed.</summary>
    public CopiedPartition[] Partitions { get; set; } = [];

    /// <summary>The route while the topic is being copied, and otherwise null.</summary>
    public TopicRoute? Route { get; set; }

    /// <summary>Why the topic is stopped until a later check succeeds, or null.</summary>
    public string? Problem { get; set; }

    /// <summary>The earliest time of that check, as <see cref="Environment.TickCount64"/>.</summary>
    public long RetryAtMs { get; set; }

    /// <summary>The number of partitions that the producer is known to have metadata for.</summary>
    public int RoutedPartitions { get; set; }

    /// <summary>Whether the last translation found a record of another writer in the target topic. Owned by the group task.</summary>
    public bool HasOtherWriters { get; set; }

    /// <summary>Whether the target topic was deleted, so that the open transaction must not be committed. Any thread may set it.</summary>
    public bool IsReplaced { get => _isReplaced; set => _isReplaced = value; }

    /// <summary>Returns the status. Without the source, the lag is unknown, and the time behind counts from the last contact.</summary>
    public TopicStatus GetStatus(long nowMs, bool hasSource)
    {
        var failure = Problem ?? Entry?.Failure?.Reason;
        var phase = failure is not null ? MirrorPhase.Failed : Route is null ? MirrorPhase.Starting : MirrorPhase.Mirroring;
        var isKnown = hasSource && phase == MirrorPhase.Mirroring && Array.TrueForAll(Partitions, partition => partition.Lag is not null);
        var behindMs = Partitions.Max(each => isKnown && each.Lag == 0 ? 0 : (long?)Math.Max(0, nowMs - each.CaughtUpMs));
        return new TopicStatus(
            name, target, phase, isKnown ? Partitions.Sum(partition => partition.Lag) : null, behindMs,
            failure ?? (HasOtherWriters ? "group offsets are not translated, because the target topic has other writers" : null));
    }
}
