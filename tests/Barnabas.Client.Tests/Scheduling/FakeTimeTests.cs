using Barnabas.Base.Loops;
using Barnabas.Broker;
using Barnabas.Broker.Platform;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;
using Microsoft.Extensions.Time.Testing;
using static Barnabas.Client.Tests.Support.ScheduleBroker;

namespace Barnabas.Client.Tests.Scheduling;

/// <summary>Tests that one step of a fake clock releases a delayed record, with no further step.</summary>
public sealed class FakeTimeTests
{
    private const int ThirtyMinutes = 30,
        ThreeHundredDays = 300 * 24 * 60;

    [Theory, InlineData(ThirtyMinutes), InlineData(ThreeHundredDays)]
    public async Task One_step_releases_on_a_broker(int minutes)
    {
        var time = new FakeTimeProvider();
        await using var broker = await EmbeddedBroker.StartAsync(
            new()
            {
                TimeProvider = time,
                Config = new Dictionary<string, string> { ["group.initial.rebalance.delay.ms"] = "0" },
            }
        );
        await AssertReleasedAsync(broker.BootstrapServers, time, TimeSpan.FromMinutes(minutes), "billing");
    }

    [Theory, InlineData(ThirtyMinutes), InlineData(ThreeHundredDays), Trait("Category", "Slow")]
    public async Task One_step_releases_on_a_cluster(int minutes)
    {
        var time = new FakeTimeProvider();
        await using var cluster = await EmbeddedCluster.StartAsync(3, new() { TimeProvider = time, UseRealTimeTimeouts = true });
        await AssertReleasedAsync(cluster.BootstrapServers, time, TimeSpan.FromMinutes(minutes), group: null);
    }

    [Fact]
    public async Task Timer_that_is_set_during_the_step_fires()
    {
        var time = new InterruptingTime();
        var clock = new SystemClock(time);
        using var thread = new PortableIoLoop("test");
        using var host = new LoopHost(thread, clock);
        var loop = new Loop("test", host, clock);
        var fired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        time.StepAt(Moment.BeforeTimerChange, skipped: 0);
        loop.PostOrRun(new ActionTask(() => new LoopTimer(loop, fired.SetResult).Set(1000)));

        // The callback matters, because an idle thread does not look at the clock without it.
        var callbacks = time.Callbacks;
        thread.Start();
        Assert.Equal(1, callbacks);
        await fired.Task.WaitAsync(Polling.Limit);
    }

    [Theory, InlineData(Moment.AfterWallReading), InlineData(Moment.AfterMonotonicReading), Trait("Category", "Slow")]
    public async Task Step_between_the_readings_of_the_two_clocks_is_not_taken_for_a_jump(Moment moment)
    {
        for (var skipped = 0; skipped < 8; skipped++)
        {
            var time = new InterruptingTime();
            await using var broker = await EmbeddedBroker.StartAsync(new() { TimeProvider = time });
            await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
            await admin.Schedules.CreateAsync(new ScheduleTopic(Schedule, Target));
            await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = broker.BootstrapServers });
            await producer.SendAsync(new(Schedule, "k", "first") { Delay = TimeSpan.Zero });
            Polling.Until(() => TopicReader.ReadAll(broker.Port, Target).Count == 1);

            var due = time.GetUtcNow() + InterruptingTime.Step;
            time.StepAt(moment, skipped);
            await producer.SendAsync(new(Schedule, "k", "second") { DeliverAt = due });
            time.StepIfPending();
            Polling.Until(() => TopicReader.ReadAll(broker.Port, Target).Count == 2);
        }
    }

    public enum Moment
    {
        AfterWallReading,
        AfterMonotonicReading,
        BeforeTimerChange,
    }

    private static async Task AssertReleasedAsync(string servers, FakeTimeProvider time, TimeSpan delay, string? group)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers });
        await admin.Schedules.CreateAsync(new ScheduleTopic(Schedule, Target));
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = servers });
        await using var consumer = new Consumer<string, string>(
            new ConsumerOptions
            {
                BootstrapServers = servers,
                GroupId = group,
                OffsetReset = OffsetReset.Earliest,
                OnWarning = _ => { },
            }
        );
        if (group is null)
        {
            consumer.Assign(new TopicPartition(Target, 0));
        }
        else
        {
            consumer.Subscribe(Target);
        }

        using var timeout = new CancellationTokenSource(Polling.Limit);
        await using var records = consumer.ReadAsync(timeout.Token).GetAsyncEnumerator();

        // The consumer is reading before the step, which expires its session and its connections.
        await producer.SendAsync(new(Schedule, "42", "open") { Delay = TimeSpan.Zero });
        Assert.True(await records.MoveNextAsync());
        var next = records.MoveNextAsync();
        await producer.SendAsync(new(Schedule, "42", "close") { Delay = delay });
        time.Advance(delay);
        Assert.True(await next);
        while (records.Current.Offset == 0)
        {
            Assert.True(await records.MoveNextAsync());
        }

        Assert.Equal((1, "close", time.GetUtcNow()), (records.Current.Offset, records.Current.Value, records.Current.Timestamp));
    }

    /// <summary>A fake clock that takes one step in the middle of the broker's use of it. Thread-safe.</summary>
    private sealed class InterruptingTime : TimeProvider
    {
        public static readonly TimeSpan Step = TimeSpan.FromMinutes(30);

        private readonly FakeTimeProvider _time = new();
        private volatile Moment _moment;
        private int _countdown = -1,
            _callbacks;

        public int Callbacks => Volatile.Read(ref _callbacks);

        public override long TimestampFrequency => _time.TimestampFrequency;

        public void StepAt(Moment moment, int skipped)
        {
            _moment = moment;
            Volatile.Write(ref _countdown, skipped + 1);
        }

        public void StepIfPending()
        {
            if (Interlocked.Exchange(ref _countdown, -1) > 0)
            {
                _time.Advance(Step);
            }
        }

        public override DateTimeOffset GetUtcNow() => Pass(Moment.AfterWallReading, _time.GetUtcNow());

        public override long GetTimestamp() => Pass(Moment.AfterMonotonicReading, _time.GetTimestamp());

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new InterruptingTimer(this, _time.CreateTimer(callback + CountCallback, state, dueTime, period));

        private void CountCallback(object? state) => Interlocked.Increment(ref _callbacks);

        private T Pass<T>(Moment moment, T value)
        {
            if (moment == _moment && Interlocked.Decrement(ref _countdown) == 0)
            {
                _time.Advance(Step);
            }

            return value;
        }

        private sealed class InterruptingTimer(InterruptingTime time, ITimer timer) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(time.Pass(Moment.BeforeTimerChange, dueTime), period);

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }
}
