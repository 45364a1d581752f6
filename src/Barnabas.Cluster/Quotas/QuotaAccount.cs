namespace Barnabas.Cluster.Quotas;

/// <summary>What those who draw on one quota have taken: interlocked numbers, for any thread.</summary>
/// <param name="kind">What is taken, in the units of <see cref="Take"/>: bytes, microseconds of a thread, partitions or connections.</param>
/// <param name="rule">The quota, and who draws on it.</param>
/// <param name="pace">The quota in the same units.</param>
public sealed class QuotaAccount(QuotaKind kind, QuotaRule rule, Pace pace)
{
    private long _paidUntilUs = Pace.Fresh;
    private long _taken, _waits, _waitedUs;
    private bool _isForgotten;

    /// <summary>What is taken.</summary>
    public QuotaKind Kind => kind;

    /// <summary>The quota, and who draws on it.</summary>
    public QuotaRule Rule => rule;

    /// <summary>What may be taken at once by who has taken nothing for long.</summary>
    public int AtOnceMax => (int)Math.Min(int.MaxValue, pace.PerSecond * pace.AheadUsMax / 1_000_000);

    /// <summary>All that was ever taken.</summary>
    public long Taken => Volatile.Read(ref _taken);

    /// <summary>Times that somebody was told to wait, and how long they were told in all.</summary>
    public (long Count, long SumUs) Waits => (Volatile.Read(ref _waits), Volatile.Read(ref _waitedUs));

    /// <summary>True when it is no longer the account of its quota: who kept it looks for the new one.</summary>
    public bool IsForgotten => Volatile.Read(ref _isForgotten);

    /// <summary>How long to wait before more may be taken, microseconds.</summary>
    public long WaitUs(long nowUs) => Pace.WaitUs(Volatile.Read(ref _paidUntilUs), nowUs);

    /// <summary>Takes so much, whatever was taken before; how long to wait after it, microseconds.</summary>
    public long Take(long amount, long nowUs)
    {
        Interlocked.Add(ref _taken, amount);
        for (var before = Volatile.Read(ref _paidUntilUs); ;)
        {
            var after = pace.Take(before, amount, nowUs);
            var seen = Interlocked.CompareExchange(ref _paidUntilUs, after, before);
            if (seen == before)
            {
                return Pace.WaitUs(after, nowUs);
            }

            before = seen;
        }
    }

    /// <summary>Somebody was told to wait, for the metrics.</summary>
    public void CountWait(long waitUs)
    {
        Interlocked.Increment(ref _waits);
        Interlocked.Add(ref _waitedUs, waitUs);
    }

    /// <summary>Gives it up if a new one would say the same.</summary>
    public bool TryForget(long nowUs)
    {
        if (pace.IsForgotten(Volatile.Read(ref _paidUntilUs), nowUs))
        {
            Volatile.Write(ref _isForgotten, true);
        }

        return IsForgotten;
    }
}
