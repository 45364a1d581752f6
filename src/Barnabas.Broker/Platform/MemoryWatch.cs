namespace Barnabas.Broker.Platform;

/// <summary>
/// Detects when the managed heap approaches the limit of the process or its container. Requests that would add long-lived state are then
/// rejected, so that the broker keeps running. <see cref="GarbageWatch"/> drives the checks, so they run only in the standalone program.
/// Thread-safe.
/// </summary>
public static class MemoryWatch
{
    private const int RestPerCollection = 20;
    private const long RestMsMin = 1_000;
    private static long _nextFullMs;
    private static int _isShort;

    /// <summary>Whether memory is nearly exhausted.</summary>
    public static bool IsShort => Volatile.Read(ref _isShort) != 0;

    /// <summary>Called when <see cref="IsShort"/> changes. Set it before the first check.</summary>
    public static Action<bool>? Changed { get; set; }

    /// <summary>
    /// Checks the result of the last collection, and confirms low memory with a full collection. Full collections are slow and therefore
    /// rate-limited; the state is kept in between.
    /// </summary>
    internal static void Look()
    {
        var isShort = IsFull();
        if (isShort)
        {
            var (beganMs, nextMs) = (Environment.TickCount64, Volatile.Read(ref _nextFullMs));
            if (beganMs < nextMs || Interlocked.CompareExchange(ref _nextFullMs, long.MaxValue, nextMs) != nextMs)
            {
                return;
            }

            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            isShort = IsFull();
            var endedMs = Environment.TickCount64;
            Volatile.Write(ref _nextFullMs, endedMs + Math.Max(RestMsMin, (endedMs - beganMs) * RestPerCollection));
        }

        if (Interlocked.Exchange(ref _isShort, isShort ? 1 : 0) != (isShort ? 1 : 0))
        {
            Changed?.Invoke(isShort);
        }
    }

    // The limit applies to committed heap memory. A seventh is kept free for temporary objects, and at least two allocation budgets.
    private static bool IsFull()
    {
        var last = GC.GetGCMemoryInfo(GCKind.Any);
        var all = last.TotalAvailableMemoryBytes;
        return last.TotalCommittedBytes > all - Math.Max(all / 7, Math.Min(all / 2, 2 * GarbageWatch.BudgetBytes));
    }
}
