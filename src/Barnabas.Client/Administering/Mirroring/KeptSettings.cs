using System.Globalization;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Client.Administering.Mirroring;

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
        return SettingList.Format(entries.Where(IsKept).Select(entry => KeyValuePair.Create(entry.Name, entry.Value!))
            .Append(new(MirrorKeys.ReplicationFactor, factor)));
    }

    private static bool IsKept(ConfigEntry entry) => entry is { Source: ConfigSource.Topic, Value: not null }
        && !entry.Name.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal)
        && !entry.Name.StartsWith("barnabas.schedule.", StringComparison.Ordinal)
        && !entry.Name.EndsWith(".throttled.replicas", StringComparison.Ordinal);
}
