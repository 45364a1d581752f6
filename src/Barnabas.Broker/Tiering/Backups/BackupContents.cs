using Barnabas.Base.Bytes;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>Selects what a backup contains. Only settings that are known not to be secrets leave the cluster. Stateless.</summary>
internal static class BackupContents
{
    private static readonly string[] RetentionKeys =
    [
        "cleanup.policy",
        "retention.ms",
        "retention.bytes",
        "local.retention.ms",
        "local.retention.bytes",
    ];

    public static ClusterBackup Create(MetadataImage image, BrokerConfig config, IEnumerable<Replica> replicas, long nowMs) =>
        new(
            nowMs,
            image.TimestampMs,
            image.EndOffset,
            image.NextProducerId,
            [.. image.Topics.All.Select(topic => DescribeTopic(image, config, topic))],
            [.. ImageRecords.FromImage(image with { Topics = TopicsImage.Empty }).Where(IsIncluded).Select(Encode)],
            [.. ListOmitted(image).Distinct()],
            [
                .. from replica in replicas
                where replica.State is { IsLeader: true, Config.Tiering: not null }
                select new LogBackup(replica.TopicId, replica.Partition.Partition, replica.View.HighWatermark),
            ],
            HasToken: image.Lineage.Current is not null
        );

    private static TopicBackup DescribeTopic(MetadataImage image, BrokerConfig config, TopicImage topic)
    {
        var settings = image.Configs.GetValues(new(ConfigKind.Topic, topic.Name)).Entries;
        var effective = config.GetTopicConfig(settings);
        return new(
            topic.Name,
            topic.Id,
            topic.Partitions.Length,
            topic.Partitions.Select(partition => partition.Replicas.Length - partition.RemovingReplicas.Length).DefaultIfEmpty().Max(),
            topic.Partitions.Select(partition => partition.LeaderEpoch).DefaultIfEmpty().Max(),
            settings.Where(setting => IsPortableTopicKey(setting.Key)).ToDictionary(),
            effective.Log.Tiering is null || TopicNames.HoldsBrokerState(topic.Name)
                ? null
                : RetentionKeys.ToDictionary(key => key, key => effective.Value(key)!)
        );
    }

    // The others describe logs and replicas that a restored cluster does not have.
    private static bool IsPortableTopicKey(string key) =>
        !key.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal)
        && !key.EndsWith(".throttled.replicas", StringComparison.Ordinal)
        && key != TieredTopics.HistoryKey;

    private static bool IsPortableBrokerKey(string broker, string key) =>
        broker == "" && ConfigLoader.Find(key) is { IsSensitive: false, Update: ConfigUpdate.ClusterWide };

    private static bool IsIncluded(MetadataRecord record) =>
        record.Message switch
        {
            ConfigRecord { ResourceType: (sbyte)ConfigKind.Broker } setting => IsPortableBrokerKey(setting.ResourceName, setting.Name),
            ConfigRecord setting => (ConfigKind)setting.ResourceType is ConfigKind.Group or ConfigKind.ClientMetrics,
            var other => other is FeatureLevelRecord or AccessControlEntryRecord or ClientQuotaRecord,
        };

    private static IEnumerable<string> ListOmitted(MetadataImage image) =>
        [
            .. image.Security.ScramCredentials.Select(credential => $"the SCRAM user {credential.Name}"),
            .. image.Security.DelegationTokens.Select(_ => "the delegation tokens"),
            .. from config in image.Configs.All
            where config.Resource.Kind == ConfigKind.Broker
            from setting in config.Values.Entries
            where !IsPortableBrokerKey(config.Resource.Name, setting.Key)
            where !setting.Key.StartsWith(DecommissionKeys.RemovedPrefix, StringComparison.Ordinal)
            select MirrorKeys.ParseBrokerKey(setting.Key)?.Mirror is { } mirror
                ? $"the mirror {mirror}, whose topics become ordinary, writable topics"
                : $"the setting {setting.Key} of {(config.Resource.Name == "" ? "all brokers" : $"broker {config.Resource.Name}")}",
        ];

    private static byte[] Encode(MetadataRecord record)
    {
        using var writer = new ByteWriter();
        record.Write(writer);
        return writer.Written.ToArray();
    }
}
