namespace Barnabas.Cluster.Quotas;

/// <summary>
/// A rate limiter (GCRA). Its only state, which the caller stores, is the time at which the client is within its quota again. An idle
/// client accumulates a burst allowance. Times are monotonic microseconds. Immutable.
/// </summary>
/// <param name="PerSecond">The sustained rate.</param>
/// <param name="AheadUsMax">The maximum burst, as a duration at the sustained rate.</param>
/// <param name="OwedUsMax">The maximum throttle time. Usage beyond it is not counted.</param>
public readonly record struct Pace(double PerSecond, long AheadUsMax, long OwedUsMax)
{
    /// <summary>The state of a client with no usage.</summary>
    public const long Fresh = long.MinValue;

    /// <summary>Returns the state after charging <paramref name="amount"/>.</summary>
    public long Take(long paidUntilUs, double amount, long nowUs)
    {
        var from = Math.Max(paidUntilUs, nowUs - AheadUsMax);
        var costUs = Math.Round(amount * 1_000_000 / PerSecond);

        // NaN results from a zero amount at a zero rate, and costs nothing.
        return costUs < nowUs + OwedUsMax - from ? from + (long)costUs : double.IsNaN(costUs) ? from : nowUs + OwedUsMax;
    }

    /// <summary>Returns the throttle time in microseconds, or 0 if the client is within its quota.</summary>
    public static long WaitUs(long paidUntilUs, long nowUs) => paidUntilUs > nowUs ? paidUntilUs - nowUs : 0;

    /// <summary>Whether the state is equivalent to <see cref="Fresh"/> and can be discarded.</summary>
    public bool IsForgotten(long paidUntilUs, long nowUs) => paidUntilUs <= nowUs - AheadUsMax;
}
