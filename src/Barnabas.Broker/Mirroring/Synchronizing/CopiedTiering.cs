using System.Globalization;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>
/// Gives a mirror topic the tiering settings that it lacks. The target's own values stay, and tiering never ends, because that deletes
/// records. Stateless.
/// </summary>
internal static class CopiedTiering
{
    private const string LocalPrefix = "local.";

    private static readonly string[] LocalKeys = ["local.retention.ms", "local.retention.bytes"];

    /// <summary>The keys to read from the source.</summary>
    public static IEnumerable<string> Keys => [TieredTopics.EnableKey, .. LocalKeys];

    /// <summary>Returns the settings to add to a topic whose source has these effective values.</summary>
    public static Dictionary<string, string?> GetAdditions(
        BrokerConfig broker,
        IReadOnlyDictionary<string, string?> source,
        PersistentMap<string, string> local
    )
    {
        var isDeclined =
            local.Find(TieredTopics.HistoryKey) is not null || !TopicFlags.IsTrue(local.Find(TieredTopics.EnableKey) ?? "true");
        if (isDeclined || !TierSettings.IsEnabled(broker) || !TopicFlags.IsTrue(source.GetValueOrDefault(TieredTopics.EnableKey)))
        {
            return [];
        }

        var effective = broker.GetTopicConfig(local.Entries);
        var hasOwnLimit = LocalKeys.Any(key => local.Find(key) is not null || Parse(effective.Value(key)) >= 0);
        return LocalKeys
            .Where(key =>
                !hasOwnLimit
                && Parse(source.GetValueOrDefault(key)) >= 0
                && !Exceeds(source[key], effective.Value(key[LocalPrefix.Length..]))
            )
            .Concat(local.Find(TieredTopics.EnableKey) is null ? [TieredTopics.EnableKey] : [])
            .ToDictionary(key => key, key => source[key]);
    }

    /// <summary>Returns the local retentions that exceed a new total retention, with which the controller would reject it.</summary>
    public static List<string> FindExcessive(Dictionary<string, string?> wanted, PersistentMap<string, string>? local) =>
        [.. LocalKeys.Where(key => Exceeds(local?.Find(key), wanted.GetValueOrDefault(key[LocalPrefix.Length..])))];

    private static bool Exceeds(string? local, string? total) => Parse(total) is >= 0 and var limit && Parse(local) > limit;

    private static long Parse(string? value) => long.TryParse(value, CultureInfo.InvariantCulture, out var number) ? number : -1;
}
