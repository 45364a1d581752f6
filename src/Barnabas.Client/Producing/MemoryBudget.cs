using System.Diagnostics;

namespace Barnabas.Client.Producing;

/// <summary>Limits the memory of unacknowledged records, so that a slow broker applies backpressure. Safe on any thread.</summary>
internal sealed class MemoryBudget(long bytesMax)
{
    private readonly object _lock = new();
    private long _left = bytesMax;
    private int _waiting;

    /// <summary>The total budget.</summary>
    public long BytesMax { get; } = bytesMax;

    /// <summary>The free bytes, which can be negative after a forced reservation.</summary>
    public long Left => Volatile.Read(ref _left);

    /// <summary>Reserves bytes if they are free.</summary>
    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _left, -bytes) >= 0)
        {
            return true;
        }

        Give(bytes);
        return false;
    }

    /// <summary>Reserves bytes even beyond the budget, for records that were already accepted.</summary>
    public void TakeAnyway(long bytes) => Interlocked.Add(ref _left, -bytes);

    /// <summary>Releases bytes, and wakes waiting threads.</summary>
    public void Give(long bytes)
    {
        Interlocked.Add(ref _left, bytes);
        if (Volatile.Read(ref _waiting) > 0)
        {
            lock (_lock)
            {
                Monitor.PulseAll(_lock);
            }
        }
    }

    /// <summary>Blocks until this many bytes are free, without reserving them. Returns false on timeout.</summary>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public bool Wait(long bytes, long limitMs, CancellationToken cancel)
    {
        using var registration = cancel.UnsafeRegister(static budget => ((MemoryBudget)budget!).Give(0), this);
        var watch = Stopwatch.StartNew();
        lock (_lock)
        {
            // This needs a full fence. A plain write could be reordered after the check below, and a concurrent release would miss this
            // waiter.
            Interlocked.Increment(ref _waiting);
            try
            {
                while (Left < Math.Min(bytes, BytesMax))
                {
                    cancel.ThrowIfCancellationRequested();
                    var leftMs = limitMs - watch.ElapsedMilliseconds;
                    if (leftMs <= 0)
                    {
                        return false;
                    }

                    Monitor.Wait(_lock, (int)Math.Min(leftMs, int.MaxValue));
                }

                return true;
            }
            finally
            {
                _waiting--;
            }
        }
    }
}
