using Barnabas.Base;
using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Applies the controller mutation quota to one request. Clients that understand THROTTLING_QUOTA_EXCEEDED are rejected once over quota;
/// older clients are served and then throttled. Owned by the metadata loop.
/// </summary>
/// <param name="account">The usage of all clients that share the quota, or null if no quota applies.</param>
/// <param name="isStrict">Whether the request version supports THROTTLING_QUOTA_EXCEEDED.</param>
/// <param name="nowUs">The current time.</param>
internal sealed class ControllerMutationQuota(QuotaAccount? account, bool isStrict, long nowUs)
{
    private const short CreateTopicsStrictVersion = 6,
        DeleteTopicsStrictVersion = 5,
        CreatePartitionsStrictVersion = 3;

    private long _waitUs;

    /// <summary>An unlimited quota.</summary>
    public static ControllerMutationQuota None { get; } = new(null, false, 0);

    /// <summary>Whether the quota applies to this request type.</summary>
    public static bool AppliesTo(IMessage request) => request is CreateTopicsRequest or DeleteTopicsRequest or CreatePartitionsRequest;

    /// <summary>Creates the quota for a request that satisfies <see cref="AppliesTo"/>.</summary>
    public static ControllerMutationQuota Create(QuotaAccount? account, IMessage request, short version, long nowUs) =>
        account is null
            ? None
            : new(
                account,
                version
                    >= request switch
                    {
                        CreateTopicsRequest => CreateTopicsStrictVersion,
                        DeleteTopicsRequest => DeleteTopicsStrictVersion,
                        _ => CreatePartitionsStrictVersion,
                    },
                nowUs
            );

    /// <summary>Charges the partitions to the quota, or returns an error if the quota is exhausted.</summary>
    public ApiError Acquire(int partitions)
    {
        if (account is null)
        {
            return ApiError.None;
        }

        if (isStrict && account.GetWaitUs(nowUs) is > 0 and var waitUs)
        {
            _waitUs = waitUs;
            return new ApiError(ErrorCode.ThrottlingQuotaExceeded, "controller_mutation_rate is used up. Retry after the throttle time.");
        }

        waitUs = account.Charge(partitions, nowUs);
        _waitUs = isStrict ? 0 : waitUs;
        return ApiError.None;
    }

    /// <summary>Sets the throttle time of the response.</summary>
    public void SetThrottleTime(IMessage response)
    {
        if (_waitUs == 0)
        {
            return;
        }

        account!.RecordWait(_waitUs);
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
