namespace Barnabas.Client;

/// <summary>A record to produce, with an optional partition, timestamp, headers and delay.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public readonly record struct ProduceRecord<TKey, TValue>
{
    /// <summary>The broker rejects an earlier delivery time, because it looks like a number of seconds.</summary>
    private const long MinDeliverAtMs = 100_000_000_000;

    // Nullable fields would add 24 bytes to every copy of a record. Zero means unset, so the delay is stored as its complement.
    private readonly long _delayTicksComplement,
        _deliverAtUtcTicks;

    /// <summary>Creates a record with a topic, a key and a value.</summary>
    public ProduceRecord(string topic, TKey key, TValue value)
    {
        Topic = topic;
        Key = key;
        Value = value;
    }

    /// <summary>The destination topic.</summary>
    public string Topic { get; init; }

    /// <summary>The key, which selects the partition unless <see cref="Partition"/> is set.</summary>
    public TKey Key { get; init; }

    /// <summary>The value. A null value is a tombstone in a compacted topic.</summary>
    public TValue Value { get; init; }

    /// <summary>The zero-based partition number. Null, the default, lets the partitioner choose.</summary>
    public int? Partition { get; init; }

    /// <summary>
    /// The timestamp, which is stored in Unix milliseconds without its time zone. Null, the default, uses the current time.
    /// </summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The headers in order, or null for none. Names may repeat.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }

    /// <summary>
    /// How long the record waits in <see cref="Topic"/>, which must be a schedule topic, before it is delivered to the target topic. The
    /// delay starts when the leader appends the record, and is rounded up to milliseconds. Null, the default, uses <see cref="DeliverAt"/>
    /// or the topic's default delay.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan? Delay
    {
        get => _delayTicksComplement == 0 ? null : new TimeSpan(~_delayTicksComplement);
        init =>
            _delayTicksComplement =
                value is not { } delay ? 0
                : delay >= TimeSpan.Zero ? ~delay.Ticks
                : throw new ArgumentOutOfRangeException(nameof(Delay), value, "The delay must not be negative.");
    }

    /// <summary>
    /// When the record is delivered from <see cref="Topic"/>, which must be a schedule topic, to the target topic, by the leader's clock.
    /// The time is kept in UTC and rounded up to milliseconds. A time in the past means now. Do not also set <see cref="Delay"/>.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is before March 1973, as an uninitialized time is.</exception>
    public DateTimeOffset? DeliverAt
    {
        get => _deliverAtUtcTicks == 0 ? null : new DateTimeOffset(_deliverAtUtcTicks, TimeSpan.Zero);
        init =>
            _deliverAtUtcTicks =
                value is not { } time ? 0
                : time.ToUnixTimeMilliseconds() >= MinDeliverAtMs ? time.UtcTicks
                : throw new ArgumentOutOfRangeException(
                    nameof(DeliverAt),
                    value,
                    "The time is before March 1973, so it is probably unset."
                );
    }

    /// <summary>
    /// The record's name in a schedule topic (<c>barnabas.id</c>), to which actions refer. Null, the default, makes the key the name. If
    /// the key selects no partition, the ID selects it.
    /// </summary>
    /// <exception cref="ArgumentException">The value is empty.</exception>
    public string? Id
    {
        get;
        init => field = value is not "" ? value : throw new ArgumentException("The ID is empty. Use null for no ID.", nameof(Id));
    }

    /// <summary>What the record does to the earlier records with its name in a schedule topic. The default is nothing.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not defined.</exception>
    public RecordAction Action
    {
        get;
        init =>
            field = value is >= RecordAction.None and <= RecordAction.Rollback
                ? value
                : throw new ArgumentOutOfRangeException(nameof(Action), value, "The action is not defined.");
    }

    /// <summary>
    /// Whether the sender relies on the acknowledgement being final. The record carries this, so that the producer can enforce it behind
    /// any decorator of <see cref="IProducer{TKey,TValue}"/>.
    /// </summary>
    internal bool MustBeDurable { get; init; }

    /// <summary>Whether only a schedule topic can honor the record.</summary>
    internal bool NeedsScheduleTopic => (_delayTicksComplement | _deliverAtUtcTicks | (long)Action) != 0;

    /// <summary>Whether the value can be delivered, as opposed to a record that is only an action.</summary>
    internal bool HasValue => Action is RecordAction.None or RecordAction.Replace or RecordAction.Hold;

    /// <summary>Returns the record as text for logs, with only the names of headers. Long keys and values are shortened.</summary>
    public override string ToString() =>
        $"{Topic}{(Partition is { } partition ? $"-{partition}" : "")}: key={RecordText.Format(Key)}, value={RecordText.Format(Value)}"
        + (Headers is { Count: > 0 } ? $", headers=[{string.Join(", ", Headers.Select(header => header.Key))}]" : "")
        + (Id is null ? "" : $", id={RecordText.Format(Id)}")
        + (Action == RecordAction.None ? "" : $", action={Action}")
        + (Delay is { } delay ? $", delay={delay}" : "")
        + (DeliverAt is { } time ? $", deliverAt={time:O}" : "");
}
