using Barnabas.Base;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// The changes between two published images. They are found by comparing the images, so log batches and snapshots are handled alike.
/// Immutable; subscribers may keep it.
/// </summary>
public sealed class MetadataDelta
{
    internal MetadataDelta(MetadataImage before, MetadataImage after)
    {
        Before = before;
        After = after;
        ChangedTopics = before.Topics.ChangesTo(after.Topics);
        ChangedConfigs = before.Configs.ChangesTo(after.Configs);
    }

    /// <summary>The previously published image, or an empty image.</summary>
    public MetadataImage Before { get; }

    /// <summary>The current image.</summary>
    public MetadataImage After { get; }

    /// <summary>
    /// The IDs of topics that were created, deleted or changed. An unchanged partition is the same object in both images.
    /// </summary>
    public IReadOnlyCollection<Uuid> ChangedTopics { get; }

    /// <summary>The resources whose configuration changed.</summary>
    public IReadOnlyCollection<ConfigResource> ChangedConfigs { get; }

    /// <summary>Whether a snapshot replaced the log. If so, no record proves that a missing topic was deleted.</summary>
    public bool IsFromSnapshot { get; init; }

    public bool BrokersChanged => !ReferenceEquals(Before.Brokers, After.Brokers);
}
