using Barnabas.Base.Bytes;

namespace Barnabas.Client.Connections;

/// <summary>Pools native memory for frames and batches in a few size classes. Safe on any thread.</summary>
internal static class FrameBlocks
{
    private const int SmallestBytes = 16 * 1024,
        LargestBytes = 1 << 20,
        Step = 4;

    /// <summary>The size classes are 16 KiB, 64 KiB, 256 KiB and 1 MiB. Each pool keeps at most 4 MiB of unused blocks.</summary>
    private static readonly BufferPool[] Pools =
    [
        .. Enumerable
            .Range(0, 4)
            .Select(power =>
            {
                var bytes = SmallestBytes << (power * 2);
                return new BufferPool(bytes, (4 << 20) / bytes);
            }),
    ];

    /// <summary>
    /// Returns a block of at least this size, with one reference. A block above the largest size class is freed on release.
    /// </summary>
    public static BufferLease Rent(int bytes)
    {
        foreach (var pool in Pools)
        {
            if (pool.BlockBytes >= bytes)
            {
                return pool.Rent();
            }
        }

        return BufferPool.RentUnpooled(bytes);
    }

    /// <summary>Returns the size of the block that <see cref="Rent"/> would return.</summary>
    public static int GetBlockSize(int bytes)
    {
        var size = SmallestBytes;
        while (size < bytes && size < LargestBytes)
        {
            size *= Step;
        }

        return Math.Max(size, bytes);
    }
}
