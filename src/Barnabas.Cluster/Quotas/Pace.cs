namespace Barnabas.Cluster.Quotas;

/// <summary>
/// A rate that somebody is held to, and how far he may be ahead of it and behind. All that has to be remembered of him is one time: until when
/// what he took is paid for. Who took nothing for a while has paid ahead, so that he may take much at once; nothing else is a matter of chance or
/// of windows. Immutable and pure: the caller brings the time, monotonic microseconds, and keeps the state.
/// </summary>
/// <param name="PerSecond">What may be taken in a second in the long run.</param>
/// <param name="AheadUsMax">Time for which can be paid ahead: as much as that time brings may be taken at once.</param>
/// <param name="OwedUsMax">What would take longer than this to pay off is forgiven.</param>
public readonly record struct Pace(double PerSecond, long AheadUsMax, long OwedUsMax)
{
    /// <summary>The state of somebody who has taken nothing yet.</summary>
    public const long Fresh = long.MinValue;

    /// <summary>The state after somebody has taken so much.</summary>
    public long Take(long paidUntilUs, double amount, long nowUs)
    {
        var from = Math.Max(paidUntilUs, nowUs - AheadUsMax);
        var costUs = Math.Round(amount * 1_000_000 / PerSecond);

        // Not a number is nothing of nothing.
        return costUs < nowUs + OwedUsMax - from ? from + (long)costUs : double.IsNaN(costUs) ? from : nowUs + OwedUsMax;
    }

    /// <summary>How long somebody has to wait until he has paid for what he took, microseconds; 0 where he may take more now.</summary>
    public static long WaitUs(long paidUntilUs, long nowUs) => paidUntilUs > nowUs ? paidUntilUs - nowUs : 0;

    /// <summary>True when nothing is left to remember: the state says no more than <see cref="Fresh"/>.</summary>
    public bool IsForgotten(long paidUntilUs, long nowUs) => paidUntilUs <= nowUs - AheadUsMax;
}
