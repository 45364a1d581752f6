using System.Globalization;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>Keeps a restored cluster from deleting history at its first start, unless the plan says so. Owned by the planner.</summary>
internal sealed class RestoredRetention(RestorePlan plan, BrokerConfig config, bool keepsExpired)
{
    private readonly BrokerConfig _restored = config.WithDynamic(
        plan.Records.Select(record => record.Message)
            .OfType<ConfigRecord>()
            .Where(setting => setting.ResourceType == (sbyte)ConfigKind.Broker)
            .ToDictionary(setting => setting.Name, setting => setting.Value!),
        []
    );

    /// <summary>Returns a topic's new settings, and adds their consequences to the plan.</summary>
    public Dictionary<string, string> Adjust(TopicBackup topic)
    {
        var settings = new Dictionary<string, string>(topic.Settings);
        if (topic.Retention is null)
        {
            return settings;
        }

        foreach (var (key, stored) in topic.Retention)
        {
            // A tiered topic can inherit compaction from the default, but ignores it, and must not set it.
            var value =
                key == "cleanup.policy" ? string.Join(',', stored.Split(',', StringSplitOptions.TrimEntries).Except(["compact"])) : stored;
            var fallback = _restored.TopicDefaults.Value(key)!;
            var isNeeded = key is "retention.ms" or "retention.bytes" ? GetReach(value) > GetReach(fallback) : value != fallback;
            if (isNeeded && settings.TryAdd(key, value))
            {
                plan.Changes.Add($"The topic {topic.Name} gets {key}={value}, because this node's default is {fallback}.");
            }
        }

        var log = _restored.GetTopicConfig(settings).Log;
        var cutoffMs =
            log.RetentionMs >= 0 && log.Cleanup.HasFlag(CleanupPolicy.Delete)
                ? SystemClock.Instance.WallMs - log.RetentionMs
                : long.MinValue;
        List<string> expired =
        [
            .. from index in Enumerable.Range(0, topic.Partitions)
            let partition = plan.Partitions[(topic.Id, index)]
            let end = partition.Ranges.TakeWhile(range => range.Segment.MaxTimestampMs < cutoffMs).LastOrDefault().End
            where end > 0
            select $"the expired records of {partition.Name} before offset {end}, which the first start deletes without --keep-expired",
        ];
        if (keepsExpired && expired.Count > 0)
        {
            settings["retention.ms"] = "-1";
            settings["local.retention.ms"] = log.Tiering is { IsCopyDisabled: false } tiering ? $"{tiering.LocalRetentionMs}" : "-2";
            plan.Changes.Add($"The topic {topic.Name} gets retention.ms=-1 instead of {log.RetentionMs}, and keeps its local retention.");
        }

        plan.Losses.AddRange(keepsExpired ? [] : expired);
        return settings;
    }

    // Orders the values of a retention limit by how much they keep.
    private static long GetReach(string value) =>
        long.TryParse(value, CultureInfo.InvariantCulture, out var limit) && limit >= 0 ? limit : long.MaxValue;
}
