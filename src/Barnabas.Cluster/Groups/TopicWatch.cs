using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups;

/// <summary>
/// Remembers the metadata that last matched a group's topic hash, so that heartbeats recompute the hash only after a change. Soft state,
/// owned by the coordinator's loop.
/// </summary>
internal sealed class TopicWatch
{
    private TopicsImage? _topics;
    private object? _brokers;

    /// <summary>Whether the topics and brokers are unchanged since the last check.</summary>
    public bool IsUnchanged(MetadataImage image) => ReferenceEquals(_topics, image.Topics) && ReferenceEquals(_brokers, image.Brokers);

    /// <summary>Forces the next check.</summary>
    public void Reset() => _topics = null;

    /// <summary>Records that the image matches the group's topic hash.</summary>
    public void MarkChecked(MetadataImage image)
    {
        _topics = image.Topics;
        _brokers = image.Brokers;
    }
}
