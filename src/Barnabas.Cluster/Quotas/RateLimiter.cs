namespace Barnabas.Cluster.Quotas;

/// <summary>
/// A rate limiter (GCRA). Its only state, which the caller stores, is the time at which the client is within its quota again. An idle
/// client accumulates a burst allowance. Times are monotonic microseconds. Immutable.
/// </summary>
/// <param name="PerSecond">The sustained rate.</param>
/// <param name="MaxBurstUs">The maximum burst, as a duration at the sustained rate.</param>
/// <param name="MaxDebtUs">The maximum throttle time. Usage beyond it is not counted.</param>
public readonly record struct RateLimiter(double PerSecond, long MaxBurstUs, long MaxDebtUs)
{
    /// <summary>The state of a client with no usage.</summary>
    public const long InitialState = long.MinValue;

    /// <summary>Returns the state after charging <paramref name="amount"/>.</summary>
    public long Charge(long paidUntilUs, double amount, long nowUs)
    {
        var from = Math.Max(paidUntilUs, nowUs - MaxBurstUs);
        var costUs = Math.Round(amount * 1_000_000 / PerSecond);

        // NaN results from a zero amount at a zero rate, and costs nothing.
        return costUs < nowUs + MaxDebtUs - from ? from + (long)costUs
            : double.IsNaN(costUs) ? from
            : nowUs + MaxDebtUs;
    }

    /// <summary>Returns the throttle time in microseconds, or 0 if the client is within its quota.</summary>
    public static long GetWaitUs(long paidUntilUs, long nowUs) => paidUntilUs > nowUs ? paidUntilUs - nowUs : 0;

    /// <summary>Whether the state is equivalent to <see cref="InitialState"/> and can be discarded.</summary>
    public bool IsExpired(long paidUntilUs, long nowUs) => paidUntilUs <= nowUs - MaxBurstUs;
}
