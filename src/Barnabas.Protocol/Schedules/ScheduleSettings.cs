namespace Barnabas.Protocol.Schedules;

/// <summary>The <c>barnabas.schedule.*</c> settings of a schedule topic, with defaults. Times are in milliseconds. Immutable.</summary>
/// <param name="Target">The topic that receives the records when they are due.</param>
public sealed record ScheduleSettings(string Target)
{
    /// <summary>The names of the topic keys.</summary>
    public const string TargetKey = "barnabas.schedule.target",
        DelayKey = "barnabas.schedule.delay.ms",
        MaxDelayKey = "barnabas.schedule.delay.max.ms",
        CheckTopicKey = "barnabas.schedule.check.topic",
        CheckAfterKey = "barnabas.schedule.check.after.ms",
        CheckIntervalKey = "barnabas.schedule.check.interval.ms",
        CheckAttemptsKey = "barnabas.schedule.check.attempts";

    /// <summary>The highest value of any time setting: 100 years. Sums of such values and timestamps cannot overflow.</summary>
    public const long MaxDurationMs = 36_525 * 86_400_000L;

    /// <summary>The highest value of <see cref="CheckAttempts"/>.</summary>
    public const int MaxCheckAttempts = short.MaxValue;

    /// <summary>
    /// The values of Kafka's keys on every schedule topic. They are also stored, so that a Kafka broker never deletes a waiting record.
    /// </summary>
    public static IReadOnlyDictionary<string, string> LockedValues { get; } =
        new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["cleanup.policy"] = "delete",
            ["retention.ms"] = "-1",
            ["retention.bytes"] = "-1",
            ["message.timestamp.type"] = "LogAppendTime",
            ["compression.type"] = "uncompressed",
            ["segment.bytes"] = "67108864",
            ["max.message.bytes"] = "16777216",
        };

    /// <summary>The delay of records that have no time header.</summary>
    public long DelayMs { get; init; }

    /// <summary>The longest delay that a record may request.</summary>
    public long MaxDelayMs { get; init; } = 366 * 86_400_000L;

    /// <summary>The topic that receives the checks of held records, or null if records cannot be held.</summary>
    public string? CheckTopic { get; init; }

    /// <summary>The time from the append of a held record to its first check.</summary>
    public long CheckAfterMs { get; init; } = 6_000;

    /// <summary>The time between two checks, and between the last check and parking.</summary>
    public long CheckIntervalMs { get; init; } = 30_000;

    /// <summary>The number of checks after which a held record is parked.</summary>
    public int CheckAttempts { get; init; } = 15;
}
