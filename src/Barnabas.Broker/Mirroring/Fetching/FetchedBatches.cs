using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>The complete batches at the start of a partition's fetched bytes, whose last batch may be truncated. Immutable.</summary>
/// <param name="Length">The size of the batches.</param>
/// <param name="Last">The header of the last batch, or null if there is none.</param>
/// <param name="HasRemovedRecords">Whether the source's cleaner has removed a record before the end of the last batch.</param>
/// <param name="HasOldFormat">Whether the bytes after the batches have magic 0 or 1.</param>
internal readonly record struct FetchedBatches(int Length, RecordBatchHeader? Last, bool HasRemovedRecords, bool HasOldFormat)
{
    /// <summary>Whether the bytes have exactly one complete batch, so that no later batch confirms its base offset.</summary>
    public bool IsSingle { get; private init; }

    /// <summary>The first and last offset of the first gap before or between the batches, or null.</summary>
    public (long First, long Last)? FirstGap { get; private init; }

    /// <summary>
    /// Reads the headers of batches that should start at <paramref name="offset"/>. The append validates the contents. If the last of
    /// several batches follows a gap, it is left to the next fetch, which returns it together with the later batches.
    /// </summary>
    public static FetchedBatches Read(ReadOnlySpan<byte> bytes, long offset)
    {
        var batches = default(FetchedBatches);
        var previous = default(FetchedBatches);
        var followsGap = false;
        while (RecordBatchHeader.TryRead(bytes[batches.Length..], out var header) && header.SizeBytes <= bytes.Length - batches.Length)
        {
            previous = batches;
            followsGap = header.BaseOffset > offset;
            batches = new FetchedBatches(
                batches.Length + (int)header.SizeBytes,
                header,
                batches.HasRemovedRecords || followsGap || header.RecordCount <= header.LastOffsetDelta,
                false
            )
            {
                FirstGap = batches.FirstGap ?? (followsGap ? (offset, header.BaseOffset - 1) : null),
            };
            offset = header.NextOffset;
        }

        var hasOldFormat = RecordBatchHeader.TryReadSize(bytes[batches.Length..], out _, out var magic) && magic is 0 or 1;
        return followsGap && previous.Length > 0
            ? previous with
            {
                HasRemovedRecords = true,
            }
            : batches with
            {
                HasOldFormat = hasOldFormat,
                IsSingle = batches.Length > 0 && previous.Length == 0,
            };
    }

    /// <summary>Returns whether a batch only occupies its offsets. The cleaner may have removed its producer ID too.</summary>
    public static bool IsPlaceholder(in RecordBatchHeader header) => header is { RecordCount: 0, HasProducerId: false };
}
