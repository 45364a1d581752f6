using Barnabas.Base;
using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Applies the controller mutation quota to one request. Clients that understand THROTTLING_QUOTA_EXCEEDED are rejected once over quota;
/// older clients are served and then throttled. Owned by the metadata loop.
/// </summary>
/// <param name="account">The usage of all clients that share the quota, or null if no quota applies.</param>
/// <param name="refuses">Whether the request version supports THROTTLING_QUOTA_EXCEEDED.</param>
/// <param name="nowUs">The current time.</param>
internal sealed class PartitionQuota(QuotaAccount? account, bool refuses, long nowUs)
{
    private const short CreateTopicsRefuses = 6, DeleteTopicsRefuses = 5, CreatePartitionsRefuses = 3;

    private long _waitUs;

    /// <summary>An unlimited quota.</summary>
    public static PartitionQuota None { get; } = new(null, false, 0);

    /// <summary>Whether the quota applies to this request type.</summary>
    public static bool IsFor(IMessage request) => request is CreateTopicsRequest or DeleteTopicsRequest or CreatePartitionsRequest;

    /// <summary>Creates the quota for a request that satisfies <see cref="IsFor"/>.</summary>
    public static PartitionQuota Of(QuotaAccount? account, IMessage request, short version, long nowUs) => account is null ? None : new(
        account, version >= request switch
        {
            CreateTopicsRequest => CreateTopicsRefuses,
            DeleteTopicsRequest => DeleteTopicsRefuses,
            _ => CreatePartitionsRefuses,
        },
        nowUs);

    /// <summary>Charges the partitions to the quota, or returns an error if the quota is exhausted.</summary>
    public Refusal Take(int partitions)
    {
        if (account is null)
        {
            return Refusal.None;
        }

        if (refuses && account.WaitUs(nowUs) is > 0 and var waitUs)
        {
            _waitUs = waitUs;
            return new Refusal(ErrorCode.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.");
        }

        waitUs = account.Take(partitions, nowUs);
        _waitUs = refuses ? 0 : waitUs;
        return Refusal.None;
    }

    /// <summary>Sets the throttle time of the response.</summary>
    public void Tell(IMessage response)
    {
        if (_waitUs == 0)
        {
            return;
        }

        account!.CountWait(_waitUs);
        var waitMs = (int)((_waitUs + 999) / 1000);
        switch (response)
        {
            case CreateTopicsResponse created:
                created.ThrottleTimeMs = waitMs;
                break;
            case DeleteTopicsResponse deleted:
                deleted.ThrottleTimeMs = waitMs;
                break;
            case CreatePartitionsResponse added:
                added.ThrottleTimeMs = waitMs;
                break;
        }
    }
}
