namespace Barnabas.Broker.Platform;

/// <summary>Runs work that waits for the disk, such as opening logs, on several threads. Stateless.</summary>
internal static class BlockingWork
{
    private const int MinItemsForThreads = 256,
        MinThreads = 8;

    /// <summary>Runs <paramref name="work"/>, which must not throw, for each index below <paramref name="count"/>. Blocks.</summary>
    public static void ForEach(int count, Action<int> work)
    {
        if (count < MinItemsForThreads)
        {
            Parallel.For(0, count, work);
            return;
        }

        // Many small uncached files are limited by the disk's latency, not by the cores. Dedicated threads also leave the runtime's pool to
        // health checks and sockets.
        var next = -1;
        var threads = Enumerable
            .Range(0, Math.Max(MinThreads, ProcessSizes.Threads))
            .Select(_ => new Thread(() =>
            {
                while (Interlocked.Increment(ref next) is var index && index < count)
                {
                    work(index);
                }
            })
            {
                IsBackground = true,
                Name = "logs",
            })
            .ToList();
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());
    }
}
