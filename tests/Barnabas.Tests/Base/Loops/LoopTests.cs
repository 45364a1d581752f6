using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform;
using Barnabas.Shared;

namespace Barnabas.Tests.Base.Loops;

/// <summary>
/// Checks that a loop runs one task at a time, loses none, and preserves each poster's order, on test hosts and on real threads.
/// </summary>
public sealed class LoopTests
{
    [Fact]
    public void Loop_that_serves_requests_continues_after_an_exception()
    {
        var (failures, hasRun) = (new ContainedFailures(), false);
        var loop = new Loop("loop", new QueueHost(), new ManualLoopClock()) { Failures = failures };
        loop.Queue(new ActionTask(() => throw new InvalidOperationException("bug")));
        loop.Queue(new ActionTask(() => hasRun = true));
        loop.RunQueued();
        Assert.True(hasRun);
        Assert.Equal([new(FailureKind.Request, "loop", "InvalidOperationException: bug", 1, 0)], failures.List());
    }

    [Fact]
    public void Exception_of_an_inline_turn_is_not_contained_by_the_calling_loop()
    {
        var caller = new Loop("caller", new QueueHost(), new ManualLoopClock()) { Failures = new ContainedFailures() };
        var shard = new Loop("shard", new QueueHost(), new ManualLoopClock());
        var call = new ActionTask(() => shard.PostOrRun(new ActionTask(() => throw new InvalidOperationException("bug"))));
        Assert.Equal("the loop shard has failed: bug", Assert.Throws<FatalException>(() => caller.PostOrRun(call)).Message);
    }

    [Fact]
    public void Failures_of_many_subjects_are_counted_but_remembered_and_logged_within_limits()
    {
        var logged = 0;
        var failures = new ContainedFailures(new ManualLoopClock(), (_, _) => logged++);
        for (var i = 0; i < 1000; i++)
        {
            failures.Report(FailureKind.Read, $"t-{i % 200}", new IOException("short"));
        }

        Assert.Equal(1000, failures.GetCount(FailureKind.Read));
        Assert.Equal((ContainedFailures.MaxSubjects, ContainedFailures.MaxSubjects), (failures.List().Count, logged));
    }

    [Fact]
    public void Idle_loop_runs_a_task_inline_and_a_busy_loop_queues_it()
    {
        var host = new QueueHost();
        var loop = new Loop("loop", host, new ManualLoopClock());
        var log = new List<string>();
        loop.TurnEnd = () => log.Add("end");
        loop.PostOrRun(
            new ActionTask(() =>
            {
                Assert.True(loop.IsOwned);
                log.Add("first");
                loop.PostOrRun(new ActionTask(() => log.Add("nested")));
                loop.Post(new ActionTask(() => log.Add("posted")));
                log.Add("first done");
            })
        );
        Assert.Equal(["first", "first done", "nested", "posted", "end"], log);
        Assert.False(loop.IsOwned);
        Assert.Empty(host.Scheduled);
        loop.Post(new ActionTask(() => log.Add("later")));
        Assert.Equal(5, log.Count);
        loop.PostOrRun(new ActionTask(() => log.Add("behind it")));
        Assert.Single(host.Scheduled);
        host.RunAll();
        Assert.Equal(["later", "behind it", "end"], log[5..]);
    }

    [Fact]
    public void Task_never_sees_a_time_from_before_it_was_posted()
    {
        var clock = new ManualLoopClock();
        var loop = new Loop("loop", new QueueHost(), clock);
        var seenUs = 0L;
        loop.PostOrRun(
            new ActionTask(() =>
            {
                clock.MonotonicUs = 5_000_000;
                loop.Post(new ActionTask(() => seenUs = loop.NowUs));
            })
        );
        Assert.Equal(5_000_000, seenUs);
    }

