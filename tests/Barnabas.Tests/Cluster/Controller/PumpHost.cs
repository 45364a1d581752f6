using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Runs loops on the test's thread, in scheduling order, with a clock that the test advances.</summary>
internal sealed class PumpHost : ILoopHost, IClock
{
    private readonly List<Loop> _scheduled = [];
    private readonly HashSet<Loop> _timed = [];

    public long WallMs { get; set; } = 1_700_000_000_000;

    public long MonotonicUs => WallMs * 1000;

    public void Schedule(Loop loop) => _scheduled.Add(loop);

    public void DueChanged(Loop loop) => _timed.Add(loop);

    /// <summary>Runs loops until none is scheduled.</summary>
    public void Pump()
    {
        while (Step()) { }
    }

    /// <summary>Runs one turn of the next loop. Returns false if none is scheduled.</summary>
    public bool Step()
    {
        if (_scheduled.Count == 0)
        {
            return false;
        }

        Run(_scheduled[0]);
        return true;
    }

    /// <summary>Runs a turn of the given loop out of order. Does nothing if the loop is not scheduled.</summary>
    public void Run(Loop loop)
    {
        if (_scheduled.Remove(loop))
        {
            loop.RunTurn();
        }
    }

    /// <summary>Advances the clock, and runs the timers that become due.</summary>
    public void Advance(long ms, bool pumps = true)
    {
        WallMs += ms;
        foreach (var loop in _timed)
        {
            loop.Tick();
        }

        if (pumps)
        {
            Pump();
        }
    }
}
