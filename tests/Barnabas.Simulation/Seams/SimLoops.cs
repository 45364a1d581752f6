using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>The threads of a process that a fault can affect separately.</summary>
[Flags]
internal enum ThreadKind
{
    None = 0,
    Io = 1,
    Control = 2,
    Disk = 4,
    Other = 8,
    Watchdog = 16,
}

/// <summary>
/// Runs all loops of one simulated process in one thread. The seed picks which ready loop runs the next turn. Owned by the simulator's
/// thread.
/// </summary>
internal sealed class SimLoops(SimClock clock, Randomness schedule, Trace trace)
{
    private readonly List<(Loop Loop, long ReadyUs)> _scheduled = [];
    private readonly List<Loop> _timed = [];
    private readonly List<Loop> _hung = [];
    private ThreadKind _hungThreads;

    // No timer is due before this time.
    private long _dueUs = long.MaxValue;

    /// <summary>Whether no loop is scheduled, so that only timers and external events can cause work.</summary>
    public bool IsQuiet => _scheduled.Count == 0;

    /// <summary>The number of turns so far.</summary>
    public long Turns { get; private set; }

    /// <summary>The reference time at which the next loop is ready or the next timer is due, or <see cref="long.MaxValue"/>.</summary>
    public long NextUs
    {
        get
        {
            var next = long.MaxValue;
            foreach (var (_, readyUs) in _scheduled)
            {
                next = Math.Min(next, readyUs);
            }

            foreach (var loop in _timed)
            {
                next = Math.Min(next, loop.NextDueUs);
            }

            return clock.ToReferenceUs(Math.Max(next, PausedUntilUs));
        }
    }

    /// <summary>Creates a loop host that delays some turns by up to the given time.</summary>
    public ILoopHost CreateHost(long maxDelayUs, ThreadKind kind = ThreadKind.Other) => new SimLoopHost(this, maxDelayUs, kind);

    /// <summary>The time that each turn of a disk's thread waits in addition.</summary>
    public long DiskDelayUs { get; set; }

    /// <summary>Makes some threads hang before their next turns, and lets all others continue.</summary>
    public void Hang(ThreadKind threads)
    {
        _hungThreads = threads;
        _scheduled.AddRange(_hung.Select(loop => (loop, clock.MonotonicUs)));
        _hung.Clear();
    }

    /// <summary>Multiplies the delay of turns that may block, to simulate a slow disk.</summary>
    public int Slowness { get; set; } = 1;

    /// <summary>The process is paused until this time.</summary>
    public long PausedUntilUs { get; set; }

    /// <summary>Returns the number of loops that can run now.</summary>
    public int CountReady()
    {
        var nowUs = clock.MonotonicUs;
        if (nowUs < PausedUntilUs)
        {
            return 0;
        }

        var ready = 0;
        foreach (var (_, readyUs) in _scheduled)
        {
            ready += readyUs <= nowUs ? 1 : 0;
        }

        return ready;
    }

    /// <summary>Ticks the loops whose timers are due.</summary>
    public void TickDue()
    {
        var nowUs = clock.MonotonicUs;
        if (nowUs < _dueUs)
        {
            return;
        }

        _dueUs = long.MaxValue;
        for (var i = 0; i < _timed.Count; i++)
        {
            if (_timed[i].NextDueUs <= nowUs)
            {
                _timed[i].Tick();
            }

            _dueUs = Math.Min(_dueUs, _timed[i].NextDueUs);
        }
    }

    /// <summary>Runs one turn of a random ready loop. At least one loop must be ready.</summary>
    /// <param name="before">Called with the loop before its turn.</param>
    public void RunOne(Action<Loop> before)
    {
        var nowUs = clock.MonotonicUs;
        var pick = schedule.Next(CountReady());
        for (var i = 0; i < _scheduled.Count; i++)
        {
            if (_scheduled[i].ReadyUs <= nowUs && pick-- == 0)
            {
                var loop = _scheduled[i].Loop;
                _scheduled.RemoveAt(i);
                Turns++;
                trace.AddToHash(loop.Name, nowUs);
                before(loop);
                loop.RunTurn();
                return;
            }
        }
    }

    /// <summary>Discards all loops after the process has exited.</summary>
    public void Clear()
    {
        _scheduled.Clear();
        _timed.Clear();
        _hung.Clear();
        _hungThreads = ThreadKind.None;
        (_dueUs, PausedUntilUs) = (long.MaxValue, 0);
    }

    /// <summary>A thread or thread pool of the process.</summary>
    private sealed class SimLoopHost(SimLoops owner, long maxDelayUs, ThreadKind kind) : ILoopHost
    {
        public void Schedule(Loop loop) => owner.Add(loop, maxDelayUs, kind);

        public void DueChanged(Loop loop)
        {
            if (loop.HostData is null)
            {
                loop.HostData = this;
                owner._timed.Add(loop);
            }

            owner._dueUs = Math.Min(owner._dueUs, loop.NextDueUs);
        }
    }

    private void Add(Loop loop, long maxDelayUs, ThreadKind kind)
    {
        if (_hungThreads.HasFlag(kind))
        {
            _hung.Add(loop);
            return;
        }

        var startUs = clock.MonotonicUs + (kind == ThreadKind.Disk ? DiskDelayUs : 0);
        var isLate = maxDelayUs > 0 && schedule.Chance(0.3);
        _scheduled.Add((loop, startUs + (isLate ? schedule.Next((int)maxDelayUs * Slowness) : 0)));
    }
}
