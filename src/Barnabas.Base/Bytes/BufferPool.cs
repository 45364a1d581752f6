namespace Barnabas.Base.Bytes;

/// <summary>
/// Blocks of one size, kept for reuse up to a bound. Safe from any thread; no memory is held beyond <c>blocksKeptMax</c> blocks at rest.
/// </summary>
public sealed class BufferPool(int blockBytes, int blocksKeptMax)
{
    // Taken and filled from the front, so that the same few blocks go round and stay in the processor's cache, however many a burst has left.
    private readonly BufferLease?[] _free = new BufferLease?[blocksKeptMax];

    /// <summary>Bytes of every block of this pool.</summary>
    public int BlockBytes => blockBytes;

    /// <summary>A block with one reference, its bytes undefined.</summary>
    public BufferLease Rent()
    {
        foreach (ref var place in _free.AsSpan())
        {
            if (place is not null && Interlocked.Exchange(ref place, null) is { } lease)
            {
                lease.Revive();
                return lease;
            }
        }

        return new BufferLease(this, blockBytes);
    }

    /// <summary>A block of its own size that is freed, not kept, after its last release.</summary>
    public static BufferLease RentUnpooled(int capacityBytes) => new(null, capacityBytes);

    /// <summary>Makes an unpooled block bigger, keeping its bytes; only its single holder may.</summary>
    public static void Resize(BufferLease lease, int capacityBytes) => lease.Resize(capacityBytes);

    internal bool TakeBack(BufferLease lease)
    {
        foreach (ref var place in _free.AsSpan())
        {
            if (place is null && Interlocked.CompareExchange(ref place, lease, null) is null)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Frees every block at rest; blocks in use are kept or freed by their last release as before.</summary>
    public void Trim()
    {
        foreach (ref var place in _free.AsSpan())
        {
            Interlocked.Exchange(ref place, null)?.Free();
        }
    }
}
