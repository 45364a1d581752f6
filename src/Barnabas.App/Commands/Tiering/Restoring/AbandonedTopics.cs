using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Topics;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>Finds the topics and partitions that a start on old or empty directories has removed from the backup. Stateless.</summary>
internal static class AbandonedTopics
{
    /// <summary>Returns the backup's topics, with those that the operator has chosen. Adds the differences to the plan.</summary>
    public static List<TopicBackup> Merge(RestorePlan plan, List<StoredPartition> stored, HistoryChoices choices)
    {
        var topics = plan.Backup.Topics.ToDictionary(topic => topic.Name);
        var counts = stored.CountBy(partition => partition.Name.TopicId).ToDictionary();
        var used = stored
            .Select(partition => partition.FindLastUpload(choices.GetTimeMs(partition.Name.Topic)))
            .Where(copy => copy is not null)
            .OrderByDescending(copy => copy!.Origin.UploadedMs)
            .Select(copy => copy!.Segment.Partition)
            .DistinctBy(name => name.Topic);
        foreach (var (name, id, _) in used)
        {
            var known = topics.GetValueOrDefault(name);
            if (known?.Id != id || known.Retention is null)
            {
                // Any limit would be a guess that deletes records.
                Dictionary<string, string> settings = new()
                {
                    [TieredTopics.EnableKey] = "true",
                    ["cleanup.policy"] = "delete",
                    ["retention.ms"] = "-1",
                    ["retention.bytes"] = "-1",
                };
                var factor = known?.ReplicationFactor ?? topics.Values.Max(topic => (int?)topic.ReplicationFactor) ?? 1;
                topics[name] = new(name, id, counts[id], factor, known?.LeaderEpoch ?? 0, settings, []);
                plan.Changes.Add(
                    $"The topic {name} returns with the ID {id}{(known is null ? "" : ", and replaces the one in the backup")}. "
                        + "Its retention is unlimited, also on the local disk. "
                        + "Set its configuration, ACLs and group offsets again."
                );
            }
            else if (known.Partitions < counts[id])
            {
                topics[name] = known with { Partitions = counts[id] };
                plan.Changes.Add($"The topic {name} gets {counts[id]} partitions instead of {known.Partitions}.");
            }
        }

        return [.. topics.Values];
    }
}
