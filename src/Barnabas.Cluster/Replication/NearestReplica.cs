using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Replication;

/// <summary>Where a consumer is. Immutable.</summary>
/// <param name="Rack">Its rack or zone.</param>
/// <param name="Listener">The name of the listener by which it reaches the brokers.</param>
public readonly record struct ConsumerPlace(string Rack, string Listener);

/// <summary>Chooses the replica that a consumer should read from, by the rule of Kafka's rack-aware selector. Stateless, for any thread.</summary>
public static class NearestReplica
{
    /// <summary>
    /// Of the replicas in sync in the consumer's rack which have the offset, the broker whose log is longest; null for the leader, also where there is
    /// none.
    /// </summary>
    /// <param name="place">Where the consumer is.</param>
    /// <param name="replica">The leader's.</param>
    /// <param name="image">Tells where brokers are.</param>
    /// <param name="offset">What the consumer wants next.</param>
    public static int? Find(in ConsumerPlace place, Replica replica, MetadataImage image, long offset)
    {
        var state = replica.State;
        if (image.Brokers.Find(state.LeaderId)?.Rack == place.Rack)
        {
            return null;
        }

        var (nearest, longest) = ((int?)null, -1L);
        foreach (var id in state.InSyncReplicas)
        {
            if (image.Brokers.Find(id) is { IsFenced: false } broker && broker.Rack == place.Rack && broker.Endpoint(place.Listener) is not null
                && replica.Followers.EndOfOneWith(id, offset) is var end && end > longest)
            {
                (nearest, longest) = (id, end);
            }
        }

        return nearest;
    }
}
