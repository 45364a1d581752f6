using System.Buffers;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Quotas;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Reads fetched records that are not in the page cache, on the background pool. These records enter the page cache only at a limited rate,
/// so that records that are read repeatedly still become cached. Reads above that rate bypass the cache, so that a consumer of an old log
/// does not evict what other consumers read. The memory held for responses is bounded across all fetches. Safe for any thread.
/// </summary>
/// <param name="loops">Loops on the background pool. Their number limits how many fetches wait for the disk concurrently.</param>
/// <param name="clock">The broker's clock.</param>
/// <param name="memoryBytes">The memory of the host or container.</param>
internal sealed class ColdReads(Loop[] loops, IClock clock, long memoryBytes)
{
    /// <summary>
    /// The maximum size of a response that waits for the disk. A small response arrives sooner, and the client fetches the rest.
    /// </summary>
    public const int MaxResponseBytes = 4 << 20;

    /// <summary>
    /// Cold reads fill at most one sixteenth of the memory per minute, so they do not evict data that was used in the last 15 minutes.
    /// </summary>
    private const int MemoryDivisor = 16, WindowSeconds = 60;

    private const int ChunkBytes = 256 << 10;
    private const long MaxHeldBytes = 64 << 20;
    private readonly RateLimiter _cacheRateLimiter =
        new((double)memoryBytes / MemoryDivisor / WindowSeconds, WindowSeconds * 1_000_000L, MaxDebtUs: 1);
    private long _cachedUntilUs = RateLimiter.InitialState;
    private long _heldBytes;
    private uint _next;

    /// <summary>The number of bytes currently held for responses.</summary>
    public long HeldBytes => Interlocked.Read(ref _heldBytes);

    /// <summary>Runs a task on one of the loops.</summary>
    public void Post(LoopTask work) => loops[Interlocked.Increment(ref _next) % (uint)loops.Length].Post(work);

    /// <summary>
    /// Reads a slice into memory, bypassing the page cache. Returns null if the slice is to be sent from the page cache instead: either it
    /// was already cached, or this call cached it because the rate limit allowed that or too much memory is held for responses. Blocks on
    /// the disk. The caller keeps ownership of the slice.
    /// </summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public ColdBytes? Read(FileSlice slice)
    {
        if (slice.Data.IsResident(slice.Position, slice.Length))
        {
            return null;
        }

        if (TryAcquireCacheBudget(slice.Length) || !TryReserveBytes(slice.Length))
        {
            LoadIntoPageCache(slice);
            return null;
        }

        var bytes = new ColdBytes(this, slice.Length);
        try
        {
            ThrowIfTruncated(slice, slice.Data.ReadUncached(bytes.Span, slice.Position));
            bytes.Retain();
            return bytes;
        }
        finally
        {
            bytes.Release();
        }
    }

    internal void ReleaseBytes(int length) => Interlocked.Add(ref _heldBytes, -length);

    private bool TryAcquireCacheBudget(int length)
    {
        var nowUs = clock.MonotonicUs;
        long before, after;
        do
        {
            before = Volatile.Read(ref _cachedUntilUs);
            after = _cacheRateLimiter.Charge(before, length, nowUs);
        }
        while (after <= nowUs && Interlocked.CompareExchange(ref _cachedUntilUs, after, before) != before);
        return after <= nowUs;
    }

    private bool TryReserveBytes(int length)
    {
        if (Interlocked.Add(ref _heldBytes, length) <= MaxHeldBytes)
        {
            return true;
        }

        ReleaseBytes(length);
        return false;
    }

    // Reading the data, unlike a readahead hint, ensures that sending it does not block. The bytes are discarded, so the chunks are small
    // enough to fit in the CPU cache.
    private static void LoadIntoPageCache(FileSlice slice)
    {
        var chunk = ArrayPool<byte>.Shared.Rent(ChunkBytes);
        try
        {
            var read = 0;
            while (read < slice.Length
                && slice.Data.Read(chunk.AsSpan(0, Math.Min(ChunkBytes, slice.Length - read)), slice.Position + read) is > 0 and var more)
            {
                read += more;
            }

            ThrowIfTruncated(slice, read);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(chunk);
        }
    }

    private static void ThrowIfTruncated(FileSlice slice, int read)
    {
        if (read < slice.Length)
        {
            throw new IOException($"{slice.Data.Path} ends unexpectedly at byte {slice.Position + read}");
        }
    }
}

/// <summary>
/// Log data in memory that is waiting to be sent. Immutable once read, and freed by the last release. Safe for any thread.
/// </summary>
internal sealed class ColdBytes(ColdReads reads, int length) : IByteSource, IFileLease
{
    private readonly BufferLease _memory = BufferPool.RentUnpooled(length);
    private int _references = 1;

    public int Length => length;

    /// <inheritdoc/>
    public ReadOnlySpan<byte> InMemory => Span;

    internal Span<byte> Span => _memory.Span;

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position)
    {
        var count = (int)Math.Min(buffer.Length, length - position);
        _memory.Span.Slice((int)position, count).CopyTo(buffer);
        return count;
    }

    /// <inheritdoc/>
    public void Retain() => Interlocked.Increment(ref _references);

    /// <inheritdoc/>
    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
        {
            _memory.Release();
            reads.ReleaseBytes(length);
        }
    }
}
