using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Broker.Quotas;

/// <summary>The quota accounts for one combination of user and client ID. An account is null if no quota applies. Immutable.</summary>
internal sealed class ClientQuotaAccounts(QuotaRules rules, string user, byte[] clientId)
{
    /// <summary>The account for produce request bytes.</summary>
    public QuotaAccount? Produced { get; init; }

    /// <summary>The account for fetch response bytes.</summary>
    public QuotaAccount? Fetched { get; init; }

    /// <summary>The account for thread time.</summary>
    public QuotaAccount? RequestTime { get; init; }

    /// <summary>Returns whether these accounts are still valid for this client.</summary>
    public bool IsFor(QuotaRules currentRules, string requestUser, ReadOnlySpan<byte> requestClientId) =>
        ReferenceEquals(currentRules, rules)
        && requestUser == user
        && requestClientId.SequenceEqual(clientId)
        && Produced?.IsExpired != true
        && Fetched?.IsExpired != true
        && RequestTime?.IsExpired != true;

    /// <summary>Charges the size of a Produce request that has begun, and returns the throttle time in microseconds.</summary>
    public long ChargeProduced(int bytes, long nowUs) =>
        Produced is { } produced ? RecordThrottle(produced, produced.Charge(bytes, nowUs)) : 0;

    /// <summary>Charges a completed request, and returns the throttle time in microseconds.</summary>
    /// <param name="api">The request's API.</param>
    /// <param name="bytesOut">The size of the response, or 0 for a throttled fetch, which costs nothing.</param>
    /// <param name="threadUs">The thread time that the request used.</param>
    /// <param name="nowUs">The current monotonic time.</param>
    public long Charge(ApiKey api, int bytesOut, long threadUs, long nowUs)
    {
        var waitUs = 0L;
        if (api is ApiKey.Fetch or ApiKey.ShareFetch && Fetched is { } fetched)
        {
            // A fetch that returns data is charged but not throttled. The client's next fetch is throttled instead, and returns no records.
            if (bytesOut > 0)
            {
                fetched.Charge(bytesOut, nowUs);
            }
            else
            {
                waitUs = RecordThrottle(fetched, fetched.GetWaitUs(nowUs));
            }
        }

        return RequestTime is { } time ? Math.Max(waitUs, RecordThrottle(time, time.Charge(threadUs, nowUs))) : waitUs;
    }

    private static long RecordThrottle(QuotaAccount account, long waitUs)
    {
        if (waitUs > 0)
        {
            account.RecordWait(waitUs);
        }

        return waitUs;
    }
}
