using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Broker.Quotas;

/// <summary>The accounts that one user with one client id draws on; null where no quota holds for him. Immutable; any thread.</summary>
internal sealed class ClientAllowance(QuotaRules rules, string user, byte[] clientId)
{
    /// <summary>For bytes of produce requests.</summary>
    public QuotaAccount? Produced { get; init; }

    /// <summary>For bytes of answers to fetches.</summary>
    public QuotaAccount? Fetched { get; init; }

    /// <summary>For the time of threads.</summary>
    public QuotaAccount? RequestTime { get; init; }

    /// <summary>True when it still holds, for this client.</summary>
    public bool IsFor(QuotaRules now, string asker, ReadOnlySpan<byte> askerClientId) =>
        ReferenceEquals(now, rules) && asker == user && askerClientId.SequenceEqual(clientId)
        && Produced?.IsForgotten != true && Fetched?.IsForgotten != true && RequestTime?.IsForgotten != true;

    /// <summary>A request is answered: takes what it cost, and tells how long its client has to wait, microseconds.</summary>
    /// <param name="api">What was asked.</param>
    /// <param name="bytesIn">Of the request.</param>
    /// <param name="bytesOut">Of the answer; 0 for a fetch that was put off, which costs nothing.</param>
    /// <param name="threadUs">Time of threads that went into it.</param>
    /// <param name="nowUs">The time.</param>
    public long Charge(ApiKey api, int bytesIn, int bytesOut, long threadUs, long nowUs)
    {
        var waitUs = 0L;
        if (api == ApiKey.Produce && Produced is { } produced)
        {
            waitUs = Told(produced, produced.Take(bytesIn, nowUs));
        }
        else if (api == ApiKey.Fetch && Fetched is { } fetched)
        {
            // Who got something waits with his next fetch, which is put off; nothing of it is read.
            if (bytesOut > 0)
            {
                fetched.Take(bytesOut, nowUs);
            }
            else
            {
                waitUs = Told(fetched, fetched.WaitUs(nowUs));
            }
        }

        return RequestTime is { } time ? Math.Max(waitUs, Told(time, time.Take(threadUs, nowUs))) : waitUs;
    }

    private static long Told(QuotaAccount account, long waitUs)
    {
        if (waitUs > 0)
        {
            account.CountWait(waitUs);
        }

        return waitUs;
    }
}
