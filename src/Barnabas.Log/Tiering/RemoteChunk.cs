using Barnabas.Base.Bytes;
using Barnabas.Log.Batches;
using Barnabas.Log.Indexes;
using Barnabas.Log.Lookups;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Tiering;

/// <summary>The batches that a read selects from a chunk. Immutable.</summary>
/// <param name="Position">The position of the first batch.</param>
/// <param name="Length">The size of the batches, or 0 if the first exceeds the size limit.</param>
/// <param name="EndOffset">The offset after the batches, or after the one that is too large.</param>
public readonly record struct ChunkRange(int Position, int Length, long EndOffset);

/// <summary>Validated batches of a remote segment, in memory. Immutable, and valid while a reference to the memory is held.</summary>
public sealed class RemoteChunk(BufferLease memory, int length, long nextOffset)
{
    /// <summary>The offset after the last batch.</summary>
    public long EndOffset => nextOffset;

    public BufferLease Memory => memory;

    public ReadOnlySpan<byte> Bytes => memory.Span[..length];

    /// <summary>Selects batches from an offset up to <paramref name="endOffset"/> (exclusive). Returns null if there are none.</summary>
    public ChunkRange? Select(long offset, long endOffset, int maxBytes, bool minOneBatch)
    {
        var bytes = Bytes;
        var start = 0;
        var end = 0;
        var selectedEnd = -1L;
        while (StoredBatch.TryRead(bytes[end..], out var batch) && batch.LastOffset < endOffset)
        {
            var isFirst = end == start;
            if (batch.LastOffset >= offset && end - start + batch.SizeBytes > maxBytes && !(isFirst && minOneBatch))
            {
                return new ChunkRange(start, end - start, isFirst ? batch.LastOffset + 1 : selectedEnd);
            }

            end += (int)batch.SizeBytes;
            start = batch.LastOffset < offset ? end : start;
            selectedEnd = batch.LastOffset + 1;
        }

        return end > start ? new ChunkRange(start, end - start, selectedEnd) : null;
    }

    /// <summary>Returns whether a batch has both an offset and the one before it.</summary>
    public bool HasBatchAcross(long offset) =>
        Select(offset, long.MaxValue, 0, minOneBatch: true) is { } found
        && RecordBatchHeader.TryRead(Bytes[found.Position..], out var batch)
        && batch.BaseOffset < offset;

    /// <summary>Returns the headers of the batches, except for those in an old format.</summary>
    public List<RecordBatchHeader> ListHeaders()
    {
        List<RecordBatchHeader> headers = [];
        for (var bytes = Bytes; StoredBatch.TryRead(bytes, out var batch); bytes = bytes[(int)batch.SizeBytes..])
        {
            if (batch.Magic == RecordBatchHeader.MagicV2)
            {
                headers.Add(batch.Header);
            }
        }

        return headers;
    }

    /// <summary>Returns a slice that holds its own reference to the memory, unless it is empty.</summary>
    public LogSlice CreateSlice(in ChunkRange range, IReadOnlyList<AbortedTransaction> aborted)
    {
        if (range.Length == 0)
        {
            return LogSlice.TooSmall(segmentIndex: 0);
        }

        memory.Retain();
        var bytes = new FileSlice(new SegmentLease(new ChunkFile(this, aborted)), range.Position, range.Length);
        return LogSlice.Create(bytes, range.EndOffset, segmentIndex: -1, limitPosition: 0);
    }

    /// <summary>
    /// Returns the first record in a range of offsets with this timestamp or a later one, or null. With <paramref name="findsLargest"/>,
    /// returns the first of them that has the largest timestamp.
    /// </summary>
    public TimestampedOffset? Search(long timestampMs, long fromOffset, long endOffset, bool findsLargest)
    {
        TimestampedOffset? found = null;
        for (
            var bytes = Bytes;
            StoredBatch.TryRead(bytes, out var batch) && batch.LastOffset < endOffset;
            bytes = bytes[(int)batch.SizeBytes..]
        )
        {
            if (
                batch.LastOffset >= fromOffset
                && batch.MaxTimestamp >= timestampMs
                && (found is null || (findsLargest && batch.MaxTimestamp > found.Value.TimestampMs))
            )
            {
                found = LogLookup.SearchRecords(
                    batch,
                    bytes[..(int)batch.SizeBytes],
                    findsLargest ? batch.MaxTimestamp : timestampMs,
                    fromOffset
                ) ?? found;
            }
        }

        return found;
    }
}
