using System.Runtime;

namespace Barnabas.Broker.Platform;

/// <summary>
/// Forces a generation 0 collection after every <see cref="BudgetBytes"/> of allocation. By default the runtime's budget is the size of the
/// last-level cache, which on a shared server keeps hundreds of megabytes resident. It is process-wide, so only the standalone program
/// enables it, never an embedded broker. Thread-safe.
/// </summary>
public static class GcTrigger
{
    /// <summary>
    /// The bytes allocated between collections. Produce and fetch requests allocate almost nothing, so it is mostly administrative work
    /// that triggers a collection.
    /// </summary>
    public const long BudgetBytes = 8 << 20;

    // A full collection of a smaller heap is short, and frees memory sooner if it blocks.
    private const long MinBackgroundHeapBytes = 64 << 20;

    private static long _nextBytes = long.MaxValue;

    /// <summary>Enables the forced collections, which the broker's threads trigger.</summary>
    public static void Start()
    {
        GCSettings.LatencyMode = GCLatencyMode.Batch;
        Volatile.Write(ref _nextBytes, GC.GetTotalAllocatedBytes() + BudgetBytes);
    }

    /// <summary>
    /// Collects if the budget is used up. Call it at the end of a thread iteration, when the thread holds no temporary objects.
    /// </summary>
    internal static void CollectIfDue()
    {
        var next = Volatile.Read(ref _nextBytes);
        if (next == long.MaxValue)
        {
            return;
        }

        var allocated = GC.GetTotalAllocatedBytes();
        if (allocated < next || Interlocked.CompareExchange(ref _nextBytes, allocated + BudgetBytes, next) != next)
        {
            return;
        }

        // The runtime may decide on a full collection instead, which a blocking call would keep out of the background.
        GC.Collect(0, GCCollectionMode.Forced, blocking: GCSettings.LatencyMode == GCLatencyMode.Batch);
        var isLarge = GC.GetTotalMemory(forceFullCollection: false) >= MinBackgroundHeapBytes;
        GCSettings.LatencyMode = isLarge ? GCLatencyMode.Interactive : GCLatencyMode.Batch;
        GcPauses.Sample();
        MemoryMonitor.Update();
    }
}
