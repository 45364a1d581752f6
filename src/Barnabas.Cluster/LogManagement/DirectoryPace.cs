using Barnabas.Base.Loops;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Whether the disk of a directory is slow: from a write of over 20 ms on, until writes have been fast for five seconds. While it is, the
/// directory's shards are run by a thread of their own, so that nobody else waits. Owned by no loop: shards report, any thread reads.
/// </summary>
public sealed class DirectoryPace
{
    private const long SlowUs = 20_000;

    // No thread of a broker waits longer for a core.
    private const long ExcusedUsMax = 500_000;
    private const long RecoveryUs = 5_000_000;
    private long _lastSlowUs;
    private int _isSlow;

    /// <summary>True while the directory's shards must not run on I/O threads. Any thread.</summary>
    public bool IsSlow => Volatile.Read(ref _isSlow) != 0;

    /// <summary>Told when it becomes slow, with the microseconds of the write, and with 0 when it recovers. Any thread.</summary>
    public Action<long>? Changed { get; set; }

    /// <summary>A write took so long; now it is so late, monotonic microseconds. In a turn of the loop that wrote.</summary>
    internal void Note(long tookUs, long nowUs, Loop loop)
    {
        // A thread without a core is no slow disk. What it waited shortly before counts too: on a busy machine one long write may be excused for that, and
        // the next is judged by itself.
        if (tookUs > SlowUs && tookUs - Math.Min(loop.TakeCoreWaitUs(), ExcusedUsMax) > SlowUs)
        {
            Volatile.Write(ref _lastSlowUs, nowUs);
            if (Interlocked.Exchange(ref _isSlow, 1) == 0)
            {
                Changed?.Invoke(tookUs);
            }
        }
        else if (IsSlow && nowUs - Volatile.Read(ref _lastSlowUs) > RecoveryUs && Interlocked.Exchange(ref _isSlow, 0) == 1)
        {
            Changed?.Invoke(0);
        }
    }
}
