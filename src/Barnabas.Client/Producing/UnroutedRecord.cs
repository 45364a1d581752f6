namespace Barnabas.Client.Producing;

/// <summary>A copy of a record that is waiting for its topic's metadata. Immutable, except for its result.</summary>
internal sealed class UnroutedRecord(in SerializedRecord record, int partition, long addedUs, UnobservedFailures unobserved)
{
    private readonly byte[]? _key = record.Key.ToArray(),
        _value = record.Value.ToArray();
    private readonly byte[] _headers = record.Headers.ToArray();
    private readonly int _headerCount = record.HeaderCount;
    private readonly long _timestampMs = record.TimestampMs;
    private readonly string? _id = record.Id;

    /// <inheritdoc cref="SerializedRecord.NeedsScheduleTopic"/>
    public bool NeedsScheduleTopic { get; } = record.NeedsScheduleTopic;

    /// <summary>The requested partition, or -1 to let the partitioner choose.</summary>
    public int Partition => partition;

    /// <summary>When the application passed the record to the producer, in monotonic microseconds.</summary>
    public long AddedUs => addedUs;

    /// <summary>The bytes that the record reserves from <c>buffer.memory</c>.</summary>
    public int SizeBytes { get; } = record.MaxSize;

    /// <summary>The placeholder result that the application received for this record.</summary>
    public BatchResults Results { get; } = new(unobserved);

    /// <summary>A view of the copied record.</summary>
    public SerializedRecord Bytes =>
        new()
        {
            Key = _key,
            Value = _value,
            Headers = _headers,
            HeaderCount = _headerCount,
            TimestampMs = _timestampMs,
            Id = _id,
        };
}
