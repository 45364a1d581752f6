namespace Barnabas.Broker.Platform;

/// <summary>
/// Knows when the managed heap is nearly as large as it may become, by the process's limit or its container's: whoever would add something
/// that stays is refused then, so that the rest goes on. Looked at by <see cref="GarbageWatch"/>, and so only where the program asks for
/// it. Any thread.
/// </summary>
public static class MemoryWatch
{
    private const int RestPerCollection = 20;
    private const long RestMsMin = 1_000;
    private static long _nextFullMs;
    private static int _isShort;

    /// <summary>True while the memory is nearly used up.</summary>
    public static bool IsShort => Volatile.Read(ref _isShort) != 0;

    /// <summary>Told when it becomes short, and when there is enough again. Set before the first look.</summary>
    public static Action<bool>? Changed { get; set; }

    /// <summary>
    /// Judges by the last collection, and where that says little by a full one, which takes a while: until the next the verdict stays.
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

    // The limit is on what the heap has taken from the system. A seventh is left for what comes and goes, and no less than is allocated
    // until the look after the next.
    private static bool IsFull()
    {
        var last = GC.GetGCMemoryInfo(GCKind.Any);
        var all = last.TotalAvailableMemoryBytes;
        return last.TotalCommittedBytes > all - Math.Max(all / 7, Math.Min(all / 2, 2 * GarbageWatch.BudgetBytes));
    }
}
