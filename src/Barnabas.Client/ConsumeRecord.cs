using System.Diagnostics;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client;

/// <summary>A consumed record.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public readonly struct ConsumeRecord<TKey, TValue>
{
    /// <summary>Creates a record without a timestamp or headers, for tests of handlers.</summary>
    public ConsumeRecord(TopicPartition partition, long offset, TKey key, TValue value)
        : this(new PartitionRun(partition, offset, -1), offset, -1, -1, key, value, default) { }

    /// <summary>Creates a record with headers and a timestamp, for tests of handlers.</summary>
    /// <param name="partition">The record's partition.</param>
    /// <param name="offset">The record's offset.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="headers">Names and values, which are copied; null for none.</param>
    /// <param name="timestamp">The timestamp; null for none.</param>
    public ConsumeRecord(
        TopicPartition partition,
        long offset,
        TKey key,
        TValue value,
        IEnumerable<KeyValuePair<string, byte[]?>>? headers,
        DateTimeOffset? timestamp = null
    )
        : this(
            new PartitionRun(partition, offset, -1),
            offset,
            -1,
            timestamp?.ToUnixTimeMilliseconds() ?? -1,
            key,
            value,
            headers is null ? default : new ConsumeHeaders(headers)
        ) { }

    internal ConsumeRecord(PartitionRun run, long offset, int leaderEpoch, long timestampMs, TKey key, TValue value, ConsumeHeaders headers)
    {
        Run = run;
        Offset = offset;
        LeaderEpoch = leaderEpoch;
        TimestampMs = timestampMs;
        Key = key;
        Value = value;
        Headers = headers;
    }

    /// <summary>The topic and partition.</summary>
    public TopicPartition Partition => Run.TopicPartition;

    /// <summary>The topic name.</summary>
    public string Topic => Run.TopicPartition.Topic;

    /// <summary>The offset in the partition.</summary>
    public long Offset { get; }

    /// <summary>The leader epoch in which the record was written, or -1 if it is unknown.</summary>
    public int LeaderEpoch { get; }

    /// <summary>
    /// How often a share group has delivered the record, including this delivery. After a leader change, the count can be too low. It is 0
    /// for an ordinary consumer.
    /// </summary>
    public int DeliveryCount { get; init; }

    /// <summary>
    /// The timestamp in Unix milliseconds, or -1 for none. The topic's <c>message.timestamp.type</c> decides whether the producer or the
    /// broker sets it.
    /// </summary>
    public long TimestampMs { get; }

    /// <summary><see cref="TimestampMs"/> as a UTC time.</summary>
    public DateTimeOffset Timestamp => DateTimeOffset.FromUnixTimeMilliseconds(TimestampMs);

    /// <summary>The deserialized key.</summary>
    public TKey Key { get; }

    /// <summary>The deserialized value.</summary>
    public TValue Value { get; }

    /// <summary>
    /// The headers. When records are read one at a time, the headers are valid only until the next record is requested. In batches, in
    /// handlers and from a share consumer, they are copies and stay valid.
    /// </summary>
    public ConsumeHeaders Headers { get; }

    /// <summary>
    /// The producer's trace context, for use as the parent of a span, or the default value if there is none. <c>HandleAsync</c> starts such
    /// a span automatically. Valid for as long as <see cref="Headers"/>.
    /// </summary>
    public ActivityContext TraceContext => TraceHeaders.Read(Headers);

    internal PartitionRun Run { get; }

    /// <summary>Returns a copy with another key and value, for example after deserializing raw bytes.</summary>
    public ConsumeRecord<TOtherKey, TOtherValue> With<TOtherKey, TOtherValue>(TOtherKey key, TOtherValue value) =>
        new(Run, Offset, LeaderEpoch, TimestampMs, key, value, Headers) { DeliveryCount = DeliveryCount };

    /// <summary>
    /// Returns partition, offset, key and value, such as <c>orders-0@7: key=42, value=a book</c>. Long text is shortened.
    /// </summary>
    public override string ToString() =>
        Run is null ? "(no record)" : $"{Partition}@{Offset}: key={RecordText.Format(Key)}, value={RecordText.Format(Value)}";
}
