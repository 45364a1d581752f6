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

    public long AppendMs { get; } = appendMs;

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

    /// <summary>Whether the target has rejected a release of the record. It may have stored an earlier attempt of that release.</summary>
    public bool WasRejected { get; set; }

    /// <summary>Returns the earliest time of the release.</summary>
    public long GetDueMs(long defaultDelayMs) => Math.Max(NotBeforeMs, Content.GetNumber(ScheduleHeaders.DeliverAt)
        ?? AppendMs + (Content.GetNumber(ScheduleHeaders.DelayMs)
            ?? Content[ScheduleHeaders.DelayLevel] switch { "1" => 1_000, "2" => 5_000, _ => defaultDelayMs }));

    /// <inheritdoc/>
    public override string ToString() =>
        $"record {Offset} {Content} ({(IsUncommitted ? "uncommitted, " : "")}{Stage}, at {Location}, appended {AppendMs})";
}