    [Fact]
    public void Turn_is_bounded_and_remaining_tasks_are_rescheduled()
    {
        var host = new QueueHost();
        var loop = new Loop("loop", host, new ManualLoopClock(), maxTasksPerTurn: 10);
        var run = 0;
        for (var i = 0; i < 25; i++)
        {
            loop.Post(new ActionTask(() => run++));
        }

        foreach (var expected in new[] { 10, 20, 25 })
        {
            Assert.Single(host.Scheduled);
            host.RunOne();
            Assert.Equal(expected, run);
        }

        Assert.Empty(host.Scheduled);
    }

    [Fact]
    public void Host_is_notified_of_due_times_and_Tick_fires_due_timers()
    {
        var host = new QueueHost();
        var clock = new ManualLoopClock();
        var loop = new Loop("loop", host, clock);
        var fired = 0;
        var timer = new ActionTimer(() => fired++);
        loop.PostOrRun(new ActionTask(() => loop.Timers.Set(timer, 5_000)));
        Assert.Equal((1, 5_000), (host.DueChanges, loop.NextDueUs));
        clock.MonotonicUs = 5_000;
        loop.Tick();
        Assert.Equal(long.MaxValue, loop.NextDueUs);
        host.RunAll();
        Assert.Equal(1, fired);

        // The host is notified again, although the new due time is later than the previous one.
        loop.PostOrRun(new ActionTask(() => loop.Timers.Set(timer, 9_000)));
        Assert.Equal((2, 9_000), (host.DueChanges, loop.NextDueUs));
        loop.Tick();
        host.RunAll();
        Assert.Equal((1, 3, 9_000), (fired, host.DueChanges, loop.NextDueUs));
    }

