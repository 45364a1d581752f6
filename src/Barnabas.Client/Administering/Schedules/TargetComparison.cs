using System.Globalization;
using Barnabas.Base;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>Finds the differences between a schedule topic and its target that break a producer's expectations. Stateless.</summary>
internal static class TargetComparison
{
    // For each key, whether a higher value is more durable. True counts as 1.
    private static readonly Dictionary<string, bool> IsHigherBetter = new(StringComparer.Ordinal)
    {
        ["min.insync.replicas"] = true,
        ["unclean.leader.election.enable"] = false,
        ["barnabas.flush.on.ack"] = true,
        ["flush.messages"] = false,
        ["flush.ms"] = false,
    };

    /// <summary>The topic keys that determine which failures an acknowledged record survives.</summary>
    public static IEnumerable<string> DurabilityKeys => IsHigherBetter.Keys;

    /// <summary>Describes a difference in the partition counts with its remedy, or returns null.</summary>
    public static string? ComparePartitions(TopicInfo schedule, TopicInfo target)
    {
        var count = schedule.Partitions.Count;
        var targetCount = target.Partitions.Count;
        if (count == targetCount)
        {
            return null;
        }

        return $"{schedule.Name} has {count} partition{(count == 1 ? "" : "s")}, but its target {target.Name} has {targetCount}, so "
            + (
                count < targetCount
                    ? "a released record can reach another partition than other records with its key: "
                        + $"run 'barnabas topic alter {schedule.Name} --partitions {targetCount}'"
                    : $"some of its records cannot be released: run 'barnabas topic alter {target.Name} --partitions {count}'"
            );
    }

    /// <summary>Describes each way in which the schedule topic is less durable than its target, with the remedy.</summary>
    public static IEnumerable<string> CompareDurability(
        TopicInfo schedule,
        ScheduleTopicConfig scheduleConfig,
        TopicInfo target,
        ScheduleTopicConfig targetConfig
    )
    {
        var prefix = $"{schedule.Name} can lose records that its target {target.Name} would keep, because";
        var replicas = CountReplicas(schedule);
        var targetReplicas = CountReplicas(target);
        if (replicas < targetReplicas)
        {
            yield return $"{prefix} its replication factor is {replicas} instead of {targetReplicas}: "
                + "add replicas with 'barnabas cluster reassign'";
        }

        var missing = targetConfig
            .Durability.Where(setting =>
                scheduleConfig.Durability.TryGetValue(setting.Key, out var own) && IsWeaker(setting.Key, own.Value, setting.Value.Value)
            )
            .Select(setting => $"{setting.Key}={setting.Value.Value}")
            .Order(StringComparer.Ordinal)
            .ToList();
        if (missing.Count > 0)
        {
            yield return $"{prefix} its settings are weaker: run 'barnabas config set topic {schedule.Name} {string.Join(' ', missing)}'";
        }
    }

    /// <summary>Returns why the durability settings of a topic cannot be compared with those of its target, or null.</summary>
    public static string? ExplainUnreadable(string schedule, ScheduleTopicConfig targetConfig) =>
        targetConfig.Error == ErrorCode.None
            ? null
            : $"{schedule} may be less durable than its target, whose configuration cannot be read: "
                + (
                    targetConfig.Error == ErrorCode.TopicAuthorizationFailed
                        ? $"that needs DescribeConfigs on topic:{targetConfig.Topic}"
                        : targetConfig.Error.ProtocolName()
                );

    /// <summary>Returns the lowest replica count of a topic's partitions.</summary>
    public static int CountReplicas(TopicInfo topic) => topic.Partitions.Min(partition => partition.Replicas.Count);

    /// <summary>Returns whether a value of one of the <see cref="DurabilityKeys"/> survives fewer failures than another.</summary>
    public static bool IsWeaker(string key, string value, string other) =>
        IsHigherBetter[key] ? ToNumber(value) < ToNumber(other) : ToNumber(value) > ToNumber(other);

    private static long? ToNumber(string value)
    {
        if (bool.TryParse(value, out var flag))
        {
            return flag ? 1 : 0;
        }

        return long.TryParse(value, CultureInfo.InvariantCulture, out var number) ? number : null;
    }
}
