using Barnabas.Cluster.Controller.Policies;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Repairs what a controller of Kafka or of an older release does not maintain: the backups of topic settings, and the locked values of
/// topic policies. Runs when a controller becomes active. Stateless.
/// </summary>
public static class TopicSettingsRepair
{
    /// <summary>Keeps a batch far below the 8 MiB that Kafka fetches from the metadata log.</summary>
    internal const int MaxRecords = 10_000;

    /// <summary>Adds the next records of the repair. Returns whether more may remain.</summary>
    public static bool Decide(ControllerStateMachine stateMachine, Decision<MetadataRecord> decision)
    {
        var image = stateMachine.Image;
        foreach (
            var record in RemoveObsoleteBackups(image)
                .Concat(image.Configs.All.SelectMany(config => Repair(image, config)))
                .Take(MaxRecords)
        )
        {
            decision.Add(record);
        }

        return decision.Count == MaxRecords;
    }

    private static IEnumerable<MetadataRecord> RemoveObsoleteBackups(MetadataImage image) =>
        image
            .Configs.Backups.All.Where(backup =>
                image.Topics.Find(backup.TopicId) is not { } topic
                || image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic.Name), backup.Key) is null
            )
            .Select(backup => ImageRecords.CreateBackup(backup.TopicId, backup.Key, null));

    private static IEnumerable<MetadataRecord> Repair(MetadataImage image, ConfigImage config)
    {
        if (config.Resource.Kind != ConfigKind.Topic || image.Topics.Find(config.Resource.Name) is not { } topic)
        {
            return [];
        }

        var backups = config
            .Values.Entries.Where(entry =>
                TopicSettingBackups.IsBackedUp(entry.Key) && image.Configs.Backups.Find(topic.Id, entry.Key) != entry.Value
            )
            .Select(entry => ImageRecords.CreateBackup(topic.Id, entry.Key, entry.Value));
        var repairs = TopicPolicy
            .All.SelectMany(policy => policy.GetLockedValues(image, topic.Name))
            .Where(locked => config.Values.Find(locked.Key) != locked.Value)
            .Select(locked => ImageRecords.CreateConfig(config.Resource, locked.Key, locked.Value));
        return backups.Concat(repairs);
    }
}