    [Fact]
    public void Timer_with_an_overflowing_delay_never_fires()
    {
        var clock = new ManualLoopClock { MonotonicUs = 1_000 };
        var loop = new Loop("loop", new QueueHost(), clock);
        var fired = 0;
        var timer = new LoopTimer(loop, () => fired++);
        foreach (var delayMs in new[] { long.MaxValue, long.MaxValue / 1000 })
        {
            loop.PostOrRun(new ActionTask(() => timer.Set(delayMs)));
            clock.MonotonicUs = 1L << 60;
            loop.PostOrRun(new ActionTask(() => { }));
            Assert.Equal((0, true), (fired, timer.IsSet));
            clock.MonotonicUs = 1_000;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Tasks_are_neither_lost_nor_run_concurrently(bool runInline)
    {
        using var group = IoLoopGroup.Acquire(TransportKind.Sockets, SystemClock.Instance, 2);
        const int Posters = 4;
        const int TasksPerPoster = 20_000;
        var loops = Enumerable.Range(0, 3).Select(i => new Loop($"loop-{i}", group.Io[i % group.Io.Count], SystemClock.Instance)).ToArray();
        var states = loops.Select(loop => new LoopState(loop, Posters)).ToArray();
        using var done = new CountdownEvent(Posters * TasksPerPoster);
        var threads = Enumerable
            .Range(0, Posters)
            .Select(poster => new Thread(() =>
            {
                var random = new Randomness((ulong)poster);
                var next = new int[loops.Length];
                for (var i = 0; i < TasksPerPoster; i++)
                {
                    var target = random.Next(loops.Length);
                    var number = next[target]++;
                    var task = new ActionTask(() =>
                    {
                        states[target].Enter(poster, number);
                        done.Signal();
                    });
                    if (runInline)
                    {
                        loops[target].PostOrRun(task);
                    }
                    else
                    {
                        loops[target].Post(task);
                    }
                }
            }))
            .ToList();
        threads.ForEach(thread => thread.Start());
        Assert.All(threads, thread => Assert.True(thread.Join(Polling.Limit)));
        Assert.True(done.Wait(Polling.Limit));
        Assert.All(states, state => Assert.Equal(0, state.Violations));
    }

    [Fact]
    public void Loops_that_post_to_each_other_lose_no_wakeup()
    {
        using var group = IoLoopGroup.Acquire(TransportKind.Sockets, SystemClock.Instance, 2);
        const int Hops = 20_000;
        using var done = new CountdownEvent(4);
        var left = new Loop("left", group.Io[0], SystemClock.Instance);
        var right = new Loop("right", group.Control, SystemClock.Instance);
        for (var ball = 0; ball < 4; ball++)
        {
            new PingPongTask(left, right, Hops, done).Start();
        }

        Assert.True(done.Wait(Polling.Limit));
    }

    [Fact]
    public void Timers_fire_on_real_threads_while_others_are_set_and_cancelled()
    {
        using var group = IoLoopGroup.Acquire(TransportKind.Sockets, SystemClock.Instance, 2);
        foreach (var host in new ILoopHost[] { group.Io[0], group.Io[^1], group.Control, group.BackgroundLoops })
        {
            var loop = new Loop("timers", host, SystemClock.Instance);
            using var done = new CountdownEvent(200);
            for (var i = 0; i < 200; i++)
            {
                var delayUs = 1_000 + (i * 97 % 20_000);
                var timer = new ActionTimer(() => done.Signal());
                var cancelled = new ActionTimer(() => throw new InvalidOperationException("was cancelled"));
                loop.Post(
                    new ActionTask(() =>
                    {
                        loop.Timers.Set(timer, loop.NowUs + delayUs);
                        loop.Timers.Set(cancelled, loop.NowUs + 500);
                        loop.Timers.Cancel(cancelled);
                    })
                );
            }

            Assert.True(done.Wait(Polling.Limit));
        }
    }

    [Fact]
    public void Background_pool_rejects_tasks_beyond_its_limit_and_drains_on_dispose()
    {
        var run = 0;
        using (var pool = new BackgroundPool(2))
        using (var gate = new ManualResetEventSlim())
        using (var started = new CountdownEvent(2))
        {
            for (var i = 0; i < 2; i++)
            {
                pool.Post(
                    new ActionTask(() =>
                    {
                        started.Signal();
                        gate.Wait(Polling.Limit);
                    })
                );
            }

            Assert.True(started.Wait(Polling.Limit));
            for (var i = 0; i < BackgroundPool.MaxQueuedTasks; i++)
            {
                Assert.True(pool.TryPost(new ActionTask(() => Interlocked.Increment(ref run))));
            }

            Assert.False(pool.TryPost(new ActionTask(() => Interlocked.Increment(ref run))));
            gate.Set();
            pool.Dispose();
        }

        Assert.Equal(BackgroundPool.MaxQueuedTasks, run);
    }

    private sealed class LoopState(Loop loop, int posters)
    {
        private readonly int[] _next = new int[posters];
        private int _inside;

        public int Violations { get; private set; }

        public void Enter(int poster, int number)
        {
            Violations += Interlocked.Exchange(ref _inside, 1) == 0 && loop.IsOwned && _next[poster] == number ? 0 : 1;
            _next[poster] = number + 1;
            Volatile.Write(ref _inside, 0);
        }
    }

    private sealed class PingPongTask(Loop left, Loop right, int hops, CountdownEvent done) : LoopTask
    {
        private int _hop;

        public void Start() => left.Post(this);

        public override void Run()
        {
            if (++_hop == hops)
            {
                done.Signal();
            }
            else
            {
                (_hop % 2 == 0 ? left : right).Post(this);
            }
        }
    }

    private sealed class QueueHost : ILoopHost
    {
        public Queue<Loop> Scheduled { get; } = new();

        public int DueChanges { get; private set; }

        public void Schedule(Loop loop) => Scheduled.Enqueue(loop);

        public void DueChanged(Loop loop) => DueChanges++;

        public void RunOne() => Scheduled.Dequeue().RunTurn();

        public void RunAll()
        {
            while (Scheduled.Count > 0)
            {
                RunOne();
            }
        }
    }

    private sealed class ManualLoopClock : IClock
    {
        public long WallMs => 0;

        public long MonotonicUs { get; set; }
    }
}
