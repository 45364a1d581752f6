using System.Diagnostics;
using Barnabas.Broker.Platform;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

public sealed class CoreWaitTests
{
    [PeerFact(Need.SchedulerStatistics)]
    public void Oversubscribed_threads_accumulate_wait_time()
    {
        var waitedUs = 0L;
        var threads = Enumerable.Range(0, Environment.ProcessorCount + 1).Select(_ => new Thread(() =>
        {
            CoreWait.TakeUs();
            while (Volatile.Read(ref waitedUs) < 10_000)
            {
                Thread.SpinWait(10_000);
                Interlocked.Add(ref waitedUs, CoreWait.TakeUs());
            }
        })).ToArray();
        Array.ForEach(threads, thread => thread.Start());
        Assert.True(Array.TrueForAll(threads, thread => thread.Join(Patiently.Limit)));
    }

    [PeerFact(Need.SchedulerStatistics)]
    public void Sleeping_does_not_count_as_waiting_for_a_core()
    {
        CoreWait.TakeUs();
        var watch = Stopwatch.StartNew();
        var waitedUs = 0L;
        for (var i = 0; i < 20; i++)
        {
            Thread.Sleep(10);
            waitedUs += CoreWait.TakeUs();
        }

        // Any wait for a core is part of the time by which the sleeps overran.
        Assert.InRange(waitedUs, 0, watch.Elapsed.TotalMicroseconds - 200_000);
    }
}
