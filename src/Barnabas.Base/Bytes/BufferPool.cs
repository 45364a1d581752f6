namespace Barnabas.Base.Bytes;

/// <summary>A pool of equally sized blocks that retains at most <c>maxRetainedBlocks</c> idle blocks. Thread-safe.</summary>
public sealed class BufferPool(int blockBytes, int maxRetainedBlocks)
{
    // Slots are taken and filled from the front, so that the same few blocks are reused and stay in the CPU cache after a burst.
    private readonly BufferLease?[] _free = new BufferLease?[maxRetainedBlocks];

    public int BlockBytes => blockBytes;

    /// <summary>Returns a block with one reference and undefined contents.</summary>
    public BufferLease Rent()
    {
        foreach (ref var slot in _free.AsSpan())
        {
            if (slot is not null && Interlocked.Exchange(ref slot, null) is { } lease)
            {
                lease.Reactivate();
                return lease;
            }
        }

        return new BufferLease(this, blockBytes);
    }

    /// <summary>Allocates a block of any size, which is freed on its last release.</summary>
    public static BufferLease RentUnpooled(int capacityBytes) => new(null, capacityBytes);

    /// <summary>Grows an unpooled block and keeps its contents. The caller must hold the only reference.</summary>
    public static void Resize(BufferLease lease, int capacityBytes) => lease.Resize(capacityBytes);

    internal bool TryReturn(BufferLease lease)
    {
        foreach (ref var slot in _free.AsSpan())
        {
            if (slot is null && Interlocked.CompareExchange(ref slot, lease, null) is null)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Frees all idle blocks. Blocks in use are not affected.</summary>
    public void Trim()
    {
        foreach (ref var slot in _free.AsSpan())
        {
            Interlocked.Exchange(ref slot, null)?.Free();
        }
    }
}
