namespace Barnabas.Broker.Platform;

/// <summary>The counters of an I/O thread and its partner at one moment. Immutable.</summary>
/// <param name="CpuUs">The CPU time of both threads.</param>
/// <param name="BusyUs">The duration of both threads' turns, including waits for a disk or a core.</param>
/// <param name="OwnTurns">The turns of the thread's own loops, whichever thread has run them.</param>
/// <param name="Turns">The turns of both threads' loops.</param>
/// <param name="PartnerIterationUs">The age of the partner's current iteration, or 0 while it waits.</param>
internal readonly record struct ThreadLoad(long CpuUs, long BusyUs, long OwnTurns, long Turns, long PartnerIterationUs);

/// <summary>
/// Decides when an I/O thread consolidates, that is, leaves its work to its partner. That pays while requests are frequent and small, so
/// that waking a second thread is a large part of their cost, and while one thread has time for all of them. Owned by the I/O thread.
/// </summary>
internal sealed class ConsolidationPolicy(Func<ThreadLoad> sample)
{
    /// <summary>The time between calls of <see cref="ShouldEnd"/>, and the limit for one iteration of the partner.</summary>
    public const int CheckIntervalMs = 25;

    /// <summary>The time over which the load is measured.</summary>
    public const long WindowUs = 100_000;

    // The pause between two consolidations, each of which moves all the thread's sockets twice.
    private const long MinPauseUs = 500_000,
        MaxPauseUs = 600_000_000,
        PauseFactor = 100;

    // With less traffic, watching the partner would cost more than it saves.
    private const long MinTurnsPerSecond = 300;

    // A request must not queue behind a large one while a core is free.
    private const long MaxTurnCpuUs = 100;

    // The second CPU limit is higher, so that a steady load does not alternate between the two states.
    private const double MaxCpuShareToBegin = 0.5,
        MaxCpuShareToContinue = 0.6,
        MaxBusyShareToContinue = 0.9;

    private ThreadLoad _start;
    private long _startUs,
        _checkedUs,
        _nextBeginUs;

    /// <summary>Returns whether to consolidate now. Call it after each iteration.</summary>
    public bool ShouldBegin(long nowUs) =>
        nowUs - _startUs >= WindowUs && EndWindow(sample(), nowUs, MaxCpuShareToBegin, double.MaxValue) && nowUs >= _nextBeginUs;

    /// <summary>Returns whether to take the work back now.</summary>
    public bool ShouldEnd(long nowUs)
    {
        var load = sample();
        _checkedUs = nowUs;
        return IsPartnerBlocked(load)
            || (nowUs - _startUs >= WindowUs && !EndWindow(load, nowUs, MaxCpuShareToContinue, MaxBusyShareToContinue));
    }

    /// <summary>
    /// Starts the pause. The thread has had to wait for a turn of its own loops. If that turn blocked, it held up the partner's connections
    /// too, and a disk that has stalled once is likely to stall again.
    /// </summary>
    public void OnEnded(long nowUs) => _nextBeginUs = nowUs + Math.Clamp(PauseFactor * (nowUs - _checkedUs), MinPauseUs, MaxPauseUs);

    private static bool IsPartnerBlocked(in ThreadLoad load) => load.PartnerIterationUs >= CheckIntervalMs * 1000;

    // Starts the next window, and returns whether one thread suited the last.
    private bool EndWindow(in ThreadLoad load, long nowUs, double maxCpuShare, double maxBusyShare)
    {
        var (start, elapsedUs) = (_start, nowUs - _startUs);
        (_start, _startUs) = (load, nowUs);
        var cpuUs = load.CpuUs - start.CpuUs;
        return !IsPartnerBlocked(load)
            && (load.OwnTurns - start.OwnTurns) * 1_000_000 >= MinTurnsPerSecond * elapsedUs
            && cpuUs <= MaxTurnCpuUs * (load.Turns - start.Turns)
            && cpuUs <= maxCpuShare * elapsedUs
            && load.BusyUs - start.BusyUs <= maxBusyShare * elapsedUs;
    }
}
