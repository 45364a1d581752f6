using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Log;

/// <summary>The values of <c>cleanup.policy</c>. Both may be set, or neither.</summary>
[Flags]
public enum CleanupPolicy
{
    None = 0,
    Delete = 1,
    Compact = 2,
}

/// <summary>
/// The topic configuration of one log, with Kafka's defaults. Sizes are in bytes and times in milliseconds. A value of -1 means unlimited
/// for the same settings as in Kafka. Immutable; the log's owner replaces it as a whole.
/// </summary>
public sealed record LogConfig
{
    /// <summary>Kafka's defaults.</summary>
    public static readonly LogConfig Default = new();

    public int SegmentBytes { get; init; } = 1 << 30;

    public long SegmentMs { get; init; } = 604_800_000;

    public long SegmentJitterMs { get; init; }

    public long RetentionMs { get; init; } = 604_800_000;

    public long RetentionBytes { get; init; } = -1;

    public int IndexIntervalBytes { get; init; } = 4096;

    public int MaxIndexBytes { get; init; } = 10 << 20;

    public int MaxMessageBytes { get; init; } = 1_048_588;

    public int MaxDecompressedMessageBytes { get; init; } = int.MaxValue - 8;

    public long FlushMessages { get; init; } = long.MaxValue;

    public long FlushMs { get; init; } = long.MaxValue;

    public CleanupPolicy Cleanup { get; init; } = CleanupPolicy.Delete;

    public TimestampType TimestampType { get; init; } = TimestampType.CreateTime;

    public long TimestampBeforeMaxMs { get; init; } = long.MaxValue;

    public long TimestampAfterMaxMs { get; init; } = 3_600_000;

    public bool Preallocate { get; init; }

    public long FileDeleteDelayMs { get; init; } = 60_000;

    public long ProducerIdExpirationMs { get; init; } = 86_400_000;

    public int MinInsyncReplicas { get; init; } = 1;

    public double MinCleanableDirtyRatio { get; init; } = 0.5;

    public long MinCompactionLagMs { get; init; }

    public long MaxCompactionLagMs { get; init; } = long.MaxValue;

    /// <summary>
    /// The age at which a segment rolls. In a compacted topic it is at most <c>max.compaction.lag.ms</c>, because the active segment is
    /// never compacted.
    /// </summary>
    internal long RollMs => (Cleanup & CleanupPolicy.Compact) != 0 ? Math.Min(SegmentMs, MaxCompactionLagMs) : SegmentMs;

    public long DeleteRetentionMs { get; init; } = 86_400_000;

    /// <summary><c>compression.type</c>: the codec for stored batches, or null to keep the producer's codec.</summary>
    public CompressionType? StoredCompression { get; init; }

    /// <summary>The compression level for <see cref="StoredCompression"/>.</summary>
    public int StoredCompressionLevel { get; init; } = CompressionLevels.Default;

    /// <summary><c>barnabas.flush.on.ack</c>: whether acknowledgments wait for a flush.</summary>
    public bool FlushOnAck { get; init; }

    /// <summary>The settings of a schedule topic, or null for any other topic.</summary>
    public ScheduleSettings? Schedule { get; init; }

    /// <summary>Whether a deletion must be on disk before it is acknowledged, because it cancels the deleted records.</summary>
    public bool NeedsDurableLogStart => Schedule is not null;

    /// <summary>The settings of a topic that is or was a mirror topic, or null for any other topic.</summary>
    public MirrorTopicSettings? Mirror { get; init; }

    /// <summary>Whether a schedule topic has this topic as its target. Records with time or action headers are then rejected.</summary>
    public bool IsScheduleTarget { get; init; }

    /// <summary>
    /// The maximum number of records that may be acknowledged without a flush, as with Kafka's <c>flush.messages</c>.
    /// <see cref="long.MaxValue"/> means unlimited.
    /// </summary>
    public long MaxUnflushedRecords =>
        FlushOnAck ? 0
        : FlushMessages == long.MaxValue ? long.MaxValue
        : FlushMessages - 1;
}
