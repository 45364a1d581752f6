using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Groups.Streams;

namespace Barnabas.Cluster.Groups;

/// <summary>The group coordinator's configuration, with Kafka's defaults. Immutable.</summary>
public sealed record GroupConfig
{
    /// <summary><c>group.min.session.timeout.ms</c></summary>
    public int MinSessionTimeoutMs { get; init; } = 6_000;

    /// <summary><c>group.max.session.timeout.ms</c></summary>
    public int MaxSessionTimeoutMs { get; init; } = 1_800_000;

    /// <summary><c>group.initial.rebalance.delay.ms</c>: how long a group that was empty waits for more members.</summary>
    public int InitialRebalanceDelayMs { get; init; } = 3_000;

    /// <summary><c>group.max.size</c>: the maximum number of members in a classic group.</summary>
    public int MaxGroupSize { get; init; } = int.MaxValue;

    /// <summary><c>offset.metadata.max.bytes</c>. Despite the name, Kafka counts UTF-16 code units.</summary>
    public int MaxOffsetMetadataLength { get; init; } = 4_096;

    /// <summary><c>offsets.retention.minutes</c>, in milliseconds.</summary>
    public long OffsetsRetentionMs { get; init; } = 10_080L * 60 * 1000;

    /// <summary><c>offsets.retention.check.interval.ms</c></summary>
    public long OffsetsRetentionCheckIntervalMs { get; init; } = 600_000;

    /// <summary>Whether <c>group.coordinator.rebalance.protocols</c> includes <c>consumer</c>.</summary>
    public bool OffersConsumerProtocol { get; init; } = true;

    /// <summary><c>group.consumer.*</c></summary>
    public ConsumerGroupConfig Consumer { get; init; } = new();

    /// <summary><c>group.share.*</c></summary>
    public ShareGroupConfig Share { get; init; } = new();

    /// <summary>Whether <c>group.coordinator.rebalance.protocols</c> includes <c>streams</c>.</summary>
    public bool OffersStreamsProtocol { get; init; } = true;

    /// <summary><c>group.streams.*</c></summary>
    public StreamsGroupConfig Streams { get; init; } = new();

    /// <summary>The maximum number of records in one expiration or deletion decision. The rest follow in the next decision.</summary>
    public int MaxRecordsPerDecision { get; init; } = 1_000;
}
