using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Measures a log directory's free space, and reports when produce requests are rejected and accepted again. Owned by the directory's
/// maintenance loop.
/// </summary>
/// <param name="files">The directory.</param>
/// <param name="room">Receives the measurements, for the shards.</param>
/// <param name="reserveKey">Returns the current <c>barnabas.disk.reserve.bytes</c>: -1 for the default, 0 for no reserve.</param>
/// <param name="report">Reports a message to the operator.</param>
public sealed class SpaceWatch(LogDirectory files, DirectoryRoom room, Func<long> reserveKey, Action<string> report)
{
    private const long UsualBytesMax = 1L << 30;

    // Without a reserve, appends resume when this much space is free.
    private const long AgainBytes = 1L << 20;
    private bool _wasRefusing;

    /// <summary>Whether the last measurement found too little space for appends.</summary>
    public bool IsRefusing => _wasRefusing;

    /// <summary>Returns the configured reserve, or by default 1% of the file system, up to 1 GiB.</summary>
    public static long ReserveBytes(long key, long totalBytes) => key >= 0 ? key : Math.Min(totalBytes / 100, UsualBytesMax);

    /// <summary>Queries the file system. Blocks.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Measure()
    {
        var counted = room.Counted;
        var hadRoom = room.IsThere;
        var (free, total) = files.Space();
        var reserve = ReserveBytes(reserveKey(), total);

        // Hysteresis: resume at an eighth above the reserve. Otherwise, each deleted segment would admit one more batch.
        var needed = _wasRefusing || !hadRoom ? Math.Max(AgainBytes, reserve + (reserve / 8)) : reserve;
        var isRefusing = free < needed;
        room.Measured(isRefusing ? 0 : reserve == 0 ? long.MaxValue : free - reserve, counted, isFull: free < AgainBytes);
        if (isRefusing != _wasRefusing)
        {
            _wasRefusing = isRefusing;
            var again = Math.Max(AgainBytes, reserve + (reserve / 8));
            report(isRefusing
                ? $"{files.Path} has {free} bytes free and the reserve is {reserve} bytes (barnabas.disk.reserve.bytes): "
                    + $"produce requests are rejected until {again} bytes are free; reads, deletions and retention continue"
                : $"{files.Path} has {free} bytes free: produce requests are accepted again");
        }
    }
}
