namespace Barnabas.Cluster.Metadata;

/// <summary>
/// Checks whether a leader's snapshot can be a later state of this node's metadata. Snapshots do not identify their history, and the
/// cluster ID proves nothing, because a wiped controller can be given the same ID. The check therefore uses counters that never decrease,
/// and random IDs that unrelated histories never share. Stateless.
/// </summary>
public static class MetadataLineage
{
    /// <summary>Returns the evidence that <paramref name="snapshot"/> belongs to a different history, or null if there is none.</summary>
    /// <param name="committed">The newest local image that is known to be committed.</param>
    /// <param name="latest">The image at the end of the local log.</param>
    /// <param name="snapshot">The leader's snapshot.</param>
    /// <param name="nodeId">This node's ID.</param>
    public static string? FindConflict(MetadataImage committed, MetadataImage latest, MetadataImage snapshot, int nodeId)
    {
        if ((FindBrokerConflict(committed, snapshot) ?? FindPartitionConflict(committed, snapshot)) is { } conflict)
        {
            return conflict;
        }

        if (snapshot.Epoch < committed.Epoch)
        {
            return $"its snapshot ends in epoch {snapshot.Epoch}, but epoch {committed.Epoch} is committed";
        }

        if (snapshot.NextProducerId < committed.NextProducerId)
        {
            return "its snapshot lacks committed producer ids";
        }

        return latest.Topics.Count > 0 && !AreRelated(latest, snapshot, nodeId)
            ? $"its snapshot has neither this node's registration nor any of its topics, such as {latest.Topics.All.First().Name}"
            : null;
    }

    // A broker epoch is the offset of the registration, so a committed image contains every registration below its end offset.
    private static string? FindBrokerConflict(MetadataImage committed, MetadataImage snapshot)
    {
        foreach (var broker in snapshot.Brokers.Values)
        {
            if (broker.Epoch < committed.EndOffset && committed.Brokers.Find(broker.Id)?.IncarnationId != broker.IncarnationId)
            {
                return $"its snapshot registers broker {broker.Id} at offset {broker.Epoch}, which contradicts the committed records";
            }
        }

        return null;
    }

    private static string? FindPartitionConflict(MetadataImage committed, MetadataImage snapshot)
    {
        foreach (var topic in committed.Topics.All)
        {
            if (snapshot.Topics.Find(topic.Id) is not { } other)
            {
                continue;
            }

            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var known = topic.Partitions[i];
                if (
                    other.Find(i) is not { } offered
                    || offered.PartitionEpoch < known.PartitionEpoch
                    || offered.LeaderEpoch < known.LeaderEpoch
                )
                {
                    return $"its snapshot lacks committed changes of {topic.Name}-{i}";
                }
            }
        }

        return null;
    }

    // Other brokers' registrations count as evidence only if this node has no registration, because a Kafka broker registers with any
    // controller that has its cluster ID.
    private static bool AreRelated(MetadataImage local, MetadataImage snapshot, int nodeId) =>
        local.Topics.All.Any(topic => snapshot.Topics.Find(topic.Id) is not null)
        || (
            local.Brokers.Find(nodeId) is { } localBroker
                ? IsIn(snapshot, localBroker)
                : local.Brokers.Values.Any(broker => IsIn(snapshot, broker))
        );

    private static bool IsIn(MetadataImage image, BrokerImage broker) =>
        image.Brokers.Find(broker.Id) is { } other && (broker.Directories.IsEmpty || broker.Directories.Any(other.Directories.Contains));
}
