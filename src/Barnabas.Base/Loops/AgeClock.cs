namespace Barnabas.Base.Loops;

/// <summary>
/// The clock for age-based deletion, protected against wall-clock jumps. A forward jump is accepted only after it has persisted for an hour
/// of monotonic time. A backward jump is accepted immediately, because it can only delay deletion. Owned by the loop that supplies its
/// time.
/// </summary>
public sealed class AgeClock
{
    /// <summary>
    /// The largest forward step between two readings that is accepted immediately, to allow for routine clock corrections.
    /// </summary>
    public const long MaxStepMs = 60_000;

    /// <summary>How long a larger forward jump must persist before it is accepted.</summary>
    public const long TrustedAfterUs = 3_600_000_000;

    private long _wallMs,
        _monotonicUs;
    private long _jumpedAtUs = -1;

    /// <summary>Creates a clock that trusts the given readings of the loop's wall clock and monotonic clock.</summary>
    public AgeClock(long wallMs, long monotonicUs) => Trust(wallMs, monotonicUs);

    /// <summary>Whether the wall clock is ahead of the trusted time.</summary>
    public bool HasJumped => _jumpedAtUs >= 0;

    /// <summary>
    /// Returns the trusted wall-clock time, given the loop's current readings. Call it before each decision that depends on age.
    /// </summary>
    public long NowMs(long wallMs, long monotonicUs)
    {
        var expectedMs = _wallMs + ((monotonicUs - _monotonicUs) / 1000);
        if (wallMs - expectedMs <= MaxStepMs)
        {
            return Trust(wallMs, monotonicUs);
        }

        _jumpedAtUs = HasJumped ? _jumpedAtUs : monotonicUs;
        return monotonicUs - _jumpedAtUs >= TrustedAfterUs ? Trust(wallMs, monotonicUs) : expectedMs;
    }

    private long Trust(long wallMs, long monotonicUs)
    {
        _wallMs = wallMs;
        _monotonicUs = monotonicUs;
        _jumpedAtUs = -1;
        return wallMs;
    }
}
