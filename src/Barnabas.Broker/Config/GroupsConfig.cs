using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;

namespace Barnabas.Broker.Config;

/// <summary>The settings of group coordinators and committed offsets. Immutable and thread-safe.</summary>
public sealed class GroupsConfig
{
    internal GroupsConfig(BrokerConfig config)
    {
        Coordinator = new GroupConfig
        {
            InitialRebalanceDelayMs = config.Int("group.initial.rebalance.delay.ms"),
            MinSessionTimeoutMs = config.Int("group.min.session.timeout.ms"),
            MaxSessionTimeoutMs = config.Int("group.max.session.timeout.ms"),
            MaxGroupSize = config.Int("group.max.size"),
            MaxOffsetMetadataLength = config.Int("offset.metadata.max.bytes"),
            OffsetsRetentionMs = config.Long("offsets.retention.minutes") * 60_000L,
            OffsetsRetentionCheckIntervalMs = config.Long("offsets.retention.check.interval.ms"),
            OffersConsumerProtocol = config.Items("group.coordinator.rebalance.protocols").Contains("consumer"),
            Consumer = Consumer(config),
        };
        OffsetsTopicPartitions = config.Int(InternalTopics.ConsumerOffsets.PartitionsKey);
    }

    /// <summary>The settings passed to the group coordinators.</summary>
    public GroupConfig Coordinator { get; }

    /// <summary>The number of partitions that the offsets topic is created with.</summary>
    public int OffsetsTopicPartitions { get; }

    private static ConsumerGroupConfig Consumer(BrokerConfig config)
    {
        var policy = config.Text("group.consumer.migration.policy")!.ToUpperInvariant();
        return new ConsumerGroupConfig
        {
            AllowsUpgrade = policy is "UPGRADE" or "BIDIRECTIONAL",
            AllowsDowngrade = policy is "DOWNGRADE" or "BIDIRECTIONAL",
            Assignors = [.. config.Items("group.consumer.assignors").Select(GetAssignorName)],
            MaxGroupSize = config.Int("group.consumer.max.size"),
            HeartbeatIntervalMs = config.Int("group.consumer.heartbeat.interval.ms"),
            HeartbeatIntervalBoundsMs = Bounds(config, "heartbeat.interval.ms"),
            SessionTimeoutMs = config.Int("group.consumer.session.timeout.ms"),
            SessionTimeoutBoundsMs = Bounds(config, "session.timeout.ms"),
            AssignmentIntervalMs = config.Int("group.consumer.assignment.interval.ms"),
            AssignmentIntervalBoundsMs = Bounds(config, "assignment.interval.ms"),
            PatternRefreshIntervalMs = config.Int("group.consumer.regex.refresh.interval.ms"),
        };
    }

    private static (int Min, int Max) Bounds(BrokerConfig config, string key) =>
        (config.Int($"group.consumer.min.{key}"), config.Int($"group.consumer.max.{key}"));

    // Kafka's built-in assignors may also be specified by class name.
    private static string GetAssignorName(string assignor) => assignor switch
    {
        "org.apache.kafka.coordinator.group.assignor.UniformAssignor" => "uniform",
        "org.apache.kafka.coordinator.group.assignor.RangeAssignor" => "range",
        _ => assignor,
    };
}
