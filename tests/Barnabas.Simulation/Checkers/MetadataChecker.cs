using Barnabas.Cluster.Metadata;

namespace Barnabas.Simulation.Checkers;

/// <summary>Verifies that published metadata survives every restart. Owned by the simulator's thread.</summary>
internal sealed class MetadataChecker
{
    private MetadataImage? _last;
    private readonly HashSet<long> _producerIds = [];

    /// <summary>Records the image that the node had published when it exited.</summary>
    public void OnNodeExited(MetadataImage image) => _last = image;

    /// <summary>
    /// Verifies the image of a restarted node before it serves clients. Only topics whose deletion was requested may be missing.
    /// </summary>
    public void OnNodeOpened(MetadataImage image, IEnumerable<TopicModel> topics)
    {
        if (_last is not { } before)
        {
            return;
        }

        Invariant.MetadataDurable.Require(
            image.EndOffset > before.EndOffset,
            $"metadata was published up to offset {before.EndOffset}, but recovered only up to {image.EndOffset}"
        );
        foreach (var topic in before.Topics.All)
        {
            var recovered = image.Topics.Find(topic.Id);
            Invariant.MetadataDurable.Require(
                recovered is null
                    ? topics.Any(t => t.Id == topic.Id && t.IsDeleteRequested)
                    : Describe(recovered, image) == Describe(topic, before),
                $"topic {topic.Name} was published as {Describe(topic, before)} but is now "
                    + $"{(recovered is null ? "missing" : Describe(recovered, image))}"
            );
        }
    }

    /// <summary>Whether the producer ID has been assigned.</summary>
    public bool IsAssigned(long producerId) => _producerIds.Contains(producerId);

    /// <summary>Records an assigned producer ID and verifies that it is unique.</summary>
    public void OnProducerIdAssigned(long id) =>
        Invariant.UniqueProducerEpochs.Require(_producerIds.Add(id), $"producer ID {id} was assigned twice");

    private static string Describe(TopicImage topic, MetadataImage image)
    {
        var flushes = image
            .Configs.GetValues(new ConfigResource(ConfigKind.Topic, topic.Name))
            .Entries.FirstOrDefault(entry => entry.Key == "barnabas.flush.on.ack")
            .Value;
        return $"{topic.Name}, {topic.Partitions.Length} partitions, barnabas.flush.on.ack={flushes}";
    }
}
