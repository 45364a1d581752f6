namespace Barnabas.Client;

/// <summary>A record to be sent, for those that have more than topic, key and value.</summary>
public readonly record struct ProduceRecord<TKey, TValue>
{
    /// <summary>A record with what every one has.</summary>
    public ProduceRecord(string topic, TKey key, TValue value) => (Topic, Key, Value) = (topic, key, value);

    /// <summary>Where to.</summary>
    public string Topic { get; init; }

    /// <summary>Chooses the partition, where none is given.</summary>
    public TKey Key { get; init; }

    /// <summary>What it says.</summary>
    public TValue Value { get; init; }

    /// <summary>The partition, from 0; null to have it chosen.</summary>
    public int? Partition { get; init; }

    /// <summary>Null for now. Kept as a point in time, to the millisecond, whatever zone it is given in.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>Names, which may repeat, and values, in their order.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }

    /// <summary>Topic, partition if set, key, value and header names, for logs. Long keys and values are shortened.</summary>
    public override string ToString() =>
        $"{Topic}{(Partition is { } partition ? $"-{partition}" : "")}: key={RecordText.Format(Key)}, value={RecordText.Format(Value)}"
        + (Headers is { Count: > 0 } ? $", headers=[{string.Join(", ", Headers.Select(header => header.Key))}]" : "");
}
