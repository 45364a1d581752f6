using Barnabas.Base.Loops;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// The range of times that a process may believe. It believes its clock until it first uses it, and then ignores a large forward jump for
/// longer than a run lasts. It may also miss a jump that is undone between two readings. Owned by the simulator's thread.
/// </summary>
internal sealed class TrustedTime(SimClock clock)
{
    private readonly List<long> _jumpedToMs = [];
    private long _minShiftMs,
        _maxShiftMs,
        _highestShiftMs;

    public long MinMs => (clock.MonotonicUs / 1000) + _minShiftMs;

    public long MaxMs => (clock.MonotonicUs / 1000) + Math.Min(ShiftMs, _maxShiftMs);

    /// <summary>Like <see cref="MaxMs"/>, but as if the clock had never jumped back.</summary>
    public long PeakMs => (clock.MonotonicUs / 1000) + _maxShiftMs;

    /// <summary>The time if every forward jump had been believed and the clock had never jumped back, in any process.</summary>
    public long HighestMs => (clock.MonotonicUs / 1000) + Math.Max(_highestShiftMs, ShiftMs) + 1;

    /// <summary>Whether the process is known to have read its clock.</summary>
    public bool IsInUse { get; set; }

    private long ShiftMs => clock.WallMs - (clock.MonotonicUs / 1000);

    /// <summary>Called when a process starts.</summary>
    public void Reset() => (_minShiftMs, _maxShiftMs, IsInUse) = (ShiftMs, ShiftMs, false);

    /// <summary>Returns a function that gives the lowest reading of the wall clock since this call.</summary>
    public Func<long> TrackLowestMs()
    {
        var (nowMs, jumps) = (clock.WallMs, _jumpedToMs.Count);
        return () => _jumpedToMs.Skip(jumps).Append(nowMs).Min();
    }

    /// <summary>Shifts the wall clock.</summary>
    public void Jump(long ms)
    {
        _highestShiftMs = Math.Max(_highestShiftMs, ShiftMs);
        clock.JumpWall(ms);
        _jumpedToMs.Add(clock.WallMs);
        _minShiftMs = Math.Min(_minShiftMs, ShiftMs);
        _maxShiftMs = !IsInUse || ShiftMs <= _maxShiftMs + AgeClock.MaxStepMs ? Math.Max(_maxShiftMs, ShiftMs) : _maxShiftMs;
    }
}
