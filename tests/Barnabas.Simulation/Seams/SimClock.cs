using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// Time of one simulated machine: stands still until the simulation moves it. The wall clock may jump, the monotonic one never goes back.
/// Owned by the world.
/// </summary>
internal sealed class SimClock : IClock
{
    private const long StartMs = 1_700_000_000_000;
    private const long Million = 1_000_000;
    private readonly SimClock? _world;
    private readonly long _usPerSecond = Million;
    private long _wallShiftMs, _nowUs = 1_000_000;

    /// <summary>The only clock, or that by which others go.</summary>
    public SimClock()
    {
    }

    /// <summary>The clock of one of several machines, whose wall clock is set by itself.</summary>
    /// <param name="world">The true time.</param>
    /// <param name="driftPpm">How many microseconds both of its clocks gain in a true second, or lose.</param>
    public SimClock(SimClock world, int driftPpm = 0) => (_world, _usPerSecond) = (world, Million + driftPpm);

    /// <inheritdoc/>
    public long WallMs => StartMs + (MonotonicUs / 1000) + _wallShiftMs;

    /// <inheritdoc/>
    public long MonotonicUs => _world is null ? _nowUs : _world._nowUs * _usPerSecond / Million;

    /// <summary>The true time at which this clock comes to a time; <see cref="long.MaxValue"/> for one that no history reaches.</summary>
    public long TrueUsOf(long us) => us > long.MaxValue / Million / 2 ? long.MaxValue : ((us * Million) + _usPerSecond - 1) / _usPerSecond;

    /// <summary>Moves on to a time; nothing if it has passed.</summary>
    public void MoveTo(long us) => _nowUs = Math.Max(_nowUs, us);

    /// <summary>Somebody sets the wall clock.</summary>
    public void JumpWall(long ms) => _wallShiftMs += ms;
}
