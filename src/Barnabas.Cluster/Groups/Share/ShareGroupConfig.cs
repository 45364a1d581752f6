using Barnabas.Cluster.Groups.Members;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>The <c>group.share.*</c> broker settings: the defaults and bounds of all share groups. Immutable.</summary>
public sealed record ShareGroupConfig : MembershipConfig
{
    /// <summary>Creates Kafka's defaults.</summary>
    public ShareGroupConfig()
        : base("share") => MaxGroupSize = 200;

    /// <summary><c>group.share.initialize.retry.interval.ms</c>: the time after which an unfinished initialization is repeated.</summary>
    public int InitializeRetryIntervalMs { get; init; } = 30_000;

    /// <summary><c>group.share.record.lock.duration.ms</c></summary>
    public int RecordLockDurationMs { get; init; } = 30_000;

    /// <summary><c>group.share.min.record.lock.duration.ms</c> and <c>group.share.max.record.lock.duration.ms</c></summary>
    public (int Min, int Max) RecordLockDurationBoundsMs { get; init; } = (15_000, 60_000);

    /// <summary><c>group.share.delivery.count.limit</c></summary>
    public int DeliveryCountLimit { get; init; } = 5;

    /// <summary><c>group.share.min.delivery.count.limit</c> and <c>group.share.max.delivery.count.limit</c></summary>
    public (int Min, int Max) DeliveryCountLimitBounds { get; init; } = (2, 10);

    /// <summary><c>group.share.partition.max.record.locks</c></summary>
    public int MaxRecordLocks { get; init; } = 2_000;

    /// <summary><c>group.share.min.partition.max.record.locks</c> and <c>group.share.max.partition.max.record.locks</c></summary>
    public (int Min, int Max) MaxRecordLocksBounds { get; init; } = (100, 4_000);

    /// <summary><c>group.share.max.release.backoff.ms</c>: the upper bound for a group's redelivery back-off.</summary>
    public int MaxReleaseBackoffMs { get; init; } = 60_000;
}
