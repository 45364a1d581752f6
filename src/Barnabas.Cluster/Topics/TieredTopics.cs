using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Topics;

/// <summary>Finds the topics that use tiered storage. Stateless.</summary>
public static class TieredTopics
{
    public const string EnableKey = "remote.storage.enable",
        DeleteOnDisableKey = "remote.log.delete.on.disable";

    /// <summary>The controller's note on a topic that is no longer tiered: <see cref="Ended"/> or <see cref="Compacted"/>.</summary>
    public const string HistoryKey = "barnabas.tier.history";

    /// <summary>The remote copies remain valid, and tiering can be enabled again. Brokers do not compact the topic.</summary>
    public const string Ended = "ended";

    /// <summary>The remote copies may have records that the replicas have removed. This state is final.</summary>
    public const string Compacted = "compacted";

    /// <summary>The feature that a broker with a store lists in its registration. Its level is always 0.</summary>
    public const string StoreFeature = "barnabas.tier.store";

    /// <summary>Returns whether the stored settings of a topic enable tiering.</summary>
    public static bool IsTiered(MetadataImage image, string topic) =>
        TopicFlags.IsTrue(image.Configs.Find(new(ConfigKind.Topic, topic), EnableKey));

    /// <summary>Returns whether a broker has announced a store.</summary>
    public static bool HasStore(BrokerImage broker) => broker.Features.Any(feature => feature.Name == StoreFeature);

    /// <summary>Selects the brokers without a store. Kafka's brokers announce none, so nothing is known until some broker does.</summary>
    public static List<int> ListBrokersWithoutStore(MetadataImage image, IEnumerable<int> ids)
    {
        var equipped = image.Brokers.Values.Where(HasStore).ToList();
        return equipped.Count == 0 ? [] : [.. ids.Except(equipped.Select(broker => broker.Id))];
    }

    /// <summary>Returns the names of the topics whose stored settings enable tiering.</summary>
    public static IEnumerable<string> List(MetadataImage image) =>
        image
            .Configs.All.Where(stored => stored.Resource.Kind == ConfigKind.Topic && TopicFlags.IsTrue(stored.Values.Find(EnableKey)))
            .Select(stored => stored.Resource.Name);
}
