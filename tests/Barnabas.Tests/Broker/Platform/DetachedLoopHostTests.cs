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
        using (var host = new DetachedLoopHost(Timeout.InfiniteTimeSpan))
        {
            threads = StartTurns(host, 20, release.Task);
        }

        Assert.Equal(20, threads.Distinct().Count());
        release.SetResult();
        Polling.Until(() => !threads.Any(thread => thread.IsAlive));
    }

    [Fact]
    public void Idle_threads_end_except_for_a_spare_one()
    {
        using var host = new DetachedLoopHost(TimeSpan.FromMilliseconds(1));
        for (var round = 0; round < 10; round++)
        {
            var release = new TaskCompletionSource();
            var threads = StartTurns(host, 5, release.Task);
            Assert.Equal(5, threads.Distinct().Count());
            release.SetResult();
            Polling.Until(() => threads.Count(thread => thread.IsAlive) <= 1);
        }
    }

    [Fact]
    public void Threads_are_reused()
    {
        using var host = new DetachedLoopHost(Timeout.InfiniteTimeSpan);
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
