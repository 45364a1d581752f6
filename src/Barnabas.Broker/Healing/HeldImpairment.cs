using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Keeps an impairment for a time after it was last observed. That time doubles with each relapse, so that leadership does not oscillate.
/// Owned by the watchdog's loop.
/// </summary>
internal sealed class HeldImpairment
{
    private const long MinHoldMs = 10_000,
        MaxHoldMs = 600_000,
        RelapseMs = 1_800_000;

    private long _holdMs,
        _observedMs;

    /// <summary>The impairment to report.</summary>
    public Impairment Cause { get; private set; }

    /// <summary>Applies an observation at a monotonic time. An impairment that has caused no demotion ends immediately.</summary>
    public void Update(Impairment observed, bool isDemoted, long nowMs)
    {
        if (observed == Impairment.None)
        {
            Cause = !isDemoted || nowMs - _observedMs >= _holdMs ? Impairment.None : Cause;
            return;
        }

        if (Cause == Impairment.None)
        {
            _holdMs = nowMs - _observedMs < RelapseMs ? Math.Clamp(2 * _holdMs, MinHoldMs, MaxHoldMs) : MinHoldMs;
        }

        (Cause, _observedMs) = (observed, nowMs);
    }
}
