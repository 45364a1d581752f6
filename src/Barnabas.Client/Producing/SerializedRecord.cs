using Barnabas.Protocol.Records;

namespace Barnabas.Client.Producing;

/// <summary>A serialized record in the caller's buffers.</summary>
internal readonly ref struct SerializedRecord
{
    public OptionalBytes Key { get; init; }

    public OptionalBytes Value { get; init; }

    /// <summary>The encoded headers, without their count.</summary>
    public ReadOnlySpan<byte> Headers { get; init; }

    public int HeaderCount { get; init; }

    /// <summary>The timestamp in Unix milliseconds.</summary>
    public long TimestampMs { get; init; }

    /// <summary>The record's name in a schedule topic, for the partitioner. The headers already contain it.</summary>
    public string? Id { get; init; }

    /// <summary>Whether the record has a time or an action, which any other topic would ignore.</summary>
    public bool NeedsScheduleTopic { get; init; }

    /// <summary>An upper bound on the encoded size, at any position in a batch.</summary>
    public int MaxSize => Key.Span.Length + Value.Span.Length + Headers.Length + RecordEncoder.MaxOverhead;
}
