namespace Barnabas.Protocol.Schedules;

/// <summary>
/// The names of the record headers that schedule topics use. All values are UTF-8 text, except the progress header's. Stateless.
/// </summary>
public static class ScheduleHeaders
{
    /// <summary>The headers that a producer sets. A record has at most one of the first three, which are the time headers.</summary>
    public const string DeliverAt = "barnabas.deliver.at",
        DelayMs = "barnabas.delay.ms",
        DelayLevel = "barnabas.delay.level",
        Id = "barnabas.id",
        Action = "barnabas.action";

    /// <summary>The headers that the broker adds to a released record and to a check.</summary>
    public const string ScheduledDue = "barnabas.scheduled.due",
        ScheduledOffset = "barnabas.scheduled.offset";

    /// <summary>The headers that the broker adds only to a check.</summary>
    public const string ScheduledTopic = "barnabas.scheduled.topic",
        ScheduledPartition = "barnabas.scheduled.partition",
        CheckAttempt = "barnabas.check.attempt";

    /// <summary>The header of the broker's own records in a schedule topic. Clients may not send it.</summary>
    public const string Journal = "barnabas.journal";

    /// <summary>The values of <see cref="Action"/>.</summary>
    public const string Cancel = "cancel",
        Replace = "replace",
        Hold = "hold",
        Commit = "commit",
        Rollback = "rollback";
}
