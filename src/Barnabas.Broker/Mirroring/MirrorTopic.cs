using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring;

/// <summary>A local topic that belongs to a mirror and is not promoted. Immutable.</summary>
internal sealed record MirrorTopic(TopicImage Image, MirrorTopicSettings Settings)
{
    public string Name => Image.Name;

    /// <summary>Returns the topics of a mirror, ordered by name.</summary>
    public static List<MirrorTopic> FindAll(MetadataImage image, string mirror) =>
        [
            .. from found in image.Configs.GetMirrorTopics()
            where found.Settings.Mirror == mirror && found.Settings.IsReadOnly
            let topic = image.Topics.Find(found.Topic)
            where topic is not null
            select new MirrorTopic(topic, found.Settings),
        ];

    /// <summary>Returns whether a later image still has this topic, with the same state and source.</summary>
    public bool IsCurrent(MetadataImage image) =>
        image.Topics.Find(Image.Id) is not null
        && image.Configs.FindMirrorTopic(Name) is { } latest
        && (latest.State, latest.SourceTopicId) == (Settings.State, Settings.SourceTopicId);
}
