using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>The controller's rules for schedule topics. Stateless.</summary>
public static class ScheduleTopics
{
    /// <summary>Returns the name of a topic's target, or null if the topic is not a schedule topic.</summary>
    public static string? FindTarget(MetadataImage image, string topic) =>
        image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic), ScheduleSettings.TargetKey)?.Trim();

    /// <summary>Validates a change to a topic's settings, and adds the locked values to the settings of a schedule topic.</summary>
    /// <param name="image">The metadata, including the earlier parts of the request.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="before">The settings before the change.</param>
    /// <param name="after">The settings after the change. Each value is valid for its key.</param>
    internal static ApiError Apply(RequestImage image, string topic, PersistentMap<string, string> before, Dictionary<string, string> after)
    {
        var oldTarget = before.Find(ScheduleSettings.TargetKey)?.Trim();
        var target = Find(after, ScheduleSettings.TargetKey);
        var problem = target is null ? CheckWithoutTarget(after) : CheckSettings(image.Current, topic, target, before, after);

        // The locked values outlast the removal of the target, so that retention does not delete the records that still wait.
        if (problem is null && (target ?? oldTarget) is not null)
        {
            problem = AddLockedValues(topic, oldTarget is null ? null : before, after);
        }

        return problem is null ? ApiError.None : new ApiError(ErrorCode.InvalidConfig, problem);
    }

    /// <summary>
    /// Converts a replace-all request for a schedule topic: the locked values stay, and the target must be repeated. Tools that predate
    /// the schedule keys would otherwise stop the releases without notice.
    /// </summary>
    internal static ApiError KeepOnReplace(string topic, List<ConfigChange> changes)
    {
        changes.RemoveAll(change => change.Kind == ConfigChangeKind.Delete && ScheduleSettings.LockedValues.ContainsKey(change.Key));
        return changes.Exists(change => change is { Kind: ConfigChangeKind.Delete, Key: ScheduleSettings.TargetKey })
            ? new ApiError(
                ErrorCode.InvalidConfig,
                $"AlterConfigs replaces all settings of the schedule topic '{topic}', but the request lacks {ScheduleSettings.TargetKey}. "
                    + "Include that key, or use IncrementalAlterConfigs."
            )
            : ApiError.None;
    }

    /// <summary>Checks that each partition of a schedule topic has a partition with the same number in the target.</summary>
    internal static ApiError CheckPartitions(string topic, int partitions, TopicImage target) =>
        partitions <= target.Partitions.Length
            ? ApiError.None
            : new ApiError(
                ErrorCode.InvalidConfig,
                $"The schedule topic '{topic}' has {partitions} partitions, but its target '{target.Name}' has only "
                    + $"{target.Partitions.Length}. A record is released to the partition with the same number, "
                    + "so add partitions to the target."
            );

    private static string? CheckWithoutTarget(Dictionary<string, string> values) =>
        values.Keys.Where(key => key.StartsWith("barnabas.schedule.", StringComparison.Ordinal)).ToList() is { Count: > 0 } keys
            ? $"{string.Join(", ", keys)} can be set only on a schedule topic. Set {ScheduleSettings.TargetKey}, or remove those keys too."
            : null;

    private static string? CheckSettings(
        MetadataImage image,
        string topic,
        string target,
        PersistentMap<string, string> before,
        Dictionary<string, string> after
    )
    {
        if (before.Find(ScheduleSettings.TargetKey) is null && CheckCanBecomeSchedule(image, topic) is { } problem)
        {
            return problem;
        }

        var defaults = new ScheduleSettings(target);
        var delayMs = ParseLong(Find(after, ScheduleSettings.DelayKey)) ?? defaults.DelayMs;
        var maxDelayMs = ParseLong(Find(after, ScheduleSettings.MaxDelayKey)) ?? defaults.MaxDelayMs;
        if (delayMs > maxDelayMs)
        {
            return $"{ScheduleSettings.DelayKey} ({delayMs}) must not exceed {ScheduleSettings.MaxDelayKey} ({maxDelayMs}).";
        }

        if (Find(after, ScheduleSettings.CheckTopicKey) == target)
        {
            return $"The check topic must differ from the target '{target}', whose consumers would receive uncommitted records.";
        }

        // A mirror repeats what its source has accepted, and may create the destinations later.
        if (MirrorTopicSettings.Read(after.GetValueOrDefault) is { IsReadOnly: true })
        {
            return null;
        }

        // An unchanged destination is not checked, so that the topic stays alterable after its target or check topic was deleted.
        foreach (var key in (ReadOnlySpan<string>)[ScheduleSettings.TargetKey, ScheduleSettings.CheckTopicKey])
        {
            if (Find(after, key) is { } name && name != before.Find(key)?.Trim() && CheckDestination(image, topic, name) is { } reason)
            {
                return $"Invalid value '{name}' for {key}: {reason}.";
            }
        }

        // TopicCreation checks the partitions of a new topic.
        return target != before.Find(ScheduleSettings.TargetKey)?.Trim() && image.Topics.Find(topic) is { } existing
            ? CheckPartitions(topic, existing.Partitions.Length, image.Topics.Find(target)!).Message
            : null;
    }

    private static string? CheckCanBecomeSchedule(MetadataImage image, string topic)
    {
        var schedules = image.Configs.Schedules;
        var reason =
            TopicNames.IsInternal(topic) ? "an internal topic"
            : schedules.WithTarget(topic).FirstOrDefault() is { } source ? $"the target of '{source}'"
            : schedules.WithCheckTopic(topic).FirstOrDefault() is { } holder ? $"the check topic of '{holder}'"
            : null;
        return reason is null ? null : $"The topic '{topic}' cannot be a schedule topic, because it is {reason}.";
    }

    private static string? CheckDestination(MetadataImage image, string topic, string name) =>
        TopicNames.Validate(name)
        ?? (
            name == topic ? "a schedule topic cannot write to itself"
            : TopicNames.IsInternal(name) || name == TopicNames.ClusterMetadata ? "the topic is internal"
            : image.Topics.Find(name) is null ? "the topic does not exist; create it first"
            : FindTarget(image, name) is not null ? "the topic is itself a schedule topic"
            : null
        );

    // The earlier settings are null if the topic was not a schedule topic. Deleting a value then resolves a conflict.
    private static string? AddLockedValues(string topic, PersistentMap<string, string>? before, Dictionary<string, string> after)
    {
        foreach (var (key, locked) in ScheduleSettings.LockedValues)
        {
            var value = Find(after, key);
            if (value is null && before?.Find(key) is not null)
            {
                return $"{key} cannot be deleted while '{topic}' is a schedule topic, which requires {key}={locked}.";
            }

            if (value is not null && value != locked && ParseLong(value)?.ToString(CultureInfo.InvariantCulture) != locked)
            {
                return $"The schedule topic '{topic}' requires {key}={locked}, but the value would be '{value}'. "
                    + (before is null ? $"Remove {key}, or use a new topic." : "Change it on the target instead.");
            }

            after[key] = locked;
        }

        return null;
    }

    private static string? Find(Dictionary<string, string> values, string key) => values.GetValueOrDefault(key)?.Trim();

    private static long? ParseLong(string? text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;
}
