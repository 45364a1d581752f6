using Barnabas.Base.Loops;
using Barnabas.Broker.Platform;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>Tests I/O threads that run the tasks of their sleeping peers.</summary>
public sealed class SharedTaskTests : IDisposable
{
    private readonly IoLoop[] _threads = [.. Enumerable.Range(0, 4).Select(i => new PortableIoLoop($"io-{i}") { SharesTasks = i < 3 })];

    public SharedTaskTests() => Array.ForEach(_threads, thread => thread.Start());

    [Fact]
    public void Idle_thread_runs_what_it_posts_only_to_a_thread_that_shares()
    {
        Polling.Until(() => RunsOnPoster(0, 1));
        Assert.False(RunsOnPoster(0, 3));
        Assert.False(RunsOnPoster(3, 0));
    }

    [Fact]
    public async Task Tasks_of_one_thread_never_overlap_and_none_is_left_behind()
    {
        var running = new int[3];
        var overlaps = 0;
        for (var round = 0; round < 200; round++)
        {
            await Task.Delay(1, TestContext.Current.CancellationToken);
            var chains = Enumerable
                .Range(0, 1 + (round % 3))
                .Select(start =>
                {
                    var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    Hop(start, new Random(round + start), hops: 12, done);
                    return done.Task;
                });
            await Task.WhenAll(chains).WaitAsync(Polling.Limit, TestContext.Current.CancellationToken);
        }

        Assert.Equal(0, overlaps);

        void Hop(int thread, Random random, int hops, TaskCompletionSource done) =>
            _threads[thread]
                .Post(
                    new ActionTask(() =>
                    {
                        Interlocked.Add(ref overlaps, Interlocked.Increment(ref running[thread]) - 1);
                        Thread.SpinWait(200);
                        Interlocked.Decrement(ref running[thread]);
                        if (hops == 0)
                        {
                            done.SetResult();
                        }
                        else
                        {
                            Hop(random.Next(3), random, hops - 1, done);
                        }
                    })
                );
    }

    [Fact]
    public void Woken_thread_waits_while_another_thread_runs_its_task()
    {
        using var owner = new ObservedIoLoop { SharesTasks = true };
        owner.Start();
        var release = new TaskCompletionSource();
        var second = new TaskCompletionSource();
        try
        {
            Polling.Until(BlocksPoster);
            owner.Post(new ActionTask(second.SetResult));
            Polling.Until(() => owner.IsBlocked || second.Task.IsCompleted);
            Assert.False(second.Task.IsCompleted);
        }
        finally
        {
            release.SetResult();
        }

        Polling.Until(() => second.Task.IsCompleted);

        bool BlocksPoster()
        {
            var isOnPoster = new TaskCompletionSource<bool>();
            var first = new ActionTask(() =>
            {
                isOnPoster.SetResult(!owner.IsCurrent);
                if (!owner.IsCurrent)
                {
                    release.Task.Wait();
                }
            });
            _threads[0].Post(new ActionTask(() => owner.Post(first)));
            Assert.True(isOnPoster.Task.Wait(Polling.Limit));
            return isOnPoster.Task.Result;
        }
    }

    public void Dispose() => Array.ForEach(_threads, thread => thread.Dispose());

    private bool RunsOnPoster(int from, int to)
    {
        var result = new TaskCompletionSource<bool>();
        _threads[from].Post(new ActionTask(() => _threads[to].Post(new ActionTask(() => result.SetResult(_threads[from].IsCurrent)))));
        Assert.True(result.Task.Wait(Polling.Limit));
        return result.Task.Result;
    }

    /// <summary>A thread without sockets that reveals when it waits for something other than events. Thread-safe.</summary>
    private sealed class ObservedIoLoop() : IoLoop("observed")
    {
        private readonly SemaphoreSlim _signals = new(0);
        private volatile Thread? _awakeThread;

        public bool IsBlocked => _awakeThread?.ThreadState.HasFlag(ThreadState.WaitSleepJoin) == true;

        protected override void Wait(int timeoutMs)
        {
            _awakeThread = null;
            _signals.Wait(timeoutMs);
            _awakeThread = Thread.CurrentThread;
        }

        protected override void RunReady(IoLoop waiter) { }

        protected override void Signal() => _signals.Release();

        protected override void Close() => _signals.Dispose();
    }
}
