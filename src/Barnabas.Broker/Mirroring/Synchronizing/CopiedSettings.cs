using Barnabas.Broker.Config;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Schedules;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>
/// Selects the topic settings that a mirror copies: those that decide which records a topic has. The settings for durability and placement
/// belong to each cluster. Stateless.
/// </summary>
internal static class CopiedSettings
{
    // Kafka before 4.4 and earlier releases do not know these keys, so a topic gets them only if they are true.
    private static readonly string[] Switches = ["errors.deadletterqueue.group.enable", .. ValidationKeys.All];

    private static readonly string[] RetentionKeys = ["retention.ms", "retention.bytes"];

    private static readonly string[] RecordKeys =
    [
        "cleanup.policy",
        "min.compaction.lag.ms",
        "max.compaction.lag.ms",
        "delete.retention.ms",
        "max.message.bytes",
        "message.timestamp.type",
    ];

    private static readonly string[] ScheduleKeys =
    [
        ScheduleSettings.TargetKey,
        ScheduleSettings.DelayKey,
        ScheduleSettings.MaxDelayKey,
        ScheduleSettings.CheckTopicKey,
        ScheduleSettings.CheckAfterKey,
        ScheduleSettings.CheckIntervalKey,
        ScheduleSettings.CheckAttemptsKey,
    ];

    /// <summary>The keys to read from the source.</summary>
    public static IEnumerable<string> Keys => [.. RecordKeys, .. RetentionKeys, .. ScheduleKeys, .. Switches];

    /// <summary>Returns the changes that give a topic the source's settings. A null value deletes its key.</summary>
    /// <param name="config">The mirror.</param>
    /// <param name="source">The source's effective values, without the keys that the responding broker does not know.</param>
    /// <param name="local">The overrides of the local topic, or null for a new topic.</param>
    public static Dictionary<string, string?> GetChanges(
        MirrorConfig config,
        IReadOnlyDictionary<string, string?> source,
        PersistentMap<string, string>? local
    )
    {
        var isSchedule = source.GetValueOrDefault(ScheduleSettings.TargetKey) is [_, ..];
        var wanted = RecordKeys
            .Concat(config.HasOwnRetention && !isSchedule ? [] : RetentionKeys)
            .Where(key => source.GetValueOrDefault(key) is not null)
            .ToDictionary(key => key, key => source[key]);
        foreach (var key in ScheduleKeys.Where(source.ContainsKey))
        {
            wanted[key] = isSchedule && source[key] is [_, ..] value ? value : null;
        }

        foreach (var key in Switches.Where(source.ContainsKey))
        {
            wanted[key] = bool.TryParse(source[key], out var isEnabled) && isEnabled ? "true" : null;
        }

        CopiedTiering.FindExcessive(wanted, local).ForEach(key => wanted[key] = null);
        return wanted.Where(setting => local?.Find(setting.Key) != setting.Value).ToDictionary();
    }
}
