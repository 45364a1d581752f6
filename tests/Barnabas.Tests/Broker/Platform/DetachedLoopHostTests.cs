using System.Collections.Concurrent;
using Barnabas.Base.Loops;
using Barnabas.Broker.Platform;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

public sealed class DetachedLoopHostTests
{
    [Fact]
    public void Hanging_turns_delay_neither_other_turns_nor_the_disposal()
    {
        var release = new TaskCompletionSource();
        Thread[] threads;
        using (var host = new DetachedLoopHost())
        {
            threads = StartTurns(host, 20, release.Task);
        }

        Assert.Equal(20, threads.Distinct().Count());
        release.SetResult();
        Polling.Until(() => !threads.Any(thread => thread.IsAlive));
    }

    [Fact]
    public void Surplus_threads_end()
    {
        using var host = new DetachedLoopHost();
        for (var round = 0; round < 10; round++)
        {
            var release = new TaskCompletionSource();
            var threads = StartTurns(host, 20, release.Task);
            Assert.Equal(20, threads.Distinct().Count());
            release.SetResult();
            Polling.Until(() => threads.Count(thread => thread.IsAlive) <= DetachedLoopHost.MaxIdleThreads);
        }
    }

    [Fact]
    public void Threads_are_reused()
    {
        using var host = new DetachedLoopHost();
        Assert.InRange(Enumerable.Range(0, 50).SelectMany(_ => StartTurns(host, 1, Task.CompletedTask)).Distinct().Count(), 1, 49);
    }

    private static Thread[] StartTurns(DetachedLoopHost host, int count, Task release)
    {
        ConcurrentQueue<Thread> threads = [];
        for (var i = 0; i < count; i++)
        {
            new Loop("test", host, SystemClock.Instance).Post(
                new ActionTask(() =>
                {
                    threads.Enqueue(Thread.CurrentThread);
                    release.Wait();
                })
            );
        }

        Polling.Until(() => threads.Count == count);
        return [.. threads];
    }
}
