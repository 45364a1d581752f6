namespace Barnabas.Client;

/// <summary>A record to produce, with an optional partition, timestamp and headers.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public readonly record struct ProduceRecord<TKey, TValue>
{
    /// <summary>Creates a record with a topic, a key and a value.</summary>
    public ProduceRecord(string topic, TKey key, TValue value) => (Topic, Key, Value) = (topic, key, value);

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

    /// <summary>Returns the topic, partition, key, value and header names, for logs. Long keys and values are shortened.</summary>
    public override string ToString() =>
        $"{Topic}{(Partition is { } partition ? $"-{partition}" : "")}: key={RecordText.Format(Key)}, value={RecordText.Format(Value)}"
        + (Headers is { Count: > 0 } ? $", headers=[{string.Join(", ", Headers.Select(header => header.Key))}]" : "");
}
