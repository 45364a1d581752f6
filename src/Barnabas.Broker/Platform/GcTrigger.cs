using System.Runtime;
using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Platform;

/// <summary>
/// Forces a collection whenever an allocation budget is used up, or many old objects have changed. By default the runtime's budget is the
/// size of the last-level cache, which on a shared server keeps hundreds of megabytes resident. It is process-wide, so only the standalone
/// program enables it, never an embedded broker. Thread-safe.
/// </summary>
public static class GcTrigger
{
    /// <summary>The bytes to allocate between collections.</summary>
    public const long BudgetBytes = 8 << 20;

    /// <summary>The limit of <see cref="ChangedObjects"/> between collections of generation 1. Each adds about 2 µs to the pause.</summary>
    internal const int MaxChangedObjects = 10_000;

    /// <summary>The size from which generation 1 is collected too. The runtime would wait for 20 MB, which takes long.</summary>
    internal const long MaxGeneration1Bytes = 4 << 20;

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
    /// Collects if that is due. Call it at the end of a thread iteration, when the thread holds no temporary objects.
    /// </summary>
    internal static void CollectIfDue()
    {
        var next = Volatile.Read(ref _nextBytes);
        if (next == long.MaxValue)
        {
            return;
        }

        var (allocated, hasManyChanges) = (GC.GetTotalAllocatedBytes(), ChangedObjects.Count >= MaxChangedObjects);
        if ((allocated < next && !hasManyChanges) || Interlocked.CompareExchange(ref _nextBytes, allocated + BudgetBytes, next) != next)
        {
            return;
        }

        // Every collection scans a changed object again while it refers to generation 1, so that generation must not accumulate.
        if (hasManyChanges)
        {
            ChangedObjects.Reset();
        }

        var generation = hasManyChanges || GC.GetGCMemoryInfo().GenerationInfo[1].SizeAfterBytes >= MaxGeneration1Bytes ? 1 : 0;

        // The runtime may decide on a full collection instead, which a blocking call would keep out of the background.
        GC.Collect(generation, GCCollectionMode.Forced, blocking: GCSettings.LatencyMode == GCLatencyMode.Batch);
        var heapBytes = GC.GetTotalMemory(forceFullCollection: false);
        GCSettings.LatencyMode = heapBytes >= MinBackgroundHeapBytes ? GCLatencyMode.Interactive : GCLatencyMode.Batch;
        GcPauses.Sample();
        MemoryMonitor.Update();
    }
}
