using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Lookups;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Tiering;

/// <summary>
/// Compares the last common batches of a remote segment and a local log. Equal epochs do not prove equal records, because a controller that
/// starts on an old directory repeats them. Owned by the calling thread; blocks.
/// </summary>
/// <param name="getView">Returns the log's current view.</param>
/// <param name="endOffset">The offset after the records that both should have.</param>
public sealed class CopyComparison(Func<LogView> getView, long endOffset)
{
    // Each takes a read of the local disk.
    private const int MaxBatchesPerChunk = 64;

    /// <summary>Whether any batch could be compared. Corrupt and compacted ones cannot.</summary>
    public bool IsConclusive { get; private set; }

    /// <summary>An offset at which the batches differ, or null.</summary>
    public long? Difference { get; private set; }

    /// <summary>Compares the last chunk, and earlier ones until the result is conclusive. It releases the memory of each.</summary>
    public void Run(ChunkIndex index, Func<int, RemoteChunk> readChunk)
    {
        var number = Math.Min(index.Find(endOffset - 1), index.Count - 1);
        var chunkEnd = Compare(readChunk(number));

        // The index has only the last offset of a chunk's first batch.
        if (chunkEnd < endOffset && number + 1 < index.Count)
        {
            Compare(readChunk(number + 1));
        }

        while (!IsConclusive && number > 0 && chunkEnd > getView().LocalLogStartOffset)
        {
            chunkEnd = Compare(readChunk(--number));
        }
    }

    // If the topic was once compacted, each replica may have rewritten or removed other batches.
    private static bool IsOriginal(in RecordBatchHeader batch, long offset) =>
        batch.BaseOffset <= offset && batch.RecordCount == batch.LastOffsetDelta + 1 && !batch.HasDeleteHorizon;

    private static uint? ComputeCrc(LogView view, long offset)
    {
        var slice = view.Slice(offset, 0, ReadLimit.LogEnd, minOneBatch: true).Bytes;
        if (slice.IsEmpty)
        {
            return null;
        }

        try
        {
            var bytes = new byte[slice.Length];
            slice.ReadExactly(bytes);
            return BatchStamp.ComputeCrc(bytes);
        }
        finally
        {
            slice.Release();
        }
    }

    // Returns the chunk's end offset.
    private long Compare(RemoteChunk chunk)
    {
        var headers = chunk.ListHeaders();
        chunk.Memory.Release();
        for (int i = headers.Count - 1, compared = 0; i >= 0 && compared < MaxBatchesPerChunk && Difference is null; i--)
        {
            var remote = headers[i];
            var offset = Math.Min(remote.LastOffset, endOffset - 1);
            if (IsOriginal(remote, offset) && HasSameBatch(offset, remote.Crc) is { } isSame)
            {
                compared++;
                IsConclusive = true;
                Difference = isSame ? null : offset;
            }
        }

        return chunk.EndOffset;
    }

    // Returns null if the local batch is missing, rewritten or corrupt. The remote copy is then at least as good.
    private bool? HasSameBatch(long offset, uint remoteCrc)
    {
        try
        {
            return
                BatchLookup.FindHeader(getView, offset) is { } local
                && IsOriginal(local, offset)
                && (local.Crc == remoteCrc || ComputeCrc(getView(), offset) == local.Crc)
                ? local.Crc == remoteCrc
                : null;
        }
        catch (CorruptLogException)
        {
            return null;
        }
    }
}
