using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.Metadata;

/// <summary>Converts an image to the records of a snapshot. Stateless.</summary>
public static class ImageRecords
{
    /// <summary>Returns all records, ordered so that each follows the records that it refers to.</summary>
    public static IEnumerable<MetadataRecord> FromImage(MetadataImage image)
    {
        var version = image.Features.MetadataVersion;
        return GetFeatureRecords(image.Features)
            .Concat(image.Brokers.Values.Select(broker => broker.ToRecord(version)))
            .Concat(version.HasControllerRegistration ? image.Controllers.Values.Select(controller => controller.ToRecord()) : [])
            .Concat(image.Topics.All.SelectMany(topic => GetTopicRecords(topic, version)))
            .Concat(image.Configs.All.SelectMany(GetConfigRecords))
            .Concat(image.Configs.Backups.All.Select(backup => CreateBackup(backup.TopicId, backup.Key, backup.Value)))
            .Concat(image.Lineage.Current is null ? [] : [image.Lineage.ToRecord()])
            .Concat(image.Security.Quotas.Select(quota => new MetadataRecord(ClientQuotaRecord.RecordType, 0, quota)))
            .Concat(GetRemainingRecords(image));
    }

    private static IEnumerable<MetadataRecord> GetFeatureRecords(FeaturesImage features)
    {
        // The metadata version comes first, because it determines how later records are read.
        if (features.HasMetadataVersion)
        {
            yield return CreateFeatureLevel(MetadataVersion.FeatureName, features.MetadataVersion.Level);
        }

        foreach (var feature in features.All)
        {
            if (feature.Name != MetadataVersion.FeatureName)
            {
                yield return CreateFeatureLevel(feature.Name, feature.Level);
            }
        }
    }

    /// <summary>Creates the record that sets a feature level.</summary>
    public static MetadataRecord CreateFeatureLevel(string name, short level) =>
        new(FeatureLevelRecord.RecordType, 0, new FeatureLevelRecord { Name = name, FeatureLevel = level });

    private static IEnumerable<MetadataRecord> GetTopicRecords(TopicImage topic, MetadataVersion version)
    {
        yield return new MetadataRecord(TopicRecord.RecordType, 0, new TopicRecord { Name = topic.Name, TopicId = topic.Id });
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            yield return topic.Partitions[i].ToRecord(topic.Id, i, version);
        }
    }

    /// <summary>Creates the record that sets a key, or deletes it if <paramref name="value"/> is null.</summary>
    public static MetadataRecord CreateConfig(ConfigResource resource, string key, string? value) =>
        new(
            ConfigRecord.RecordType,
            0,
            new ConfigRecord
            {
                ResourceType = (sbyte)resource.Kind,
                ResourceName = resource.Name,
                Name = key,
                Value = value,
            }
        );

    /// <summary>Creates the record that sets the backup of a topic key, or deletes it if <paramref name="value"/> is null.</summary>
    internal static MetadataRecord CreateBackup(Uuid topicId, string key, string? value) =>
        CreateConfig(ConfigResource.ClusterDefault, TopicSettingBackups.GetBrokerKey(topicId, key), value);

    private static IEnumerable<MetadataRecord> GetConfigRecords(ConfigImage config) =>
        config.Values.Entries.Select(entry => CreateConfig(config.Resource, entry.Key, entry.Value));

    private static IEnumerable<MetadataRecord> GetRemainingRecords(MetadataImage image)
    {
        if (image.NextProducerId > 0)
        {
            yield return new MetadataRecord(
                ProducerIdsRecord.RecordType,
                0,
                new ProducerIdsRecord
                {
                    BrokerId = -1,
                    BrokerEpoch = -1,
                    NextProducerId = image.NextProducerId,
                }
            );
        }

        foreach (var credential in image.Security.ScramCredentials)
        {
            yield return new MetadataRecord(UserScramCredentialRecord.RecordType, 0, credential);
        }

        foreach (var acl in image.Security.Acls)
        {
            yield return new MetadataRecord(AccessControlEntryRecord.RecordType, 0, acl);
        }

        foreach (var token in image.Security.DelegationTokens)
        {
            yield return new MetadataRecord(DelegationTokenRecord.RecordType, 0, token);
        }
    }
}
