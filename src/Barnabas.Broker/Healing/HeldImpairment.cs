using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Keeps an impairment for a time after it was last observed. That time doubles with each relapse, so that leadership does not oscillate.
/// Owned by the watchdog's loop.
/// </summary>
/// <param name="getFirstHoldMs">Returns the time after a first impairment.</param>
internal sealed class HeldImpairment(Func<long> getFirstHoldMs)
{
    private const long MaxHoldMs = 600_000,
        RelapseMs = 1_800_000;

    // After a hang, a healthy directory looks slow until its probes have left the window.
    private const long HangEchoMs = 10_000;

    private long _holdMs,
        _observedMs,
        _hangEchoUntilMs;
    private bool _wasDemoted,
        _isAbsent;

    /// <summary>The impairment to report.</summary>
    public Impairment Cause { get; private set; }

    /// <summary>The cause to report, and whether that cause has ended while its demotion continues.</summary>
    public (Impairment Cause, bool IsHeld) Reported =>
        Cause == Impairment.Slow && _observedMs < _hangEchoUntilMs ? (Impairment.Hung, true) : (Cause, _isAbsent);

    /// <summary>Applies an observation at a monotonic time. An impairment that has caused no demotion ends immediately.</summary>
    public void Update(Impairment observed, bool isDemoted, long nowMs)
    {
        _wasDemoted |= isDemoted;
        _isAbsent = observed == Impairment.None;
        _hangEchoUntilMs = observed == Impairment.Hung ? nowMs + HangEchoMs : _hangEchoUntilMs;
        if (observed == Impairment.None)
        {
            Cause = !isDemoted || nowMs - _observedMs >= _holdMs ? Impairment.None : Cause;
            return;
        }

        if (Cause == Impairment.None)
        {
            _holdMs = Math.Min(_wasDemoted && nowMs - _observedMs < RelapseMs ? 2 * _holdMs : getFirstHoldMs(), MaxHoldMs);
            _wasDemoted = false;
        }

        (Cause, _observedMs) = (observed, nowMs);
    }
}
