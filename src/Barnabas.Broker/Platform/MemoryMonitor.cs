namespace Barnabas.Broker.Platform;

/// <summary>
/// Detects when the managed heap approaches the limit of the process or its container. Requests that would add long-lived state are then
/// rejected, so that the broker keeps running. <see cref="GcTrigger"/> drives the checks, so they run only in the standalone program.
/// Thread-safe.
/// </summary>
public static class MemoryMonitor
{
    private const int BackoffFactor = 20;
    private const long MinBackoffMs = 1_000;
    private static long _nextFullMs;
    private static int _isLow;

    /// <summary>Whether memory is nearly exhausted.</summary>
    public static bool IsLow => Volatile.Read(ref _isLow) != 0;

    /// <summary>Called when <see cref="IsLow"/> changes. Set it before the first check.</summary>
    public static Action<bool>? Changed { get; set; }

    /// <summary>
    /// Updates <see cref="IsLow"/> from the result of the last collection, and confirms low memory with a full collection. Full collections
    /// are slow and therefore rate-limited; until the next is allowed, a low reading leaves the state unchanged.
    /// </summary>
    internal static void Update()
    {
        var isLow = IsFull();
        if (isLow)
        {
            var beganMs = Environment.TickCount64;
            var nextMs = Volatile.Read(ref _nextFullMs);
            if (beganMs < nextMs || Interlocked.CompareExchange(ref _nextFullMs, long.MaxValue, nextMs) != nextMs)
            {
                return;
            }

            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            isLow = IsFull();
            var endedMs = Environment.TickCount64;
            Volatile.Write(ref _nextFullMs, endedMs + Math.Max(MinBackoffMs, (endedMs - beganMs) * BackoffFactor));
        }

        if (Interlocked.Exchange(ref _isLow, isLow ? 1 : 0) != (isLow ? 1 : 0))
        {
            Changed?.Invoke(isLow);
        }
    }

    // The limit applies to committed heap memory. A seventh of it, but at least two allocation budgets, is kept free for temporary objects.
    private static bool IsFull()
    {
        var last = GC.GetGCMemoryInfo(GCKind.Any);
        var limit = last.TotalAvailableMemoryBytes;
        return last.TotalCommittedBytes > limit - Math.Max(limit / 7, Math.Min(limit / 2, 2 * GcTrigger.BudgetBytes));
    }
}
