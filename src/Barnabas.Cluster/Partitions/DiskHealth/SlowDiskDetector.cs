using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions.DiskHealth;

/// <summary>
/// Flags a disk as slow when a write takes over 20 ms, and clears the flag once writes have been fast for five seconds. The shards of a
/// slow directory run on a dedicated thread, so that they do not block other work. Owned by no loop: shards report their writes, and any
/// thread may read the flag.
/// </summary>
public sealed class SlowDiskDetector
{
    private const long SlowUs = 20_000;

    // The maximum scheduling delay that is subtracted from a write's duration.
    private const long MaxSchedulingDelayUs = 500_000;
    private const long RecoveryUs = 5_000_000;
    private long _lastSlowUs;
    private int _isSlow;

    /// <summary>Whether the directory's shards must stay off the I/O threads. Thread-safe.</summary>
    public bool IsSlow => Volatile.Read(ref _isSlow) != 0;

    /// <summary>The monotonic time at which the latest slow write has ended, in microseconds. Thread-safe.</summary>
    public long LastSlowUs => Volatile.Read(ref _lastSlowUs);

    /// <summary>
    /// Called on any thread with the write's duration in microseconds when the disk becomes slow, and with 0 when it recovers.
    /// </summary>
    public Action<long>? Changed { get; set; }

    /// <summary>Records a write's duration and end time, in monotonic microseconds. Runs on the loop that wrote.</summary>
    public void RecordWrite(long durationUs, long nowUs, Loop loop)
    {
        // Time spent waiting for a CPU does not indicate a slow disk. The measured wait includes time before the write, so on a busy host
        // the first slow write may be ignored, but the next is not.
        if (durationUs > SlowUs && durationUs - Math.Min(loop.TakeCoreWaitUs(), MaxSchedulingDelayUs) > SlowUs)
        {
            Volatile.Write(ref _lastSlowUs, nowUs);
            if (Interlocked.Exchange(ref _isSlow, 1) == 0)
            {
                Changed?.Invoke(durationUs);
            }
        }
        else if (IsSlow && nowUs - Volatile.Read(ref _lastSlowUs) > RecoveryUs && Interlocked.Exchange(ref _isSlow, 0) == 1)
        {
            Changed?.Invoke(0);
        }
    }
}
