using System.Buffers;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Quotas;
using Barnabas.Log.Batches;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.ColdReading;

/// <summary>
/// Reads fetched records that are not in the page cache, in the background. A first read bypasses the page cache, so that a consumer
/// of an old log does not evict what other consumers read, and reads ahead while the response is sent. Records that are read again enter
/// the page cache, at a limited rate. Safe for any thread.
/// </summary>
/// <param name="loops">Loops that may block. Their number limits how many fetches wait for the disk concurrently.</param>
/// <param name="readAheadLoops">Other such loops, so that a fetch whose blocks are loaded does not queue behind read-ahead.</param>
/// <param name="clock">The broker's clock.</param>
/// <param name="memoryBytes">The memory of the host, or three quarters of a container's limit.</param>
/// <param name="pages">Supplies the memory of the blocks, or null for ordinary memory.</param>
internal sealed class ColdReads(Loop[] loops, Loop[] readAheadLoops, IClock clock, long memoryBytes, PageAllocator? pages = null)
{
    /// <summary>
    /// The maximum size of a response that waits for the disk. A small response arrives sooner, and the client fetches the rest.
    /// </summary>
    public const int MaxResponseBytes = 4 << 20;

    /// <summary>
    /// Cold reads fill at most one sixteenth of the memory per minute, so they do not evict data that was used in the last 15 minutes.
    /// </summary>
    private const int MemoryDivisor = 16,
        WindowSeconds = 60;

    /// <summary>Caching a read is pointless if the previous one was so long ago that its data would have been evicted.</summary>
    private const long RepeatWindowUs = MemoryDivisor * WindowSeconds * 1_000_000L;

    private const int MaxNormalBlocks = 128,
        MaxBlocks = 256,
        SharingMemoryDivisor = 5,
        ChunkBytes = 128 << 10;

    private readonly RateLimiter _cacheRateLimiter = new(
        (double)memoryBytes / MemoryDivisor / WindowSeconds,
        WindowSeconds * 1_000_000L,
        MaxDebtUs: 1
    );
    private readonly ColdLoops _fetchLoops = new(loops),
        _readAheadLoops = new(readAheadLoops);
    private long _cachedUntilUs = RateLimiter.InitialState;

    /// <summary>The memory for responses, read-ahead, and the records between consumers that are close to each other.</summary>
    public ColdBlockCache Blocks { get; } =
        new(
            CountBlocks(memoryBytes / MemoryDivisor, MaxNormalBlocks),
            CountBlocks(memoryBytes / SharingMemoryDivisor, MaxBlocks),
            loops[0],
            clock,
            pages ?? PageAllocator.Default
        );

    /// <summary>Runs a task on one of the loops.</summary>
    public void Post(LoopTask work) => _fetchLoops.Post(work);

    /// <summary>
    /// Reads a slice into memory, bypassing the page cache, and returns the blocks that cover it with a reference to each. Returns null if
    /// it has loaded the slice into the page cache instead, because the slice was read before or all blocks are in use. Blocks on the disk.
    /// The verifier receives the bytes. The caller keeps ownership of the slice.
    /// </summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public List<ColdBlock>? Read(FileSlice slice, in SliceOrigin origin, BatchVerifier verifier)
    {
        var isRepeated = slice.Lease.RecordColdRead(slice, clock.MonotonicUs, RepeatWindowUs);
        if ((isRepeated && TryAcquireCacheBudget(slice.Length)) || Blocks.TryAcquire(origin, slice.Position, slice.End) is not { } blocks)
        {
            LoadIntoPageCache(slice, verifier);
            return null;
        }

        try
        {
            // A block extends beyond the slice, possibly to bytes that only the shared journal's cache has.
            blocks.ForEach(block => block.Load(slice.Lease.Data));
        }
        catch
        {
            blocks.ForEach(block => block.Release());
            throw;
        }

        foreach (var block in blocks)
        {
            verifier.Append(block.InMemory[Math.Max(0, slice.Position - block.Start)..(Math.Min(slice.End, block.End) - block.Start)]);
        }

        // The next fetch of this partition probably has the same size.
        var window = Math.Min(origin.SegmentEnd - slice.End, Math.Clamp(slice.Length, ColdBlockCache.BlockBytes, MaxResponseBytes));
        if (Blocks.AddReadAhead(origin, slice.End, slice.End + window) is { Count: > 0 } ahead)
        {
            _readAheadLoops.Post(new ActionTask(() => ReadAhead(slice.Lease, ahead)));
        }

        return blocks;
    }

    private static int CountBlocks(long bytes, int limit) =>
        (int)Math.Clamp(bytes / ColdBlockCache.BlockBytes, ColdBlockCache.MinBlocks, limit);

    private static void ReadAhead(SegmentLease lease, List<ColdBlock> blocks)
    {
        // A queued task holds no lease, so that it does not keep a deleted or closed segment open.
        var isOpen = lease.TryRetain();
        try
        {
            if (isOpen)
            {
                blocks.ForEach(block => block.Load(lease.Data));
            }
        }
        catch (IOException)
        {
            // The segment may have been truncated. If the disk failed, the fetch that needs these bytes reads them again and reports it.
        }
        finally
        {
            blocks.ForEach(block => block.Release());
            if (isOpen)
            {
                lease.Release();
            }
        }
    }

    private bool TryAcquireCacheBudget(int length)
    {
        var nowUs = clock.MonotonicUs;
        long before,
            after;
        do
        {
            before = Volatile.Read(ref _cachedUntilUs);
            after = _cacheRateLimiter.Charge(before, length, nowUs);
        } while (after <= nowUs && Interlocked.CompareExchange(ref _cachedUntilUs, after, before) != before);
        return after <= nowUs;
    }

    /// <summary>Reads a slice, so that sending it does not wait for the disk. Blocks.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    internal static void LoadIntoPageCache(FileSlice slice, BatchVerifier verifier)
    {
        // Without the prefetch, the kernel would read ahead of the slice. The next slice would then be cached too, sending it would
        // continue the read-ahead, and the rest of the segment would escape the rate limit.
        slice.Data.Prefetch(slice.Position, slice.Length);
        var chunk = ArrayPool<byte>.Shared.Rent(ChunkBytes);
        try
        {
            var position = slice.Position;
            while (
                position < slice.End
                && slice.Data.Read(chunk.AsSpan(0, Math.Min(ChunkBytes, slice.End - position)), position) is > 0 and var read
            )
            {
                verifier.Append(chunk.AsSpan(0, read));
                position += read;
            }

            CorruptLogException.ThrowIfShort(slice.Data, position, slice.End);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(chunk);
        }
    }
}
