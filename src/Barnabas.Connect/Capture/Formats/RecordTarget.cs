using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Where a format writes a record, and everything that the record has except its value.</summary>
internal readonly ref struct RecordTarget(IRecordWriter output, int partition, ReadOnlySpan<byte> key)
{
    public IRecordWriter Output { get; } = output;

    public int Partition { get; } = partition;

    /// <summary>The key in Debezium's format, or empty.</summary>
    public ReadOnlySpan<byte> Key { get; } = key;

    public ReadOnlySpan<byte> HeaderName { get; init; }

    public ReadOnlySpan<byte> HeaderValue { get; init; }
}
