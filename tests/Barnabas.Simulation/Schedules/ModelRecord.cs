using Barnabas.Protocol.Schedules;

namespace Barnabas.Simulation.Schedules;

/// <summary>The stages of a scheduled record in the model.</summary>
internal enum RecordStage
{
    Waiting,
    Held,
    Parked,

    /// <summary>The open release to the target lists the record.</summary>
    Releasing,
    Released,

    /// <summary>The record was cancelled, replaced or rolled back.</summary>
    Dropped,
    Aborted,
}

/// <summary>Everything that the model knows about one scheduled record. Owned by its <see cref="ScheduleModel"/>.</summary>
/// <param name="offset">The original offset.</param>
/// <param name="content">The record as it was produced.</param>
/// <param name="appendMs">The leader's append time.</param>
internal sealed class ModelRecord(long offset, TextRecord content, long appendMs)
{
    public long Offset { get; } = offset;

    /// <summary>The stored time from which a delay is counted.</summary>
    public long AppendMs { get; set; } = appendMs;

    /// <summary>The clocks of the leader that appended the record, unless it crashed or has corrected the time since.</summary>
    public LeaderContext? Appender { get; set; }

    /// <summary>By how much the record's stored times may be ahead of the time that their leader believed.</summary>
    public long DoubtMs { get; set; }

    /// <summary>The record as it was produced, with the ID that parking may have added.</summary>
    public TextRecord Content { get; set; } = content;

    public string? Name => Content[ScheduleHeaders.Id] ?? Content.Key;

    /// <summary>Whether the target rejects the record while it has the low limit.</summary>
    public bool IsLarge => Content.Value?.Length > ScheduleWorkload.LargeBytes;

    public RecordStage Stage { get; set; }

    /// <summary>Whether the record's transaction is open.</summary>
    public bool IsUncommitted { get; set; }

    /// <summary>The offset of the record or of its latest copy.</summary>
    public long Location { get; set; } = offset;

    /// <summary>The location before the latest copy, or null if the record was never copied.</summary>
    public long? PreviousLocation { get; set; }

    /// <summary>The time of the append, or of the marker or verdict that let the record take effect.</summary>
    public long NotBeforeMs { get; set; } = appendMs;

    public long NextCheckMs { get; set; }

    /// <summary>The number of checks whose release has ended.</summary>
    public int Attempts { get; set; }

    /// <summary>The highest attempt that a committed release lists, and the highest that the check topic has committed.</summary>
    public (int Listed, int Stored) LastCheck { get; set; }

    /// <summary>The position of the record among all records that were released to the target, or -1.</summary>
    public int ReleaseNumber { get; set; } = -1;

    /// <summary>The due time that the latest release states.</summary>
    public long ReleasedDueMs { get; set; }

    /// <summary>Whether the target has committed the record.</summary>
    public bool IsDelivered { get; set; }

    /// <summary>The number of abandoned checks that may still reach the check topic in addition to their repetitions.</summary>
    public int AbandonedChecks { get; set; }

    /// <summary>Returns the due time by the stored times.</summary>
    public long GetDueMs(long defaultDelayMs) => Math.Max(NotBeforeMs, GetRequestedMs(AppendMs, defaultDelayMs));

    /// <summary>Returns the time that the headers request, if the record was appended at the given time.</summary>
    public long GetRequestedMs(long appendedAtMs, long defaultDelayMs) =>
        Content.GetNumber(ScheduleHeaders.DeliverAt)
        ?? appendedAtMs
            + (
                Content.GetNumber(ScheduleHeaders.DelayMs)
                ?? Content[ScheduleHeaders.DelayLevel] switch
                {
                    "1" => 1_000,
                    "2" => 5_000,
                    _ => defaultDelayMs,
                }
            );

    /// <summary>Whether a leader's time equals a stored time, or is earlier only by what that leader may have distrusted.</summary>
    public bool Matches(long leaderMs, long storedMs) => leaderMs <= storedMs && leaderMs >= storedMs - DoubtMs;

    /// <inheritdoc/>
    public override string ToString() =>
        $"record {Offset} {Content} ({(IsUncommitted ? "uncommitted, " : "")}{Stage}, at {Location}, appended {AppendMs})";
}
