using Barnabas.Base.Text;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Copying.State;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Copying.Records;

/// <summary>What a running topic needs to know about its two clusters. Immutable.</summary>
/// <param name="SourceCluster">The ID of the source, encoded for the origin header.</param>
/// <param name="TargetCluster">The ID of the target, encoded likewise.</param>
/// <param name="SourceId">The ID of the source topic, encoded likewise.</param>
/// <param name="TargetId">The ID of the target topic, encoded likewise.</param>
/// <param name="DeleteRetentionMs">The source's <c>delete.retention.ms</c>, or null if the topic is not compacted.</param>
internal sealed record TopicRoute(byte[] SourceCluster, byte[] TargetCluster, byte[] SourceId, byte[] TargetId, long? DeleteRetentionMs)
{
    /// <summary>The encoded IDs that the target topic had in other clusters, which its older copies name.</summary>
    public byte[][] FormerTargetIds { get; init; } = [];

    /// <summary>Whether both topics are compacted, so that the target rejects a record without a key, and the source discards it.</summary>
    public bool OmitsKeyless { get; init; }

    /// <summary>Returns the source offset of a record of the target topic, or -1 if the record is not a copy from this source.</summary>
    public long FindOrigin(RecordHeaderReader headers)
    {
        var origin = OriginHeader.FindOffset(headers, TargetId, SourceCluster);
        for (var i = 0; origin < 0 && i < FormerTargetIds.Length; i++)
        {
            origin = OriginHeader.FindOffset(headers, FormerTargetIds[i], SourceCluster);
        }

        return origin;
    }
}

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
    public bool IsReplaced
    {
        get => _isReplaced;
        set => _isReplaced = value;
    }

    /// <summary>The number of records without a key that this session has left out.</summary>
    public long KeylessCount { get; set; }

    /// <summary>The size of the key, value and headers of the largest copy that this session has sent.</summary>
    public int LargestRecordBytes { get; set; }

    /// <summary>
    /// Returns the status. The lag is known only if the source has confirmed every partition's end recently. Otherwise, the time behind
    /// counts from the last confirmation.
    /// </summary>
    /// <param name="nowMs">The current time in Unix milliseconds.</param>
    /// <param name="hasSource">Whether the source responds.</param>
    /// <param name="maxAgeMs">The age at which a confirmation no longer counts.</param>
    public TopicStatus GetStatus(long nowMs, bool hasSource, long maxAgeMs)
    {
        var failure = Problem ?? Entry?.Failure?.Reason;
        var silent = Array.Find(Partitions, each => each.IsOffline || (each.Lag is not null && nowMs - each.ConfirmedMs > maxAgeMs));
        var (phase, note) = (failure, Route, silent) switch
        {
            (not null, _, _) => (MirrorPhase.Failed, failure),
            (_, null, _) => (MirrorPhase.Starting, null),
            (_, _, not null) when hasSource => (MirrorPhase.Retrying, $"partition {silent.Index} of the source has no available leader"),
            _ => (MirrorPhase.Mirroring, DescribeOmissions()),
        };
        var isKnown = hasSource && phase == MirrorPhase.Mirroring && Array.TrueForAll(Partitions, partition => partition.Lag is not null);
        var behindMs = Partitions.Max(each => isKnown && each.Lag == 0 ? 0 : (long?)Math.Max(0, nowMs - each.CaughtUpMs));
        return new TopicStatus(name, target, phase, isKnown ? Partitions.Sum(partition => partition.Lag) : null, behindMs, note);
    }

    private string? DescribeOmissions()
    {
        if (HasOtherWriters)
        {
            return "group offsets are not translated, because the target topic has other writers";
        }

        return KeylessCount == 0 ? null : $"left out {Plural.Format(KeylessCount, "record")} without a key, as compaction would";
    }
}
