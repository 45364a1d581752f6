using Barnabas.Base;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// The promoted ends of topics that were detached from their mirrors. Their logs still contain the source's batches, so a replica that
/// rebuilds its producer state must forget the source's producers there. The offsets are cluster-wide broker keys, because Kafka and
/// earlier releases reject changes to a topic with an unknown key. Stateless.
/// </summary>
public static class DetachedTopics
{
    /// <summary>The start of the keys, which the topic ID follows.</summary>
    internal const string Prefix = "barnabas.detached.";

    /// <summary>Returns the promoted end of each partition that a detached topic had at its promotion; otherwise an empty list.</summary>
    public static IReadOnlyList<long> GetPromotedEnds(MetadataImage image, string topic) =>
        image.Topics.Find(topic) is { } found
            ? MirrorTopicSettings.ReadOffsets(Prefix + found.Id, key => image.Configs.Find(ConfigResource.ClusterDefault, key)) ?? []
            : [];

    /// <summary>Returns the records that store a topic's promoted ends.</summary>
    internal static IEnumerable<MetadataRecord> Store(Uuid topicId, IEnumerable<long> promotedEnds) =>
        MirrorTopicSettings
            .FormatOffsets(Prefix + topicId, promotedEnds)
            .Select(entry => ImageRecords.CreateConfig(ConfigResource.ClusterDefault, entry.Key, entry.Value));

    /// <summary>Returns the records that remove a topic's promoted ends, if it has any.</summary>
    internal static IEnumerable<MetadataRecord> Remove(MetadataImage image, TopicImage topic) =>
        MirrorTopicSettings
            .FormatOffsets(Prefix + topic.Id, GetPromotedEnds(image, topic.Name))
            .Select(entry => ImageRecords.CreateConfig(ConfigResource.ClusterDefault, entry.Key, null));
}
