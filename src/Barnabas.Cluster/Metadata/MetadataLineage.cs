namespace Barnabas.Cluster.Metadata;

/// <summary>
/// Checks whether a snapshot can descend from the metadata that a node has. Snapshots do not name their ancestors, and the cluster id
/// proves nothing: a wiped controller can be given the same id. The check uses counters that never decrease and random ids that
/// unrelated histories never share. Stateless.
/// </summary>
public static class MetadataLineage
{
    /// <summary>Returns why <paramref name="snapshot"/> belongs to another history, or null if nothing shows that.</summary>
    /// <param name="committed">The newest local image that is known to be committed.</param>
    /// <param name="latest">The image at the end of the local log.</param>
    /// <param name="snapshot">The leader's snapshot.</param>
    /// <param name="nodeId">This node.</param>
    public static string? FindConflict(MetadataImage committed, MetadataImage latest, MetadataImage snapshot, int nodeId) =>
        FindBrokerConflict(committed, snapshot) ?? FindPartitionConflict(committed, snapshot)
        ?? (snapshot.Epoch < committed.Epoch ? $"its snapshot ends in epoch {snapshot.Epoch}, but epoch {committed.Epoch} is committed"
            : snapshot.NextProducerId < committed.NextProducerId ? "its snapshot lacks committed producer ids"
            : latest.Topics.Count > 0 && !AreRelated(latest, snapshot, nodeId)
                ? $"its snapshot has neither this node's registration nor any of its topics, such as {latest.Topics.All.First().Name}"
                : null);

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
                if (other.Find(i) is not { } offered || offered.PartitionEpoch < known.PartitionEpoch
                    || offered.LeaderEpoch < known.LeaderEpoch)
                {
                    return $"its snapshot lacks committed changes of {topic.Name}-{i}";
                }
            }
        }

        return null;
    }

    // Other brokers count only for a node without a registration: a Kafka broker registers with any controller that has its cluster id.
    private static bool AreRelated(MetadataImage local, MetadataImage snapshot, int nodeId) =>
        local.Topics.All.Any(topic => snapshot.Topics.Find(topic.Id) is not null)
        || (local.Brokers.Find(nodeId) is { } localBroker
            ? IsIn(snapshot, localBroker)
            : local.Brokers.Values.Any(broker => IsIn(snapshot, broker)));

    private static bool IsIn(MetadataImage image, BrokerImage broker) =>
        image.Brokers.Find(broker.Id) is { } other && (broker.Directories.IsEmpty || broker.Directories.Any(other.Directories.Contains));
}
