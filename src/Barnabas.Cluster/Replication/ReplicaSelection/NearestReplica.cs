using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Replication.ReplicaSelection;

/// <summary>A consumer's location. Immutable.</summary>
/// <param name="Rack">The consumer's rack or zone.</param>
/// <param name="Listener">The listener through which it connects.</param>
public readonly record struct ConsumerLocation(string Rack, string Listener);

/// <summary>Chooses a consumer's preferred read replica, as Kafka's rack-aware selector does. Stateless and thread-safe.</summary>
public static class NearestReplica
{
    /// <summary>
    /// Returns the in-sync replica in the consumer's rack that has the offset and the longest log. Returns null if the consumer should read
    /// from the leader. <paramref name="replica"/> is the leader's replica.
    /// </summary>
    public static int? Find(in ConsumerLocation location, Replica replica, MetadataImage image, long offset)
    {
        var state = replica.State;
        if (image.Brokers.Find(state.LeaderId)?.Rack == location.Rack)
        {
            return null;
        }

        var nearest = (int?)null;
        var longest = -1L;
        foreach (var id in state.Isr)
        {
            if (
                image.Brokers.Find(id) is { IsFenced: false } broker
                && broker.Rack == location.Rack
                && broker.FindEndpoint(location.Listener) is not null
                && replica.Followers.GetEndOffsetIfContains(id, offset) is var end
                && end > longest
            )
            {
                nearest = id;
                longest = end;
            }
        }

        return nearest;
    }
}
