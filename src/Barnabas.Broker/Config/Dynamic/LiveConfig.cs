using Barnabas.Cluster.LogManagement.CleanerScheduling;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Schemas;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Records.Validation;
using Barnabas.Protocol.Schedules.Validation;

namespace Barnabas.Broker.Config.Dynamic;

/// <summary>
/// The current configuration, including dynamic settings. Owned by the metadata loop, which notifies it before all other subscribers; any
/// thread may read it.
/// </summary>
internal sealed class LiveConfig : IMetadataSubscriber
{
    private readonly BrokerConfig _startupConfig;
    private readonly LogOverrides _overrides;
    private BrokerConfig _broker;

    /// <summary>Creates an instance without dynamic settings.</summary>
    public LiveConfig(BrokerConfig startupConfig, LogOverrides? overrides = null)
    {
        _startupConfig = startupConfig;
        _overrides = overrides ?? LogOverrides.None;
        _broker = startupConfig;
    }

    /// <summary>The current broker configuration.</summary>
    public BrokerConfig Broker => Volatile.Read(ref _broker);

    /// <summary>The current log cleaner settings.</summary>
    public CleanerSettings Cleaner => _overrides.Cleaner(Broker.Logs.Cleaner);

    /// <summary>Called on the metadata loop after the configuration has been replaced.</summary>
    public Action<BrokerConfig>? Changed { get; set; }

    /// <summary>Returns a topic's record policy, given the one that its settings imply. Set it before the first log is opened.</summary>
    public Func<MetadataImage, string, RecordPolicy?, RecordPolicy?> ExtendPolicy { get; set; } = static (_, _, policy) => policy;

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        if (delta.ChangedConfigs.Any(resource => resource.Kind == ConfigKind.Broker))
        {
            var configs = delta.After.Configs;
            var name = _startupConfig.NodeId.ToString(System.Globalization.CultureInfo.InvariantCulture);
            Volatile.Write(
                ref _broker,
                _startupConfig.WithDynamic(
                    configs.GetValues(ConfigResource.ClusterDefault).Entries,
                    configs.GetValues(new ConfigResource(ConfigKind.Broker, name)).Entries
                )
            );
            Changed?.Invoke(Broker);
        }
    }

    /// <summary>Returns whether a replica outside the ISR may become the leader of the topic's partitions.</summary>
    public bool AllowsUncleanElection(MetadataImage image, string topic)
    {
        const string Key = "unclean.leader.election.enable";
        return image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), Key) is { } value
            ? value.AsSpan().Trim().Equals("true", StringComparison.OrdinalIgnoreCase)
            : Broker.Boolean(Key);
    }

    /// <summary>Returns the log configuration of a topic.</summary>
    public LogConfig GetLogConfig(MetadataImage image, string topic)
    {
        var resource = new ConfigResource(ConfigKind.Topic, topic);
        var log = Broker.GetTopicConfig(image.Configs.GetValues(resource).Entries).Log;

        // A synced record is of no use if a power failure loses the transaction or the offset commit that belongs to it. And a coordinator
        // that has synced the end of a transaction never sends its markers again.
        if (image.Configs.RequestsSyncs || Broker.TopicDefaults.Log.SyncsRecords)
        {
            var isOwnChoice = image.Configs.Find(resource, "barnabas.flush.on.ack") is not null;
            log =
                log.SyncsRecords ? log
                : TopicNames.IsInternal(topic) && !isOwnChoice ? log with { FlushOnAck = true }
                : log with { SyncsMarkers = true };
        }

        // A topic that has joined a mirror again has the ends of its next promotion instead.
        log =
            log.Mirror is null && DetachedTopics.GetPromotedEnds(image, topic) is [_, ..] ends
                ? log with
                {
                    ProducerResetOffsets = ends,
                }
                : log;

        // The broker's log.retention.bytes would otherwise delete the positions of idle share groups. The coordinator trims this topic.
        log = topic == SharePartitionKey.StateTopic ? log with { RetentionBytes = -1 } : log;

        // Local segments are deleted on the strength of these records, so neither a power failure nor a cleanup may remove them.
        // A full disk must accept them, or it could never be freed.
        log =
            topic == TopicNames.RemoteLogMetadata
                ? log with
                {
                    FlushOnAck = true,
                    MayUseDiskReserve = true,
                    Cleanup = CleanupPolicy.None,
                }
                : log;

        // The ID of a schema that a power failure has lost would be assigned again.
        log = topic == InternalTopics.Schemas.Name ? log with { FlushOnAck = true, Supersedes = SchemaRecord.Supersedes } : log;

        // A Kafka controller may not know that the topic is replayed from the local log.
        log =
            log.Tiering is not null && TopicNames.HoldsBrokerState(topic)
                ? log with
                {
                    Tiering = null,
                    RemoteCleanup = RemoteCleanup.None,
                }
                : log;
        var policy = ExtendPolicy(image, topic, image.Configs.Schedules.IsTarget(topic) ? TargetRecordPolicy.Instance : null);
        return _overrides.Log(policy is null ? log : log with { RecordPolicy = policy });
    }
}
