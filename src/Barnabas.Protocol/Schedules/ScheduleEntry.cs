namespace Barnabas.Protocol.Schedules;

/// <summary>
/// The properties of a scheduled record. A record that is neither held nor parked is waiting. Progress records store the values.
/// </summary>
[Flags]
public enum ScheduleTraits : byte
{
    None = 0,

    /// <summary>The record waits for a commit or a rollback, and is checked periodically.</summary>
    Held = 1,

    /// <summary>The record waits for a commit, rollback or cancel, and is no longer checked.</summary>
    Parked = 2,

    /// <summary>The record has invalid headers, or the check topic rejected it. It is parked when its time comes.</summary>
    Undeliverable = 4,

    /// <summary>The record has a key, which a compacted topic requires.</summary>
    HasKey = 8,

    /// <summary>
    /// The record is parked only because the target rejects it: it was never held, or has been committed. Earlier versions do not set it.
    /// </summary>
    Decided = 16,
}

/// <summary>The place of a record in a schedule partition. It is the same on every replica.</summary>
/// <param name="Offset">The offset of the record, or of its latest copy.</param>
/// <param name="Position">The position of the record among the uncompressed records of its batch, in bytes.</param>
/// <param name="Crc">The CRC-32C of the record, so that it can be verified without reading the rest of its batch.</param>
public readonly record struct RecordLocation(long Offset, int Position, uint Crc);

/// <summary>A position in the order of releases: by time, and then by original offset.</summary>
public readonly record struct ScheduleKey(long TimeMs, long OriginalOffset)
{
    /// <summary>A key after that of every record.</summary>
    public static ScheduleKey Infinite => new(long.MaxValue, long.MaxValue);

    public bool IsBefore(ScheduleKey other) => TimeMs < other.TimeMs || (TimeMs == other.TimeMs && OriginalOffset < other.OriginalOffset);
}

/// <summary>What an index knows about one scheduled record. The record's key, value and headers stay in the log. Immutable.</summary>
public readonly record struct ScheduleEntry
{
    /// <summary>The hash of the record's name, or 0 if it has none.</summary>
    public UInt128 Name { get; init; }

    /// <summary>
    /// The offset at which the record was produced. It identifies the record, and does not change when the record is copied.
    /// </summary>
    public long OriginalOffset { get; init; }

    /// <summary>The earliest release time, in Unix milliseconds.</summary>
    public long DueMs { get; init; }

    /// <summary>
    /// The sort key in the record's index: the due time if it is waiting, the time of the next check if it is held, and
    /// <see cref="long.MaxValue"/> if it is parked.
    /// </summary>
    public long TimeMs { get; init; }

    public RecordLocation Location { get; init; }

    /// <inheritdoc cref="ScheduleRecord.PayloadBytes"/>
    public int PayloadBytes { get; init; }

    /// <summary>The number of checks that the check topic has acknowledged.</summary>
    public short Attempts { get; init; }

    public ScheduleTraits Traits { get; init; }

    public ScheduleKey Key => new(TimeMs, OriginalOffset);

    public bool IsParked => (Traits & ScheduleTraits.Parked) != 0;

    /// <summary>Whether the record is held or parked.</summary>
    public bool AwaitsOutcome => (Traits & (ScheduleTraits.Held | ScheduleTraits.Parked)) != 0;
}
