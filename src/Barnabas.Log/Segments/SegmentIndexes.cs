using Barnabas.Log.Indexes;

namespace Barnabas.Log.Segments;

/// <summary>The index state needed to continue appending to a segment. Owned by its creator, which passes it once to the segment.</summary>
internal sealed class SegmentIndexes
{
    internal OffsetIndex Offsets { get; init; } = new();

    internal TimeIndex Times { get; init; } = new();

    internal TransactionIndex Transactions { get; init; } = new();

    internal int SizeBytes { get; init; }

    internal long MaxTimestampMs { get; init; } = -1;

    internal long OffsetOfMaxTimestamp { get; init; }

    internal long FirstTimestampMs { get; init; } = -1;

    /// <summary>The bytes appended since the last offset index entry.</summary>
    internal int BytesSinceEntry { get; init; }
}
