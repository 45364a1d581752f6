using System.Globalization;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Declarations;

/// <summary>Defines which topics and topic keys a resource file manages. Stateless.</summary>
internal static class TopicRules
{
    /// <summary>The topic keys that name the topics to which a schedule topic writes.</summary>
    public static readonly string[] DestinationKeys = [ScheduleSettings.TargetKey, ScheduleSettings.CheckTopicKey];

    private static readonly string[] StateSuffixes =
    [
        "-changelog",
        "-repartition",
        "-subscription-registration-topic",
        "-subscription-response-topic",
        ".internal",
    ];

    private static readonly string[] StateParts =
    [
        "-KSTREAM-",
        "-KTABLE-",
        "dbhistory",
        "schema-changes",
        "schema-history",
        "schemahistory",
    ];

    /// <summary>The topic key for each key of a schedule's entry.</summary>
    public static IReadOnlyDictionary<string, string> ScheduleFields { get; } =
        new OrderedDictionary<string, string>
        {
            ["target"] = ScheduleSettings.TargetKey,
            ["delayMs"] = ScheduleSettings.DelayKey,
            ["maxDelayMs"] = ScheduleSettings.MaxDelayKey,
            ["checkTopic"] = ScheduleSettings.CheckTopicKey,
            ["checkAfterMs"] = ScheduleSettings.CheckAfterKey,
            ["checkIntervalMs"] = ScheduleSettings.CheckIntervalKey,
            ["checkAttempts"] = ScheduleSettings.CheckAttemptsKey,
        };

    /// <summary>Whether a name is conventional for the state of another program, such as Kafka Streams, Connect or MirrorMaker.</summary>
    public static bool LooksInternal(string topic) =>
        topic is ['_', ..]
        || Array.Exists(StateSuffixes, suffix => topic.EndsWith(suffix, StringComparison.Ordinal))
        || Array.Exists(StateParts, part => topic.Contains(part, StringComparison.Ordinal))
        || (
            topic.Split('-', '_', '.') is [.. var words, "config" or "configs" or "offset" or "offsets" or "status" or "statuses"]
            && Array.Exists(words, word => word is "connect" or "debezium" or "mirrormaker2" or "mm2")
        );

    /// <summary>Whether a key holds state that the cluster or another command maintains.</summary>
    public static bool IsManagedKey(string key) =>
        key.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal)
        || key.EndsWith(".throttled.replicas", StringComparison.Ordinal)
        || key == TieredTopics.HistoryKey;

    /// <summary>Compares two values of a key. Brokers report numbers, booleans and lists in their own spelling.</summary>
    public static bool AreEqual(string key, string declared, string? reported) =>
        declared == reported
        || (reported is not null && !DestinationKeys.Contains(key) && Normalize(declared).SequenceEqual(Normalize(reported)));

    private static IEnumerable<object> Normalize(string value) =>
        value
            .Split(',', StringSplitOptions.TrimEntries)
            .Select(
                object (item) =>
                    item switch
                    {
                        _ when long.TryParse(item, CultureInfo.InvariantCulture, out var whole) => whole,
                        _ when double.TryParse(item, NumberStyles.Float, CultureInfo.InvariantCulture, out var real) => real == (int)real
                            ? (object)(long)real
                            : real,
                        _ when bool.TryParse(item, out var flag) => flag,
                        _ => item,
                    }
            )
            .Distinct();
}
