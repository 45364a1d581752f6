using System.Collections.Immutable;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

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
    /// <summary>The size of this object, for prefetching.</summary>
    public const int PrefetchBytes = 192;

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

    /// <summary>Whether a transaction marker is synced before it counts as stored, even if the topic's records are not.</summary>
    public bool SyncsMarkers { get; init; }

    /// <summary>Returns whether compaction may remove the earlier records of a record's key. Null means always. Thread-safe.</summary>
    public Func<Record, bool>? Supersedes { get; init; }

    /// <summary>
    /// Whether deleted records must never return. Beyond <see cref="StoresLogStart"/>, a deletion then needs <c>min.insync.replicas</c>,
    /// and a follower that has missed one does not join the ISR.
    /// </summary>
    public bool NeedsDurableLogStart { get; init; }

    /// <summary>The settings of a topic whose oldest records may exist only in tiered storage; otherwise null.</summary>
    public TieringConfig? Tiering { get; init; }

    /// <summary>Which remote segments the leader deletes. A topic that is no longer tiered may still have some.</summary>
    public RemoteCleanup RemoteCleanup { get; init; }

    /// <summary>Whether the brokers' own writes are accepted although the free disk space is below the reserve.</summary>
    public bool MayUseDiskReserve { get; init; }

    /// <summary>For each partition, the offset of its <see cref="Producers.ProducerReset"/>. Usually empty.</summary>
    public IReadOnlyList<long> ProducerResetOffsets { get; init; } = [];

    /// <summary>The rule that every produced record must satisfy in addition to Kafka's, or null.</summary>
    public RecordPolicy? RecordPolicy { get; init; }

    /// <summary>The immutable settings of the topic's features, at most one of each type. Only the features interpret them.</summary>
    public ImmutableArray<object> FeatureSettings { get; init; } = [];

    /// <summary>
    /// The maximum number of records that may be acknowledged without a flush, as with Kafka's <c>flush.messages</c>.
    /// <see cref="long.MaxValue"/> means unlimited.
    /// </summary>
    public long MaxUnflushedRecords =>
        FlushOnAck ? 0
        : FlushMessages == long.MaxValue ? long.MaxValue
        : FlushMessages - 1;

    /// <summary>Whether every record is synced before it counts as stored.</summary>
    public bool SyncsRecords => MaxUnflushedRecords == 0;

    /// <summary>Whether a new log start offset is on disk before it is acknowledged or confirmed to the leader.</summary>
    public bool StoresLogStart => FlushOnAck || NeedsDurableLogStart;

    /// <summary>Returns the settings of a feature, or null if the topic does not use it.</summary>
    public T? FindSettings<T>()
        where T : class
    {
        foreach (var settings in FeatureSettings)
        {
            if (settings is T found)
            {
                return found;
            }
        }

        return null;
    }
}
