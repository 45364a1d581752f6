using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Log.Batches;
using Barnabas.Log.Repair;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.ColdReading;

/// <summary>
/// Completes the reads that the <see cref="PartitionReader"/> has left pending on the disk, and loads their records into memory, so that
/// sending them does not block. It verifies what it loads. Thread-safe.
/// </summary>
internal sealed class BackgroundReader(ColdReads cold)
{
    /// <inheritdoc cref="ColdReads.MaxResponseBytes"/>
    public const int MaxResponseBytes = ColdReads.MaxResponseBytes;

    /// <summary>Loads records into the page cache, for a caller that reads them again on its own loop. Blocks.</summary>
    public static ReadResult Preload(Replica replica, ReadRange range)
    {
        ReadResult result;
        LogSlice slice;
        do
        {
            result = Read(replica, replica.View, range, cache: null, LoadIntoPageCache, out slice, out _);
        } while (result.Status == ReadStatus.Stale);

        slice.Bytes.Release();
        return result;
    }

    /// <summary>Runs a task on a loop that may wait for the disk.</summary>
    public void Post(LoopTask work) => cold.Post(work);

    /// <summary>
    /// Reads batches for a response. Their bytes are in <paramref name="blocks"/>, or in the page cache if that is null. If the read has
    /// completed, the caller must release the slice and the blocks. Blocks on the disk.
    /// </summary>
    public ReadResult Read(Replica replica, LogView view, ReadRange range, out LogSlice slice, out List<ColdBlock>? blocks)
    {
        return Read(replica, view, range, cold.Blocks, Load, out slice, out blocks);

        // Finding the slice may have loaded it from the disk, so a cached one is verified too.
        List<ColdBlock>? Load(LogSlice found, BatchVerifier verifier) =>
            PageCacheResidency.IsResident(view, found, range.Offset)
                ? LoadIntoPageCache(found, verifier)
                : cold.Read(found.Bytes, SliceOrigin.From(view, found), verifier);
    }

    /// <summary>Frees the memory for records, as soon as no response uses it.</summary>
    public void Close() => cold.Blocks.Close();

    private static List<ColdBlock>? LoadIntoPageCache(LogSlice slice, BatchVerifier verifier)
    {
        ColdReads.LoadIntoPageCache(slice.Bytes, verifier);
        return null;
    }

    // After an invalid batch, the second slice ends before the range that is marked by then.
    private static ReadResult Read(
        Replica replica,
        LogView view,
        ReadRange range,
        ISegmentCache? cache,
        Func<LogSlice, BatchVerifier, List<ColdBlock>?> load,
        out LogSlice slice,
        out List<ColdBlock>? blocks
    )
    {
        for (var isRepeated = false; ; isRepeated = true)
        {
            blocks = null;
            var result = PartitionReader.Read(replica, view, range, mayBlock: true, out slice, cache);
            if (result.Status != ReadStatus.Completed || slice.Bytes.IsEmpty || slice.IsRemote)
            {
                return result;
            }

            try
            {
                var verifier = new BatchVerifier(0, view.LogEndOffset);
                blocks = load(slice, verifier);
                if (verifier.IsValid && verifier.IsAtBoundary)
                {
                    return result;
                }

                SegmentCheck.Mark(view, slice, verifier);
                replica.Suspect(range.Offset);
                if (isRepeated && verifier.IsValid)
                {
                    // A wrong index has ended the slice inside a batch, which clients tolerate.
                    return result;
                }

                Discard(ref slice, ref blocks);
                if (isRepeated)
                {
                    throw new CorruptLogException($"{replica.Partition} has an invalid batch at or after offset {range.Offset}");
                }
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                Discard(ref slice, ref blocks);
                return PartitionReader.Fail(replica, view, e, range.Offset);
            }
        }
    }

    private static void Discard(ref LogSlice slice, ref List<ColdBlock>? blocks)
    {
        slice.Bytes.Release();
        blocks?.ForEach(block => block.Discard());
        (slice, blocks) = (default, null);
    }
}
