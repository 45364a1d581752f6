using Barnabas.Base;
using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Holds one request to the quota on partitions that are created and deleted. Owned by the metadata loop. Clients that know the error are refused once
/// they have taken too much; others are served, and wait afterwards.
/// </summary>
/// <param name="account">What those who share the quota have taken; null for no quota.</param>
/// <param name="refuses">True for a request whose answer can say that the quota is used up.</param>
/// <param name="nowUs">The time.</param>
internal sealed class PartitionQuota(QuotaAccount? account, bool refuses, long nowUs)
{
    private const short CreateTopicsRefuses = 6, DeleteTopicsRefuses = 5, CreatePartitionsRefuses = 3;

    private long _waitUs;

    /// <summary>Holds nobody.</summary>
    public static PartitionQuota None { get; } = new(null, false, 0);

    /// <summary>True for requests that it may hold.</summary>
    public static bool IsFor(IMessage request) => request is CreateTopicsRequest or DeleteTopicsRequest or CreatePartitionsRequest;

    /// <summary>The quota for a request, which has to be one of those.</summary>
    public static PartitionQuota Of(QuotaAccount? account, IMessage request, short version, long nowUs) => account is null ? None : new(
        account, version >= request switch
        {
            CreateTopicsRequest => CreateTopicsRefuses,
            DeleteTopicsRequest => DeleteTopicsRefuses,
            _ => CreatePartitionsRefuses,
        },
        nowUs);

    /// <summary>Takes so many partitions, or refuses them.</summary>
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

    /// <summary>Says in the answer how long the client has to wait.</summary>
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
