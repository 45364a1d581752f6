using Barnabas.Cluster.Metadata;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Mirroring.Synchronizing;

/// <summary>
/// What the last synchronization of each promoted topic could not do. No later round repeats those notes. Owned by the mirrors' loop.
/// </summary>
internal sealed class PromotionNotes
{
    private readonly SortedDictionary<string, IReadOnlyList<string>> _byTopic = new(StringComparer.Ordinal);

    /// <summary>The notes of all topics, each once.</summary>
    public IEnumerable<string> Texts => _byTopic.Values.Distinct().SelectMany(texts => texts).Distinct();

    /// <summary>Replaces the notes of a topic.</summary>
    public void Set(string topic, IReadOnlyList<string> texts) => _byTopic[topic] = texts;

    /// <summary>Removes the notes of the topics that were deleted, or follow a source again.</summary>
    public void RemoveOutdated(MetadataImage image) =>
        _byTopic
            .Keys.Where(topic => image.Configs.FindMirrorTopic(topic)?.State is not (MirrorState.Promoting or MirrorState.Promoted))
            .ToList()
            .ForEach(topic => _byTopic.Remove(topic));
}
