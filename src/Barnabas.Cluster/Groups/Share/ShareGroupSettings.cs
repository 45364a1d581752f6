using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>Where a share group starts to read a partition for which it has no start offset.</summary>
public enum ShareOffsetReset : byte
{
    Latest,
    Earliest,

    /// <summary>At the first record that is at most <see cref="ShareGroupSettings.OffsetResetDurationMs"/> old.</summary>
    ByDuration,
}

/// <summary>How the delay before the redelivery of a released record depends on its delivery count.</summary>
public enum ReleaseBackoffMode : byte
{
    Off,
    Fixed,
    Exponential,
}

/// <summary>
/// The effective delivery settings of one share group: its overrides within the broker's bounds, or the broker's defaults. Immutable.
/// </summary>
public sealed record ShareGroupSettings
{
    /// <summary>The prefix of a <c>share.auto.offset.reset</c> value that names a duration.</summary>
    public const string DurationPrefix = "by_duration:";

    private const int DefaultReleaseBackoffMs = 2_000;

    /// <summary><c>share.record.lock.duration.ms</c></summary>
    public int RecordLockDurationMs { get; init; }

    /// <summary><c>share.delivery.count.limit</c></summary>
    public int DeliveryCountLimit { get; init; }

    /// <summary><c>share.partition.max.record.locks</c></summary>
    public int MaxRecordLocks { get; init; }

    /// <summary>Whether <c>share.isolation.level</c> is <c>read_committed</c>.</summary>
    public bool IsReadCommitted { get; init; }

    /// <summary><c>share.renew.acknowledge.enable</c></summary>
    public bool AllowsRenew { get; init; }

    /// <summary><c>share.auto.offset.reset</c></summary>
    public ShareOffsetReset OffsetReset { get; init; }

    /// <summary>The duration of <see cref="ShareOffsetReset.ByDuration"/> in milliseconds; otherwise 0.</summary>
    public long OffsetResetDurationMs { get; init; }

    /// <summary><c>errors.deadletterqueue.topic.name</c>, or null if the group has no dead-letter topic.</summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary><c>errors.deadletterqueue.copy.record.enable</c></summary>
    public bool CopiesDeadLetterRecords { get; init; }

    /// <summary><c>share.release.backoff.mode</c></summary>
    public ReleaseBackoffMode ReleaseBackoffMode { get; init; }

    /// <summary><c>share.release.backoff.ms</c>: the fixed delay, or the first exponential delay.</summary>
    public int ReleaseBackoffMs { get; init; }

    /// <summary><c>share.release.backoff.max.ms</c>: the longest exponential delay. At least <see cref="ReleaseBackoffMs"/>.</summary>
    public int MaxReleaseBackoffMs { get; init; }

    /// <summary>Reads a group's settings. The result stays valid until <see cref="MetadataImage.Configs"/> is another instance.</summary>
    public static ShareGroupSettings From(MetadataImage image, ShareGroupConfig config, string groupId)
    {
        var overrides = new GroupOverrides(image, groupId);
        var reset = overrides.Find("share.auto.offset.reset") ?? "";
        var durationMs = reset.StartsWith(DurationPrefix, StringComparison.Ordinal)
            ? IsoDuration.ParseMs(reset.AsSpan(DurationPrefix.Length))
            : null;
        var limitMs = config.MaxReleaseBackoffMs;
        var backoffMs = overrides.GetInt("share.release.backoff.ms", Math.Min(DefaultReleaseBackoffMs, limitMs), (0, limitMs));
        return new ShareGroupSettings
        {
            RecordLockDurationMs = overrides.GetInt(
                "share.record.lock.duration.ms",
                config.RecordLockDurationMs,
                config.RecordLockDurationBoundsMs
            ),
            DeliveryCountLimit = overrides.GetInt("share.delivery.count.limit", config.DeliveryCountLimit, config.DeliveryCountLimitBounds),
            MaxRecordLocks = overrides.GetInt("share.partition.max.record.locks", config.MaxRecordLocks, config.MaxRecordLocksBounds),
            IsReadCommitted = overrides.Find("share.isolation.level") == "read_committed",
            AllowsRenew = overrides.GetBoolean("share.renew.acknowledge.enable", true),
            OffsetReset =
                durationMs is not null ? ShareOffsetReset.ByDuration
                : reset == "earliest" ? ShareOffsetReset.Earliest
                : ShareOffsetReset.Latest,
            OffsetResetDurationMs = durationMs ?? 0,
            DeadLetterTopic = overrides.Find("errors.deadletterqueue.topic.name") is { Length: > 0 } topic ? topic : null,
            CopiesDeadLetterRecords = overrides.GetBoolean("errors.deadletterqueue.copy.record.enable", false),
            ReleaseBackoffMode = overrides.Find("share.release.backoff.mode") switch
            {
                "fixed" => ReleaseBackoffMode.Fixed,
                "exponential" => ReleaseBackoffMode.Exponential,
                _ => ReleaseBackoffMode.Off,
            },
            ReleaseBackoffMs = backoffMs,
            MaxReleaseBackoffMs = overrides.GetInt("share.release.backoff.max.ms", limitMs, (backoffMs, limitMs)),
        };
    }
}
