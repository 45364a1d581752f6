using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// A simulated clock that advances only when the simulation moves it. The wall clock may jump, but the monotonic clock never goes back.
/// Owned by the simulator's thread.
/// </summary>
internal sealed class SimClock : IClock
{
    private const long StartMs = 1_700_000_000_000;
    private const long Million = 1_000_000;
    private readonly SimClock? _reference;
    private readonly long _usPerSecond = Million;
    private long _wallShiftMs,
        _nowUs = 1_000_000;

    /// <summary>Creates the reference clock of a world.</summary>
    public SimClock() { }

    /// <summary>Creates a host's clock, which follows the reference clock and has its own wall-clock offset.</summary>
    /// <param name="reference">The reference clock.</param>
    /// <param name="driftPpm">The microseconds that the clock gains per reference second. May be negative.</param>
    public SimClock(SimClock reference, int driftPpm = 0) => (_reference, _usPerSecond) = (reference, Million + driftPpm);

    /// <inheritdoc/>
    public long WallMs => StartMs + (MonotonicUs / 1000) + _wallShiftMs;

    /// <inheritdoc/>
    public long MonotonicUs => _reference is null ? _nowUs : _reference._nowUs * _usPerSecond / Million;

    /// <summary>Converts a time of this clock to reference time. Returns <see cref="long.MaxValue"/> for an unreachable time.</summary>
    public long ToReferenceUs(long us) =>
        us > long.MaxValue / Million / 2 ? long.MaxValue : ((us * Million) + _usPerSecond - 1) / _usPerSecond;

    /// <summary>Advances the clock. Does nothing if the time has passed.</summary>
    public void MoveTo(long us) => _nowUs = Math.Max(_nowUs, us);

    /// <summary>Shifts the wall clock.</summary>
    public void JumpWall(long ms) => _wallShiftMs += ms;
}
