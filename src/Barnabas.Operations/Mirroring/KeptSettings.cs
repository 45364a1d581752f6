using System.Globalization;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>
/// The key of a mirror that holds a topic's settings while the topic is deleted and copied again. The brokers apply it when they create the
/// topic, so an interrupted command loses nothing. Stateless.
/// </summary>
internal static class KeptSettings
{
    /// <summary>Returns the key for a topic.</summary>
    public static string GetKey(string topic) => $"{MirrorKeys.TopicSettings}.{topic}";

    /// <summary>Returns the value for a topic.</summary>
    public static async Task<string> ReadAsync(Admin admin, TopicInfo topic, CancellationToken cancellationToken)
    {
        // A partition has additional replicas while it is reassigned.
        var factor = topic.Partitions.Min(partition => partition.Replicas.Count).ToString(CultureInfo.InvariantCulture);
        var entries = await admin.Configs.DescribeAsync(ConfigResource.Topic(topic.Name), cancellationToken).ConfigureAwait(false);
        return SettingList.Format(
            entries
                .Where(IsKept)
                .Select(entry => KeyValuePair.Create(entry.Name, entry.Value!))
                .Append(new(MirrorKeys.ReplicationFactor, factor))
        );
    }

    /// <summary>Sets the overrides that the new copy lacks, because a broker of an earlier version has created it.</summary>
    /// <param name="admin">The cluster.</param>
    /// <param name="topic">The new copy.</param>
    /// <param name="kept">The result of <see cref="ReadAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public static async Task RestoreAsync(Admin admin, string topic, string kept, CancellationToken cancellationToken)
    {
        var entries = await admin.Configs.DescribeAsync(ConfigResource.Topic(topic), cancellationToken).ConfigureAwait(false);
        var missing = SettingList
            .Parse(kept)
            .ExceptBy(entries.Where(IsKept).Select(entry => entry.Name).Append(MirrorKeys.ReplicationFactor), pair => pair.Key)
            .ToDictionary(pair => pair.Key, string? (pair) => pair.Value);
        if (missing.Count > 0)
        {
            await admin.Configs.SetAsync(ConfigResource.Topic(topic), missing, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool IsKept(ConfigEntry entry) =>
        entry is { Source: ConfigSource.Topic, Value: not null }
        && !entry.Name.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal)
        && !entry.Name.StartsWith("barnabas.schedule.", StringComparison.Ordinal)
        && !entry.Name.EndsWith(".throttled.replicas", StringComparison.Ordinal);
}
