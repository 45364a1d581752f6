namespace Barnabas.Tests.Broker.Network;

/// <summary>A time provider whose wall clock can jump independently of its monotonic clock and timers. Thread-safe.</summary>
internal sealed class JumpingTime : TimeProvider
{
    private readonly ManualTime _time = new();
    private long _aheadTicks;

    public override long TimestampFrequency => _time.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => _time.GetUtcNow().AddTicks(Volatile.Read(ref _aheadTicks)).AddDays(10_000);

    public override long GetTimestamp() => _time.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _time.CreateTimer(callback, state, dueTime, period);

    /// <summary>Moves only the wall clock, forward or backward.</summary>
    public void Jump(TimeSpan by) => Interlocked.Add(ref _aheadTicks, by.Ticks);

    /// <summary>Advances both clocks.</summary>
    public void Advance(TimeSpan by) => _time.Advance(by);
}
