using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Config.Dynamic;

/// <summary>
/// Finds settings that Kafka stored in the metadata and that this node cannot honor: tiered topics and dynamic security settings.
/// Stateless.
/// </summary>
internal static class StoredConfigCheck
{
    /// <summary>The topic key that enables tiered storage.</summary>
    public const string TieredTopicKey = "remote.storage.enable";

    private const string TieredStorageKey = "remote.log.storage.system.enable";
    private const int MaxNamedTopics = 100;

    /// <summary>Returns the error that prevents the node from starting with this metadata, or null.</summary>
    public static StartupException? Find(BrokerConfig config, MetadataImage image) =>
        (CheckTieredStorage(config, image) ?? CheckDynamicSettings(config, image)) is { } problem ? new StartupException(problem) : null;

    /// <summary>Checks a node that has no metadata yet, before it formats a directory or waits for a controller.</summary>
    /// <exception cref="StartupException">Tiered storage is enabled.</exception>
    public static void CheckNewNode(BrokerConfig config, IDisk disk)
    {
        if (CheckTieredStorageKey(config) is { } problem && !disk.FileExists(Path.Join(config.MetadataLogDir, MetaProperties.FileName)))
        {
            throw new StartupException(problem);
        }
    }

    /// <summary>Returns an error message for a security-relevant dynamic setting that has no effect; otherwise null.</summary>
    public static string? CheckSecuritySetting(BrokerConfig config, string name, string value) =>
        SafetyCriticalKeys.Validate(name, value)
        ?? (
            DynamicKeys.IsStaticSecurityKey(name) && !HasStaticValue(config, name, value)
                ? $"{name} differs from the static configuration, and Barnabas reads it only from there"
                : null
        );

    /// <summary>Returns an error message if the configuration enables tiered storage; otherwise null.</summary>
    public static string? CheckTieredStorageKey(BrokerConfig config) =>
        !config.Boolean(TieredStorageKey)
            ? null
            : $"{config.GetOrigin(TieredStorageKey)}: {TieredStorageKey} is true, but Barnabas does not support tiered storage. "
                + "Check that no topic has remote.storage.enable=true, then remove the setting";

    /// <summary>Returns an error message if a stored dynamic setting prevents the node from starting; otherwise null.</summary>
    public static string? CheckDynamicSetting(BrokerConfig config, string name, string value)
    {
        // A static value for the same key overrides an unsupported dynamic value, because deleting a dynamic setting requires a running
        // node.
        var isUnsupported = SafetyCriticalKeys.Validate(name, value) is not null;
        return (isUnsupported && config.Static.ContainsKey(name)) || CheckSecuritySetting(config, name, value) is not { } problem
            ? null
            : $"the dynamic configuration of broker {config.NodeId} cannot be applied: {problem}. Delete it with kafka-configs, or set "
                + $"{name} in the static configuration{(isUnsupported ? " to a supported or empty value" : " to the same value")}";
    }

    private static bool HasStaticValue(BrokerConfig config, string name, string value) =>
        config.Static.TryGetValue(name, out var setting) && ConfigRules.Items(setting.Value).SequenceEqual(ConfigRules.Items(value));

    // Opening a tiered partition would truncate its leader epochs to the local segments, after which Kafka cannot read the remote ones.
    private static string? CheckTieredStorage(BrokerConfig config, MetadataImage image)
    {
        var topics = image
            .Configs.All.Where(stored =>
                stored.Resource.Kind == ConfigKind.Topic
                && bool.TryParse(stored.Values.Find(TieredTopicKey), out var isTiered)
                && isTiered
                && image.Topics.Find(stored.Resource.Name)?.Partitions.Any(partition => HasLocalReplica(config, partition)) == true
            )
            .Select(stored => stored.Resource.Name)
            .Order(StringComparer.Ordinal)
            .ToList();
        if (topics.Count > 0)
        {
            var more = topics.Count > MaxNamedTopics ? $" and {topics.Count - MaxNamedTopics} more" : "";
            return "Barnabas does not support tiered storage, and this broker has replicas of topics with remote.storage.enable=true: "
                + $"{string.Join(", ", topics.Take(MaxNamedTopics))}{more}. Opening them would make their remote records unreadable. "
                + "Run Apache Kafka on this node, and reassign those replicas to other brokers or copy the topics to untiered ones";
        }

        return CheckTieredStorageKey(config);
    }

    // A replica that a reassignment is still adding does not count. Otherwise the broker could not start, and so would never learn that the
    // reassignment was canceled.
    private static bool HasLocalReplica(BrokerConfig config, PartitionImage partition) =>
        config.HasBroker
        && partition.Replicas.Contains(config.NodeId)
        && (!partition.AddingReplicas.Contains(config.NodeId) || partition.Isr.Contains(config.NodeId));

    private static string? CheckDynamicSettings(BrokerConfig config, MetadataImage image)
    {
        var self = new ConfigResource(ConfigKind.Broker, config.NodeId.ToString(CultureInfo.InvariantCulture));
        return image
            .Configs.GetValues(self)
            .Entries.Concat(image.Configs.GetValues(ConfigResource.ClusterDefault).Entries)
            .Select(entry => CheckDynamicSetting(config, entry.Key, entry.Value))
            .FirstOrDefault(problem => problem is not null);
    }
}
