using System.Buffers;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Quotas;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Reads for fetches whose bytes are not in the page cache, on the background pool. A little may come into that cache, so that what is read
/// again and again is there; the rest goes around it: who reads an old log from its begin must not drive out what everybody else reads. What it
/// holds for replies is bounded over all fetches. Safe from any thread.
/// </summary>
/// <param name="loops">Loops on the background pool: so many fetches wait for the disk at a time.</param>
/// <param name="clock">The broker's.</param>
/// <param name="memoryBytes">What the machine has, or the container.</param>
internal sealed class ColdReads(Loop[] loops, IClock clock, long memoryBytes)
{
    /// <summary>Bytes of one answer that waits for the disk: it comes soon, and the client asks for the rest.</summary>
    public const int AnswerBytesMax = 4 << 20;

    /// <summary>Old records take a sixteenth of the memory in a minute: what is written or read within a quarter of an hour has nothing to fear of them.</summary>
    private const int MemoryParts = 16, PartSeconds = 60;

    private const int PieceBytes = 256 << 10;
    private const long HeldBytesMax = 64 << 20;
    private readonly Pace _caching = new((double)memoryBytes / MemoryParts / PartSeconds, PartSeconds * 1_000_000L, OwedUsMax: 1);
    private long _cachedUntilUs = Pace.Fresh;
    private long _heldBytes;
    private uint _next;

    /// <summary>Bytes that are held for replies now.</summary>
    public long HeldBytes => Interlocked.Read(ref _heldBytes);

    /// <summary>Runs a fetch's work on one of the loops.</summary>
    public void Post(LoopTask work) => loops[Interlocked.Increment(ref _next) % (uint)loops.Length].Post(work);

    /// <summary>
    /// The bytes of a slice, read from the disk; null where they can be sent as they are: they are in the page cache, or have come there
    /// now, because they may or because too much is held already. Waits for the disk. The slice stays the caller's.
    /// </summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public ColdBytes? Read(FileSlice slice)
    {
        if (slice.Data.IsResident(slice.Position, slice.Length))
        {
            return null;
        }

        if (MayCache(slice.Length) || !TryHold(slice.Length))
        {
            BringIntoCache(slice);
            return null;
        }

        var bytes = new ColdBytes(this, slice.Length);
        try
        {
            CheckWhole(slice, slice.Data.ReadUncached(bytes.Span, slice.Position));
            bytes.Retain();
            return bytes;
        }
        finally
        {
            bytes.Release();
        }
    }

    internal void GiveBack(int length) => Interlocked.Add(ref _heldBytes, -length);

    private bool MayCache(int length)
    {
        var nowUs = clock.MonotonicUs;
        long before, after;
        do
        {
            before = Volatile.Read(ref _cachedUntilUs);
            after = _caching.Take(before, length, nowUs);
        }
        while (after <= nowUs && Interlocked.CompareExchange(ref _cachedUntilUs, after, before) != before);
        return after <= nowUs;
    }

    private bool TryHold(int length)
    {
        if (Interlocked.Add(ref _heldBytes, length) <= HeldBytesMax)
        {
            return true;
        }

        GiveBack(length);
        return false;
    }

    // Read and not only asked for, so that sending will not wait; in pieces that stay in the processor's cache, since nobody needs them.
    private static void BringIntoCache(FileSlice slice)
    {
        var piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            var read = 0;
            while (read < slice.Length && slice.Data.Read(piece.AsSpan(0, Math.Min(PieceBytes, slice.Length - read)), slice.Position + read) is > 0 and var more)
            {
                read += more;
            }

            CheckWhole(slice, read);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }

    private static void CheckWhole(FileSlice slice, int read)
    {
        if (read < slice.Length)
        {
            throw new IOException($"{slice.Data.Path} ends after {slice.Position + read} bytes, within its log");
        }
    }
}

/// <summary>Bytes of a log in memory, on their way to a socket. Immutable once read; the last release frees them. Any thread.</summary>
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
            reads.GiveBack(length);
        }
    }
}
