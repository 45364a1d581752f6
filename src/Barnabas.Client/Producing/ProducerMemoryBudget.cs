using System.Diagnostics;

namespace Barnabas.Client.Producing;

/// <summary>Limits the memory of unacknowledged records, so that a slow broker applies backpressure. Safe on any thread.</summary>
/// <param name="maxBytes">The total budget.</param>
/// <param name="admitsOversized">Whether a larger reservation succeeds if it is the only one.</param>
internal sealed class ProducerMemoryBudget(long maxBytes, bool admitsOversized = false)
{
    private readonly object _lock = new();
    private long _available = maxBytes;
    private int _waiting;

    /// <summary>The total budget.</summary>
    public long MaxBytes { get; } = maxBytes;

    /// <summary>The free bytes, which can be negative after a forced reservation.</summary>
    public long Available => Volatile.Read(ref _available);

    /// <summary>Reserves bytes if they are free.</summary>
    public bool TryReserve(long bytes)
    {
        var left = Interlocked.Add(ref _available, -bytes);
        if (left >= 0 || (admitsOversized && left + bytes == MaxBytes))
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    /// <summary>Reserves bytes even beyond the budget, for records that were already accepted.</summary>
    public void ForceReserve(long bytes) => Interlocked.Add(ref _available, -bytes);

    /// <summary>Releases bytes, and wakes waiting threads.</summary>
    public void Release(long bytes)
    {
        Interlocked.Add(ref _available, bytes);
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
    public bool Wait(long bytes, long timeoutMs, CancellationToken cancellationToken)
    {
        using var registration = cancellationToken.UnsafeRegister(static budget => ((ProducerMemoryBudget)budget!).Release(0), this);
        var watch = Stopwatch.StartNew();
        lock (_lock)
        {
            // This needs a full fence. A plain write could be reordered after the check below, and a concurrent release would miss this
            // waiter.
            Interlocked.Increment(ref _waiting);
            try
            {
                while (Available < Math.Min(bytes, MaxBytes))
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    var remainingMs = timeoutMs - watch.ElapsedMilliseconds;
                    if (remainingMs <= 0)
                    {
                        return false;
                    }

                    Monitor.Wait(_lock, (int)Math.Min(remainingMs, int.MaxValue));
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
