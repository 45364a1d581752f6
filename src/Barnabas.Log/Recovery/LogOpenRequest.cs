using Barnabas.Base.Seams;

namespace Barnabas.Log.Recovery;

/// <summary>The parameters for opening a log. Immutable.</summary>
public sealed record LogOpenRequest
{
    public required IDisk Disk { get; init; }

    /// <summary>The partition's directory, which is created if it is missing.</summary>
    public required string DirectoryPath { get; init; }

    public required TopicPartition Partition { get; init; }

    public LogConfig Config { get; init; } = LogConfig.Default;

    public required long NowMs { get; init; }

    /// <summary>Whether the log directory had a clean shutdown marker.</summary>
    public bool IsClean { get; init; }

    /// <summary>Whether the directory and its files have been synced since their last change, together with those of other logs.</summary>
    public bool IsSynced { get; init; }

    /// <summary>Whether the caller syncs the directory afterwards, together with those of other new logs.</summary>
    public bool DefersDirectorySync { get; init; }

    /// <summary>The checkpointed offset below which the log is durable, or 0.</summary>
    public long RecoveryPoint { get; init; }

    /// <summary>
    /// The checkpointed <see cref="PartitionLog.DurableEndOffset"/> of a log that syncs its records, or null. Invalid bytes below it are
    /// corruption. Above it, they end the log if they look unwritten, because no later record can then have been acknowledged.
    /// </summary>
    public long? DurableEndOffset { get; init; }

    /// <summary>
    /// Whether to remove holes in unflushed data and keep the valid records after them. If false, as for the metadata log, such a hole is
    /// treated as ordinary corruption.
    /// </summary>
    public bool RemovesHoles { get; init; }

    /// <summary>
    /// Whether to truncate the log at the first hole in unflushed data, because another replica has the records. A follower fetches only
    /// from its log end offset, so it would never fill a gap. Takes precedence over <see cref="RemovesHoles"/>.
    /// </summary>
    public bool TruncatesAtHole { get; init; }

    /// <summary>Whether the partition has other replicas, which can show whether an unexplained offset gap is a loss.</summary>
    public bool IsReplicated { get; init; }

    /// <summary>
    /// Called before the recovery changes the files of a log that may have lost records, after which the loss may no longer show. It is not
    /// called for a mere torn tail, or for a loss that only a checkpoint shows. It may throw <see cref="IOException"/>.
    /// </summary>
    public Action? BeforeRepair { get; init; }

    /// <summary>The checkpointed log start offset, or 0. A new log starts at this offset.</summary>
    public long LogStartOffset { get; init; }

    /// <summary>The checkpointed high watermark, or 0.</summary>
    public long HighWatermark { get; init; }

    /// <summary>The checkpointed cleaner offset, or -1.</summary>
    public long FirstDirtyOffset { get; init; } = -1;
}

/// <summary>An open log and its recovery report.</summary>
public sealed record OpenedLog(PartitionLog Log, RecoveryReport Report);

/// <summary>What recovery found and repaired in a log.</summary>
/// <param name="SegmentsScanned">The number of segments whose batches were all validated.</param>
/// <param name="BytesTruncated">The number of bytes removed from torn tails and holes.</param>
/// <param name="CorruptRanges">The corrupt ranges that were kept because valid batches follow them. They must be reported, but the log is
/// usable.</param>
/// <param name="Lost">The holes above the recovery point that were removed, in order.</param>
public sealed record RecoveryReport(
    int SegmentsScanned,
    long BytesTruncated,
    IReadOnlyList<CorruptRange> CorruptRanges,
    IReadOnlyList<LostRecords> Lost
)
{
    /// <summary>The offset of the hole at which the log was truncated, or null. See <see cref="LogOpenRequest.TruncatesAtHole"/>.</summary>
    public long? HoleOffset { get; init; }

    /// <summary>The file that has the bytes from <see cref="HoleOffset"/> on, if they may be the only copy; or null.</summary>
    public string? SavedTail { get; init; }

    /// <summary>The committed records that were on disk and are missing at the end, if no other replica is known to have them.</summary>
    public LostRecords? LostTail { get; init; }

    /// <summary>The records of flushed segments that another program has deleted or shortened.</summary>
    public IReadOnlyList<MissingRange> Missing { get; init; } = [];

    /// <summary>The corrupt files of an interrupted compaction. The segments that they would have replaced were kept.</summary>
    public IReadOnlyList<string> CorruptSwaps { get; init; } = [];

    /// <summary>The invalid index, snapshot and checkpoint files that were rebuilt from the data.</summary>
    public IReadOnlyList<string> Rebuilt { get; init; } = [];
}

/// <summary>A range of records that a log has lost.</summary>
/// <param name="FirstOffset">The first lost offset.</param>
/// <param name="NextOffset">The offset after them.</param>
public sealed record LostRecords(long FirstOffset, long NextOffset);
