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

    public void Dispose() => Array.ForEach(_threads, thread => thread.Dispose());

    private bool RunsOnPoster(int from, int to)
    {
        var result = new TaskCompletionSource<bool>();
        _threads[from].Post(new ActionTask(() => _threads[to].Post(new ActionTask(() => result.SetResult(_threads[from].IsCurrent)))));
        Assert.True(result.Task.Wait(Polling.Limit));
        return result.Task.Result;
    }
}
