using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Raft.ControllerRuntime;

/// <summary>Derives the controller's settings from the node's configuration. Stateless.</summary>
internal static class ControllerSettingsFactory
{
    /// <summary>Returns the controller's settings for this startup.</summary>
    /// <param name="config">The node's configuration.</param>
    /// <param name="live">The configuration that dynamic changes are validated against.</param>
    /// <param name="randomness">A source that only the controller uses.</param>
    /// <param name="clusterId">The cluster ID in the node's directories.</param>
    /// <param name="incarnationId">A random ID of this startup.</param>
    public static ControllerSettings Create(
        BrokerConfig config,
        LiveConfig live,
        Randomness randomness,
        string clusterId,
        Uuid incarnationId
    ) =>
        new()
        {
            NodeId = config.NodeId,
            IncarnationId = incarnationId,
            ClusterId = clusterId,
            BrokerSessionTimeoutMs = config.Quorum.BrokerSessionTimeoutMs,
            LogComparisonTimeoutMs = config.Int("barnabas.election.comparison.timeout.ms"),
            DefaultPartitions = config.Logs.Partitions,
            DefaultReplicationFactor = config.Logs.ReplicationFactor,
            InternalTopics = InternalTopicSettings.GetReplication(config),
            DefaultMinIsr = (int)config.Long("min.insync.replicas"),
            IsHealingEnabled = () => live.Broker.IsHealingEnabled,
            UncleanLeaderElectionEnabled = config.Boolean("unclean.leader.election.enable"),
            AutoLeaderRebalanceEnabled = config.Boolean("auto.leader.rebalance.enable"),
            LeaderImbalanceCheckIntervalMs = config.Long("leader.imbalance.check.interval.seconds") * 1000,
            TimelineIntervalMs = Math.Max(250, config.Long("remote.log.manager.task.interval.ms") / 3),
            CanDeleteTopics = config.Logs.DeleteTopics,
            Tokens = config.Tokens,
            ValidateConfig = (resource, current, changes) => ValidateConfigChange(live, resource, current, changes),
            Features = SupportedFeatures.All,
            Random = randomness,
        };

    private static ConfigOutcome ValidateConfigChange(
        LiveConfig live,
        ConfigResource resource,
        PersistentMap<string, string> current,
        IReadOnlyList<ConfigChange> changes
    ) =>
        resource.Kind switch
        {
            ConfigKind.Topic => ConfigEdits.Topic(live.Broker, current.Entries, changes),
            ConfigKind.Broker when resource.Name.Length > 0 && resource.Name != $"{live.Broker.NodeId}" => ConfigEdits.RemoteBroker(
                live.Broker,
                current.Entries,
                changes
            ),
            ConfigKind.Broker => ConfigEdits.Broker(live.Broker, resource.Name.Length == 0, current.Entries, changes),
            ConfigKind.Group => ConfigEdits.Group(live.Broker, current.Entries, changes),
            ConfigKind.ClientMetrics => ConfigEdits.ClientMetrics(current.Entries, changes),
            _ => new ConfigOutcome(ErrorCode.InvalidRequest, $"Unknown resource type {(int)resource.Kind}", null),
        };
}
