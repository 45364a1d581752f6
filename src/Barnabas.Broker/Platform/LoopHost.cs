using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform;

/// <summary>
/// Hosts one broker's loops on one thread, or on the background pool with that thread running their timers. Timers follow the broker's
/// clock: the thread waits for the system clock directly, and a custom clock calls back through its own timer. Thread-safe.
/// </summary>
public sealed class LoopHost : ILoopHost, IDisposable
{
    // The minimum wait of the custom clock's timer. A shorter wait would be rounded down to zero.
    private const long MinCustomTimerWaitUs = 1000;

    // Bounds the corrections of that timer for a clock that advances with every reading.
    private const int MaxCustomTimerAttempts = 3;
    private readonly SystemClock _clock;
    private readonly BackgroundPool? _pool;
    private readonly ITimer? _customTimer;
    private readonly TickDueTask _tickDue;
    private Loop[] _loops = [];
    private long _earliestUs = long.MaxValue;

    /// <summary>Creates a host whose turns run on <paramref name="thread"/>, or on <paramref name="pool"/> if one is given.</summary>
    public LoopHost(IoLoop thread, SystemClock clock, BackgroundPool? pool = null)
    {
        Thread = thread;
        _clock = clock;
        _pool = pool;
        _tickDue = new TickDueTask(this);
        if (!clock.IsSystem)
        {
            _customTimer = clock.Provider.CreateTimer(_ => _tickDue.PostOnce(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        thread.Add(this);
    }

    /// <summary>The thread that ticks the loops, and runs them if there is no pool.</summary>
    public IoLoop Thread { get; }

    /// <summary>The system clock time at which the thread must wake up for these loops.</summary>
    internal long SystemDueUs => _clock.IsSystem ? Volatile.Read(ref _earliestUs) : long.MaxValue;

    /// <inheritdoc/>
    public void Schedule(Loop loop)
    {
        if (_pool is null)
        {
            Thread.Post(loop.TurnTask);
        }
        else
        {
            _pool.Post(loop.TurnTask);
        }
    }

    /// <inheritdoc/>
    public void DueChanged(Loop loop)
    {
        Register(loop);
        LowerEarliestDue(loop.NextDueUs);
    }

    /// <inheritdoc/>
    public void PollSoon() => Thread.PollSoon();

    /// <summary>Ticks the loops that are due. Thread-safe, because another I/O thread may run the custom clock's task.</summary>
    internal void TickDue()
    {
        if (Volatile.Read(ref _earliestUs) == long.MaxValue)
        {
            return;
        }

        var nowUs = _clock.MonotonicUs;
        if (nowUs < Volatile.Read(ref _earliestUs))
        {
            return;
        }

        // A ticked loop reports its next due time after its turn. The due times of the other loops are collected here.
        Interlocked.Exchange(ref _earliestUs, long.MaxValue);
        var earliestUs = long.MaxValue;
        foreach (var loop in Volatile.Read(ref _loops))
        {
            var dueUs = loop.NextDueUs;
            if (dueUs <= nowUs)
            {
                loop.Tick();
            }
            else
            {
                earliestUs = Math.Min(earliestUs, dueUs);
            }
        }

        LowerEarliestDue(earliestUs);
    }

    /// <summary>Stops ticking the loops.</summary>
    public void Dispose()
    {
        Thread.Remove(this);
        _customTimer?.Dispose();
        Volatile.Write(ref _loops, []);
    }

    private void Register(Loop loop)
    {
        if (loop.HostData is not null)
        {
            return;
        }

        lock (_tickDue)
        {
            if (loop.HostData is null)
            {
                Volatile.Write(ref _loops, [.. _loops, loop]);
                loop.HostData = this;
            }
        }
    }

    private void LowerEarliestDue(long dueUs)
    {
        var before = Volatile.Read(ref _earliestUs);
        while (dueUs < before)
        {
            var current = Interlocked.CompareExchange(ref _earliestUs, dueUs, before);
            if (current == before)
            {
                ScheduleWakeUp(dueUs);
                return;
            }

            before = current;
        }
    }

    private void ScheduleWakeUp(long dueUs)
    {
        if (_customTimer is null)
        {
            Thread.OnDueChanged(dueUs);
            return;
        }

        SetCustomTimer(_customTimer, minWaitUs: 0);
    }

    /// <summary>
    /// Handles a callback of the custom clock's timer. .NET timers round down to whole milliseconds, so the callback can be early; the
    /// timer is then set again for the remainder. It runs as a task of the host's thread.
    /// </summary>
    private void OnCustomTimer()
    {
        TickDue();
        if (Volatile.Read(ref _earliestUs) != long.MaxValue)
        {
            SetCustomTimer(_customTimer!, MinCustomTimerWaitUs);
        }
    }

    private void SetCustomTimer(ITimer timer, long minWaitUs)
    {
        // Concurrent callers can arrive in any order, so each sets the timer to the currently earliest due time.
        lock (timer)
        {
            // The wait is relative. If a test advances the clock between the reading and the change, the timer would miss that step.
            var nowUs = _clock.MonotonicUs;
            for (var attempt = 0; attempt < MaxCustomTimerAttempts; attempt++)
            {
                var remainingUs = Volatile.Read(ref _earliestUs) - nowUs;
                var waitUs = remainingUs <= 0 ? 0 : Math.Clamp(remainingUs, minWaitUs, (long)int.MaxValue * 1000);
                timer.Change(TimeSpan.FromMicroseconds(waitUs), Timeout.InfiniteTimeSpan);
                var beforeUs = nowUs;
                nowUs = _clock.MonotonicUs;
                if (nowUs - beforeUs < MinCustomTimerWaitUs)
                {
                    return;
                }
            }
        }
    }

    /// <summary>Moves a callback of the custom clock's timer to the host's thread.</summary>
    private sealed class TickDueTask(LoopHost host) : LoopTask
    {
        private int _queued;

        public void PostOnce()
        {
            if (Interlocked.Exchange(ref _queued, 1) == 0)
            {
                host.Thread.Post(this);
            }
        }

        public override void Run()
        {
            Volatile.Write(ref _queued, 0);
            host.OnCustomTimer();
        }
    }
}
