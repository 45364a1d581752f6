namespace Barnabas.Client.Administering;

/// <summary>
/// A schedule topic and its settings. When the topic is created, a null setting selects the default. When its settings are restored, a
/// null setting is left unchanged. Durations are whole milliseconds, from zero to 100 years.
/// </summary>
/// <param name="Name">The name of the schedule topic, to which producers send delayed and held records.</param>
/// <param name="Target">The topic that receives the records when they are due (<c>barnabas.schedule.target</c>).</param>
public sealed record ScheduleTopic(string Name, string Target)
{
    /// <summary>The delay of records without a time header (<c>barnabas.schedule.delay.ms</c>). The default is zero.</summary>
    public TimeSpan? Delay { get; init; }

    /// <summary>The longest delay that a record may request (<c>barnabas.schedule.delay.max.ms</c>). The default is 366 days.</summary>
    public TimeSpan? MaxDelay { get; init; }

    /// <summary>
    /// The topic that receives the checks of held records (<c>barnabas.schedule.check.topic</c>). Without it, records cannot be held.
    /// </summary>
    public string? CheckTopic { get; init; }

    /// <summary>The time until the first check of a held record (<c>barnabas.schedule.check.after.ms</c>). The default is 6 s.</summary>
    public TimeSpan? CheckAfter { get; init; }

    /// <summary>The time between two checks (<c>barnabas.schedule.check.interval.ms</c>). The default is 30 s.</summary>
    public TimeSpan? CheckInterval { get; init; }

    /// <summary>The number of checks before a held record is parked (<c>barnabas.schedule.check.attempts</c>). The default is 15.</summary>
    public int? CheckAttempts { get; init; }
}

/// <summary>The state of a record in a schedule topic.</summary>
public enum ScheduledRecordState
{
    /// <summary>The record is released when it is due. It keeps this state until the target has acknowledged it.</summary>
    Waiting,

    /// <summary>The record is a half message, which needs a commit or a rollback.</summary>
    Held,

    /// <summary>All checks were sent without an outcome, or the target rejects the record. It stays until an action resolves it.</summary>
    Parked,
}

/// <summary>Selects records of a schedule topic. The default selects all records.</summary>
public sealed record ScheduledRecordFilter
{
    /// <summary>The name of the records: their <c>barnabas.id</c> header, or else their key. Null selects all names.</summary>
    public string? Name { get; init; }

    /// <summary>The state of the records. Null selects all states.</summary>
    public ScheduledRecordState? State { get; init; }
}

/// <summary>A record in a schedule topic that has not been released, canceled or rolled back.</summary>
/// <param name="Partition">The partition of the schedule topic.</param>
/// <param name="Offset">The offset that the producer received, which becomes the <c>barnabas.scheduled.offset</c> header.</param>
/// <param name="State">The state of the record.</param>
/// <param name="DueTime">The earliest release time. It is null if it depends on the topic's default delay, and the topic's settings are not
/// available, for example because the principal lacks the DescribeConfigs permission.</param>
public sealed record ScheduledRecord(TopicPartition Partition, long Offset, ScheduledRecordState State, DateTimeOffset? DueTime)
{
    /// <summary>The name that actions refer to: the <c>barnabas.id</c> header, or else the key. Null if the record has neither.</summary>
    public byte[]? Name { get; init; }

    /// <summary>The number of checks that the check topic has acknowledged for the record.</summary>
    public int Checks { get; init; }

    /// <summary>The key, or null.</summary>
    public byte[]? Key { get; init; }

    /// <summary>The value, or null for a tombstone.</summary>
    public byte[]? Value { get; init; }

    /// <summary>The headers that the producer sent, in order, including the time and action headers.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; init; } = [];

    /// <summary>Whether the record is a half message that is not known to be committed.</summary>
    internal bool IsUndecided { get; init; }
}
