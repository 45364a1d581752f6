namespace Barnabas.Cluster.Quotas;

/// <summary>The usage of all clients that share one quota. Any thread may use it, through interlocked operations.</summary>
/// <param name="kind">The quota type, which determines the unit of <see cref="Charge"/>: bytes, thread microseconds, partitions or
/// connections.</param>
/// <param name="rule">The quota and the clients that share it.</param>
/// <param name="limiter">The rate limiter, in the same unit.</param>
public sealed class QuotaAccount(QuotaKind kind, QuotaRule rule, RateLimiter limiter)
{
    private long _paidUntilUs = RateLimiter.InitialState;
    private long _total,
        _waits,
        _waitedUs;
    private bool _isExpired;

    public QuotaKind Kind => kind;

    /// <summary>The quota and the clients that share it.</summary>
    public QuotaRule Rule => rule;

    /// <summary>The maximum burst after a long idle period.</summary>
    public int MaxBurst => (int)Math.Min(int.MaxValue, limiter.PerSecond * limiter.MaxBurstUs / 1_000_000);

    /// <summary>The total usage.</summary>
    public long Total => Volatile.Read(ref _total);

    /// <summary>The number of times that a client was throttled, and the total throttle time.</summary>
    public (long Count, long SumUs) Waits => (Volatile.Read(ref _waits), Volatile.Read(ref _waitedUs));

    /// <summary>Whether the account has expired. A caller that cached it must look up a new account.</summary>
    public bool IsExpired => Volatile.Read(ref _isExpired);

    /// <summary>Returns the current throttle time in microseconds.</summary>
    public long GetWaitUs(long nowUs) => RateLimiter.GetWaitUs(Volatile.Read(ref _paidUntilUs), nowUs);

    /// <summary>Charges the amount, even if over quota, and returns the resulting throttle time in microseconds.</summary>
    public long Charge(long amount, long nowUs)
    {
        Interlocked.Add(ref _total, amount);
        for (var before = Volatile.Read(ref _paidUntilUs); ; )
        {
            var after = limiter.Charge(before, amount, nowUs);
            var seen = Interlocked.CompareExchange(ref _paidUntilUs, after, before);
            if (seen == before)
            {
                return RateLimiter.GetWaitUs(after, nowUs);
            }

            before = seen;
        }
    }

    /// <summary>Records a throttle for the metrics.</summary>
    public void RecordWait(long waitUs)
    {
        Interlocked.Increment(ref _waits);
        Interlocked.Add(ref _waitedUs, waitUs);
    }

    /// <summary>
    /// Expires the account if the clients have been idle for so long that it is equivalent to a new account. Returns whether it has
    /// expired.
    /// </summary>
    public bool TryExpire(long nowUs)
    {
        if (limiter.IsExpired(Volatile.Read(ref _paidUntilUs), nowUs))
        {
            Volatile.Write(ref _isExpired, true);
        }

        return IsExpired;
    }
}
