using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Partitions.DiskHealth;

/// <summary>
/// Measures a log directory's free space, and reports when produce requests are rejected and accepted again. Owned by the directory's
/// maintenance loop.
/// </summary>
/// <param name="files">The directory.</param>
/// <param name="freeSpace">Receives the measurements, for the shards.</param>
/// <param name="getReserveSetting">Returns the current <c>barnabas.disk.reserve.bytes</c>: -1 for the default, 0 for no reserve.</param>
/// <param name="report">Reports a message to the operator.</param>
public sealed class FreeSpaceMonitor(LogDirectory files, DirectoryFreeSpace freeSpace, Func<long> getReserveSetting, Action<string> report)
{
    private const long MaxDefaultReserveBytes = 1L << 30;

    // Without a reserve, appends resume when this much space is free.
    private const long ResumeBytes = 1L << 20;
    private bool _isRejecting;

    /// <summary>Whether the last measurement found too little space for appends.</summary>
    public bool IsRejecting => _isRejecting;

    /// <summary>Returns the configured reserve, or by default 1% of the file system, up to 1 GiB.</summary>
    public static long GetReserveBytes(long key, long totalBytes) => key >= 0 ? key : Math.Min(totalBytes / 100, MaxDefaultReserveBytes);

    /// <summary>Queries the file system. Blocks.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Measure()
    {
        var counted = freeSpace.WrittenBytes;
        var hadSpace = freeSpace.IsAvailable;
        var (free, total) = files.GetSpace();
        var reserve = GetReserveBytes(getReserveSetting(), total);

        // Hysteresis: accept appends again only when the free space exceeds the reserve by an eighth. Otherwise, each deleted segment would
        // admit one more batch.
        var needed = _isRejecting || !hadSpace ? Math.Max(ResumeBytes, reserve + (reserve / 8)) : reserve;
        var isRejecting = free < needed;
        freeSpace.FreeBytes = free;
        freeSpace.OnMeasured(
            isRejecting ? 0
                : reserve == 0 ? long.MaxValue
                : free - reserve,
            counted,
            isFull: free < ResumeBytes
        );
        if (isRejecting != _isRejecting)
        {
            _isRejecting = isRejecting;
            var resumeBytes = Math.Max(ResumeBytes, reserve + (reserve / 8));
            report(
                isRejecting
                    ? $"{files.Path} has {free} bytes free and the reserve is {reserve} bytes (barnabas.disk.reserve.bytes): "
                        + $"produce requests are rejected until {resumeBytes} bytes are free; reads, deletions and retention continue"
                    : $"{files.Path} has {free} bytes free: produce requests are accepted again"
            );
        }
    }
}
