using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Framing;

/// <summary>Pools of native buffers for received bytes, in a few sizes, shared by all loops. Any thread may use them.</summary>
internal static class FrameBlocks
{
    /// <summary>The size of a loop's read buffer. Produce requests that arrive in one read are appended together.</summary>
    public const int ReadBlockBytes = 512 * 1024;

    private static readonly BufferPool[] Pools =
    [
        new(4 * 1024, Scale(256)),
        new(16 * 1024, Scale(64)),
        new(64 * 1024, Scale(32)),
        new(256 * 1024, Scale(32)),
        new(ReadBlockBytes, Scale(16)),
        new(1024 * 1024, Scale(16)),
        new(4 * 1024 * 1024, Scale(3)),
        new(16 * 1024 * 1024, Scale(2)),
    ];

    /// <summary>Returns a buffer of at least this size. Buffers above the largest pool size are not pooled.</summary>
    public static BufferLease Rent(int bytes)
    {
        foreach (var pool in Pools)
        {
            if (bytes <= pool.BlockBytes)
            {
                return pool.Rent();
            }
        }

        return BufferPool.RentUnpooled(bytes);
    }

    /// <summary>
    /// Returns a buffer of at least <paramref name="bytes"/> with the first <paramref name="filled"/> bytes preserved. The old lease must
    /// not be used again.
    /// </summary>
    public static BufferLease Enlarge(BufferLease lease, int filled, int bytes)
    {
        if (lease.CapacityBytes > Pools[^1].BlockBytes)
        {
            BufferPool.Resize(lease, bytes);
            return lease;
        }

        var bigger = Rent(bytes);
        lease.Span[..filled].CopyTo(bigger.Span);
        lease.Release();
        return bigger;
    }

    // The idle blocks take up to 80 MiB, so a heap limit below 1 GiB reduces them in proportion.
    private static int Scale(int blocks) => (int)Math.Min(blocks, (blocks * GC.GetGCMemoryInfo().TotalAvailableMemoryBytes) >> 30);
}
