namespace Barnabas.Broker.Platform;

/// <summary>
/// A test's clock, whose monotonic time also advances in real time. Timestamps and due times stay under the test's control, while
/// elections, heartbeats and retries proceed without further steps. Thread-safe.
/// </summary>
internal sealed class RealTimeTimeouts(TimeProvider test) : TimeProvider
{
    private readonly long _testStart = test.GetTimestamp(),
        _systemStart = System.GetTimestamp();

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>Returns the clock of an embedded node.</summary>
    public static SystemClock CreateClock(TimeProvider provider, bool useRealTimeTimeouts) =>
        ReferenceEquals(provider, System)
            ? SystemClock.Instance
            : new SystemClock(useRealTimeTimeouts ? new RealTimeTimeouts(provider) : provider);

    public override DateTimeOffset GetUtcNow() => test.GetUtcNow();

    // The origin is a day back, as it is on a running machine, where a time of zero is long ago.
    public override long GetTimestamp() =>
        TimeSpan.TicksPerDay + test.GetElapsedTime(_testStart).Ticks + System.GetElapsedTime(_systemStart).Ticks;

    /// <summary>The timer fires on each of the two clocks. A <see cref="LoopHost"/> ignores the surplus callback.</summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        new TimerPair(test.CreateTimer(callback, state, dueTime, period), System.CreateTimer(callback, state, dueTime, period));

    private sealed class TimerPair(ITimer first, ITimer second) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => first.Change(dueTime, period) & second.Change(dueTime, period);

        public void Dispose()
        {
            first.Dispose();
            second.Dispose();
        }

        public async ValueTask DisposeAsync()
        {
            await first.DisposeAsync().ConfigureAwait(false);
            await second.DisposeAsync().ConfigureAwait(false);
        }
    }
}
