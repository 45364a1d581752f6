using Barnabas.Client.Consuming.Membership;

namespace Barnabas.Client.Consuming;

/// <summary>The validated settings of a consumer. Immutable.</summary>
internal sealed record ConsumerSettings
{
    /// <summary>The group settings, or null without a group.</summary>
    public MemberSettings? Member { get; init; }

    public bool UsesConsumerProtocol { get; init; }

    public OffsetReset Reset { get; init; } = OffsetReset.Latest;

    /// <summary>
    /// Whether the application did not set <see cref="Reset"/>. The consumer then warns when the default skips existing records.
    /// </summary>
    public bool IsResetDefault { get; init; }

    public int MaxPollRecords { get; init; } = int.MaxValue;

    public HandlerOrder HandlerOrder { get; init; }

    public Action<TopicPartition, long>? OnPartitionEnd { get; init; }

    /// <summary>The interval between two measurements of the lag.</summary>
    public int LagIntervalMs { get; init; } = 5000;

    public bool AllowAutoCreateTopics { get; init; }

    public bool ExcludeInternalTopics { get; init; } = true;

    public long ResetDurationMs { get; init; }

    /// <summary>The interval between automatic commits, or 0 to disable them.</summary>
    public int AutoCommitIntervalMs { get; init; } = 5000;

    public bool ReadsCommitted { get; init; }

    public bool CheckCrcs { get; init; } = true;

    /// <summary>The maximum time between reads before the consumer leaves its group.</summary>
    public int MaxPollIntervalMs { get; init; } = 300_000;

    public int MaxFetchWaitMs { get; init; } = 500;

    public int MinFetchBytes { get; init; } = 1;

    public int MaxFetchBytes { get; init; } = 50 << 20;

    public int MaxPartitionFetchBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The prefetch limit for all partitions together. It can be exceeded by one batch, because brokers always return a whole first batch.
    /// </summary>
    public int MaxBufferedBytes { get; init; } = 64 << 20;

    /// <summary>The maximum size of one decompressed batch.</summary>
    public int MaxDecompressedBytes { get; init; } = 256 << 20;

    public string? Rack { get; init; }

    /// <summary>The time limit of application calls that have no timeout parameter.</summary>
    public int CallTimeoutMs { get; init; } = 60_000;

    /// <summary>The time limit of disposal.</summary>
    public int CloseTimeoutMs { get; init; } = 5000;
}
