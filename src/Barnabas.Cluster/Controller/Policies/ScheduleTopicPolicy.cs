using System.Globalization;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Controller.Policies;

/// <summary>The controller's rules for schedule topics. Stateless.</summary>
internal sealed class ScheduleTopicPolicy : TopicPolicy
{
    /// <summary>Validates a change to a topic's settings, and adds the locked values to the settings of a schedule topic.</summary>
    public override ApiError Apply(SettingsChange change)
    {
        if (change.Resource is not { Kind: ConfigKind.Topic, Name: var topic })
        {
            return ApiError.None;
        }

        var before = change.Before;
        var after = change.After;
        var oldTarget = before.Find(ScheduleSettings.TargetKey)?.Trim();
        var target = Find(after, ScheduleSettings.TargetKey);
        var problem = target is null ? CheckWithoutTarget(after) : CheckSettings(change.Request.Current, topic, target, before, after);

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
    public override ApiError ApplyToReplacement(MetadataImage image, string topic, List<ConfigChange> changes)
    {
        if (image.Configs.FindScheduleTarget(topic) is null)
        {
            return ApiError.None;
        }

        changes.RemoveAll(change => change.Kind == ConfigChangeKind.Delete && ScheduleSettings.LockedValues.ContainsKey(change.Key));
        return changes.Exists(change => change is { Kind: ConfigChangeKind.Delete, Key: ScheduleSettings.TargetKey })
            ? new ApiError(
                ErrorCode.InvalidConfig,
                $"AlterConfigs replaces all settings of the schedule topic '{topic}', but the request lacks {ScheduleSettings.TargetKey}. "
                    + "Include that key, or use IncrementalAlterConfigs."
            )
            : ApiError.None;
    }

    /// <inheritdoc/>
    public override IEnumerable<KeyValuePair<string, string>> GetLockedValues(MetadataImage image, string topic) =>
        image.Configs.FindScheduleTarget(topic) is null ? [] : ScheduleSettings.LockedValues;

    /// <summary>A schedule topic depends on its target.</summary>
    public override string? FindDependency(CreateTopicsRequest.CreatableTopic topic) =>
        topic.Configs.FindLast(config => config.Name == ScheduleSettings.TargetKey)?.Value?.Trim();

    /// <summary>A target that is recreated needs a partition for each partition of its schedule topics.</summary>
    public override int GetMinDefaultPartitions(MetadataImage image, string topic) =>
        image.Configs.Schedules.WithTarget(topic).Max(schedule => image.Topics.Find(schedule)?.Partitions.Length) ?? 0;

    /// <inheritdoc/>
    public override ApiError CheckCreation(RequestImage image, CreateTopicsRequest.CreatableTopic topic, int partitions) =>
        FindDependency(topic) is { } name && image.Current.Topics.Find(name) is { } target
            ? CheckPartitions(topic.Name, partitions, target)
            : ApiError.None;

    /// <summary>If a target must grow, so do all its schedule topics. Keys then have the same partition in all of them.</summary>
    public override IEnumerable<string> FindLinkedTopics(MetadataImage image, string topic, int partitions)
    {
        var target = image.Configs.FindScheduleTarget(topic) ?? topic;
        return image.Topics.Find(target)?.Partitions.Length < partitions ? [target, .. image.Configs.Schedules.WithTarget(target)] : [];
    }

    /// <summary>Checks that each partition of a schedule topic has a partition with the same number in the target.</summary>
    private static ApiError CheckPartitions(string topic, int partitions, TopicImage target) =>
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
        if (before.Find(ScheduleSettings.TargetKey) is null && TopicRoles.FindConflict(image, topic, TopicRole.Schedule) is { } conflict)
        {
            return $"The topic '{topic}' cannot be a schedule topic, because it is {conflict}.";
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
            if (Find(after, key) is { } name && name != before.Find(key)?.Trim() && CheckDestination(image, topic, key, name) is { } reason)
            {
                return $"Invalid value '{name}' for {key}: {reason}.";
            }
        }

        // CheckCreation checks the partitions of a new topic.
        return target != before.Find(ScheduleSettings.TargetKey)?.Trim() && image.Topics.Find(topic) is { } existing
            ? CheckPartitions(topic, existing.Partitions.Length, image.Topics.Find(target)!).Message
            : null;
    }

    private static string? CheckDestination(MetadataImage image, string topic, string key, string name)
    {
        if (name == topic)
        {
            return "a schedule topic cannot write to itself";
        }

        var role = key == ScheduleSettings.TargetKey ? TopicRole.ScheduleTarget : TopicRole.CheckTopic;
        if (TopicRoles.FindConflict(image, name, role) is { } conflict)
        {
            return $"the topic is {conflict}";
        }

        return TopicNames.Validate(name) ?? (image.Topics.Find(name) is null ? "the topic does not exist; create it first" : null);
    }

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
