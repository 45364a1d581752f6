using Barnabas.Protocol.Records;

namespace Barnabas.Log.Lookups;

/// <summary>Reads the header of a single batch. Stateless; blocks.</summary>
public static class BatchLookup
{
    /// <summary>
    /// Returns the header of the first batch that ends at or after an offset. Returns null if the offset is outside the local log, or the
    /// batch is corrupt or has an old format.
    /// </summary>
    /// <param name="getView">Returns the log's current view.</param>
    /// <param name="offset">The offset.</param>
    /// <exception cref="IOException">The disk failed.</exception>
    public static RecordBatchHeader? FindHeader(Func<LogView> getView, long offset)
    {
        LogSlice slice;
        do
        {
            slice = getView().Slice(offset, 0, ReadLimit.LogEnd, minOneBatch: true);
        } while (slice.IsStale);

        if (slice.Bytes.IsEmpty)
        {
            return null;
        }

        try
        {
            Span<byte> bytes = stackalloc byte[Math.Min(RecordBatchHeader.HeaderBytes, slice.Bytes.Length)];
            return RecordBatchHeader.TryRead(bytes[..slice.Bytes.Data.Read(bytes, slice.Bytes.Position)], out var header) ? header : null;
        }
        finally
        {
            slice.Bytes.Release();
        }
    }
}
