using System.Diagnostics;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client;

/// <summary>A record that was read.</summary>
public readonly struct ConsumeRecord<TKey, TValue>
{
    /// <summary>A record for tests of what handles records; it has neither time nor headers.</summary>
    public ConsumeRecord(TopicPartition partition, long offset, TKey key, TValue value)
        : this(new PartitionRun(partition, offset, -1), offset, -1, -1, key, value, default)
    {
    }

    /// <summary>Creates a record with headers and a timestamp, for tests of handlers.</summary>
    /// <param name="partition">The record's partition.</param>
    /// <param name="offset">The record's offset.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="headers">Names and values, which are copied; null for none.</param>
    /// <param name="timestamp">The timestamp; null for none.</param>
    public ConsumeRecord(
        TopicPartition partition, long offset, TKey key, TValue value, IEnumerable<KeyValuePair<string, byte[]?>>? headers,
        DateTimeOffset? timestamp = null)
        : this(
            new PartitionRun(partition, offset, -1), offset, -1, timestamp?.ToUnixTimeMilliseconds() ?? -1, key, value,
            headers is null ? default : new ConsumeHeaders(headers))
    {
    }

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

    /// <summary>Where it lies.</summary>
    public TopicPartition Partition => Run.At;

    /// <summary>The topic's name.</summary>
    public string Topic => Run.At.Topic;

    /// <summary>Its number in the partition.</summary>
    public long Offset { get; }

    /// <summary>The epoch of the leader that wrote it.</summary>
    public int LeaderEpoch { get; }

    /// <summary>Milliseconds since 1970, by the producer's clock or the broker's, as the topic is set; -1 for none.</summary>
    public long TimestampMs { get; }

    /// <summary>As <see cref="TimestampMs"/>, in UTC.</summary>
    public DateTimeOffset Timestamp => DateTimeOffset.FromUnixTimeMilliseconds(TimestampMs);

    /// <summary>What the deserializer made of its key.</summary>
    public TKey Key { get; }

    /// <summary>What the deserializer made of its value.</summary>
    public TValue Value { get; }

    /// <summary>Readable until the next record is requested. In batches and handlers, headers are copies and stay readable.</summary>
    public ConsumeHeaders Headers { get; }

    /// <summary>
    /// The trace in which the record was sent, for a span of your own; default for none. <c>HandleAsync</c> begins one by itself. Readable as
    /// <see cref="Headers"/>.
    /// </summary>
    public ActivityContext TraceContext => TraceHeaders.Read(Headers);

    internal PartitionRun Run { get; }

    /// <summary>The same record with another key and value, for those who make them of the bytes themselves.</summary>
    public ConsumeRecord<TOtherKey, TOtherValue> With<TOtherKey, TOtherValue>(TOtherKey key, TOtherValue value) =>
        new(Run, Offset, LeaderEpoch, TimestampMs, key, value, Headers);

    /// <summary>
    /// Returns partition, offset, key and value, such as <c>orders-0@7: key=42, value=a book</c>. Long text is shortened.
    /// </summary>
    public override string ToString() =>
        Run is null ? "(no record)" : $"{Partition}@{Offset}: key={RecordText.Format(Key)}, value={RecordText.Format(Value)}";
}
