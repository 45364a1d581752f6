using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>Picks what happens next among several simulated processes. Stateless.</summary>
internal static class SimScheduler
{
    /// <summary>
    /// Returns the index of the process whose turn it is, or the number of processes if an event is next. Returns -1 if nothing was due,
    /// after advancing the clock.
    /// </summary>
    public static int Pick(SimClock clock, SimEvents events, Randomness random, SimLoops[] processes)
    {
        var ready = 0;
        foreach (var loops in processes)
        {
            loops.TickDue();
            ready += loops.CountReady() > 0 ? 1 : 0;
        }

        if (ready == 0 && !events.IsDue)
        {
            clock.MoveTo(Math.Min(processes.Min(loops => loops.NextUs), Math.Min(events.NextUs, clock.MonotonicUs + 20_000)));
            return -1;
        }

        var pick = random.Next(ready + (events.IsDue ? 1 : 0));
        var picked = 0;
        while (picked < processes.Length && (processes[picked].CountReady() == 0 || pick-- > 0))
        {
            picked++;
        }

        clock.MoveTo(clock.MonotonicUs + random.Next(30));
        return picked;
    }
}
