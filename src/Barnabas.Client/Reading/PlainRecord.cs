namespace Barnabas.Client.Reading;

/// <summary>A record with raw bytes, as the commands print and read it. Immutable.</summary>
/// <param name="Topic">The topic; null if unknown.</param>
/// <param name="Partition">The partition; -1 if unknown.</param>
/// <param name="Offset">The offset; -1 if unknown.</param>
/// <param name="TimestampMs">The timestamp in Unix milliseconds; -1 if absent.</param>
/// <param name="Key">The key; null differs from empty.</param>
/// <param name="Value">The value; null differs from empty.</param>
/// <param name="Headers">The headers, in order. Names may repeat.</param>
internal readonly record struct PlainRecord(
    string? Topic,
    int Partition,
    long Offset,
    long TimestampMs,
    byte[]? Key,
    byte[]? Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers
);
