namespace Barnabas.Broker.Platform;

/// <summary>
/// Sizes what all nodes of the process share. The runtime derives its heap limit and its processor count from the cgroup. Stateless.
/// </summary>
internal static class ProcessSizes
{
    /// <summary>With less memory than this, the process gives up some speed.</summary>
    public const long AmpleBytes = 1L << 30;

    // Each thread has its own read and decompression buffers, and a pod without a CPU limit sees every core of its host.
    private const long BytesPerThread = 32 << 20;

    /// <summary>The memory of the host, or three quarters of a container's limit.</summary>
    public static long MemoryBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The number of threads for work that scales with the cores.</summary>
    public static int Threads { get; } =
        Environment.GetEnvironmentVariable("DOTNET_PROCESSOR_COUNT") is { Length: > 0 }
            ? Environment.ProcessorCount
            : GetThreads(Environment.ProcessorCount, MemoryBytes);

    /// <summary>Returns one thread per processor, as far as the memory allows.</summary>
    public static int GetThreads(int processors, long memoryBytes) => (int)Math.Clamp(memoryBytes / BytesPerThread, 1, processors);
}
