using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>Who leads a partition and where, for a client that asked the wrong node. Immutable.</summary>
/// <param name="NodeId">-1 for nobody.</param>
/// <param name="Epoch">The leader epoch.</param>
/// <param name="Endpoint">The leader's address for the listener that was asked; null where clients cannot reach it.</param>
/// <param name="Rack">The leader's rack, or null.</param>
internal sealed record PartitionLeader(int NodeId, int Epoch, NodeEndpoint? Endpoint, string? Rack);

/// <summary>Finds the replica that a request names, or Kafka's error for there being none. Stateless, for any thread.</summary>
/// <param name="replicas">What this broker holds.</param>
/// <param name="image">The newest metadata, which tells a partition that is elsewhere from one that does not exist.</param>
internal sealed class PartitionFinder(ReplicaTable replicas, Func<MetadataImage> image)
{
    /// <summary>The epoch of a client that does not know one.</summary>
    public const int AnyEpoch = -1;

    /// <summary>What this broker holds. Produce and Fetch look here first, and ask for the metadata only where there is nothing.</summary>
    public ReplicaTable Held => replicas;

    /// <summary>True when the metadata knows the topic.</summary>
    public bool IsTopicKnown(string topic) => image().Topics.Find(topic) is not null;

    /// <summary>
    /// The replica that leads. Errors: UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH,
    /// KAFKA_STORAGE_ERROR.
    /// </summary>
    public ErrorCode FindLeader(string topic, int partition, int leaderEpoch, out Replica replica)
    {
        var error = Find(topic, partition, leaderEpoch, out replica);
        return error == ErrorCode.None && !replica.State.IsLeader ? ErrorCode.NotLeaderOrFollower : error;
    }

    /// <summary>As <see cref="FindLeader"/>, but whoever leads: for tools that look into a follower.</summary>
    public ErrorCode Find(string topic, int partition, int leaderEpoch, out Replica replica)
    {
        var held = replicas.Find(topic, partition);
        replica = held!;
        if (held is null)
        {
            return AbsenceOf(topic, partition);
        }

        // Unlike in Fetch, any other negative epoch is an old one.
        if (leaderEpoch < AnyEpoch)
        {
            return held.Failure?.Error ?? ErrorCode.FencedLeaderEpoch;
        }

        var error = held.CheckLeader(leaderEpoch);
        return error == ErrorCode.NotLeaderOrFollower && held.Failure is null ? ErrorCode.None : error;
    }

    /// <summary>The name of a topic that the metadata has, or null.</summary>
    public string? NameOf(Uuid topicId) => image().Topics.Find(topicId)?.Name;

    /// <summary>
    /// Why a partition is not on this broker: UNKNOWN_TOPIC_ID without a name, NOT_LEADER_OR_FOLLOWER where the metadata has it, else
    /// UNKNOWN_TOPIC_OR_PARTITION.
    /// </summary>
    /// <param name="topic">The topic's name, or null for an id that <see cref="NameOf"/> did not know.</param>
    /// <param name="partition">Its number.</param>
    public ErrorCode AbsenceOf(string? topic, int partition) =>
        topic is null ? ErrorCode.UnknownTopicId
        : image().Topics.Find(topic)?.Find(partition) is null ? ErrorCode.UnknownTopicOrPartition
        : ErrorCode.NotLeaderOrFollower;

    /// <summary>
    /// True for a broker that has a replica of the partition and does not lead it, and has not started anew since this epoch of it; -1 for any.
    /// </summary>
    public bool IsFollower(Uuid topicId, int partition, int brokerId, long brokerEpoch)
    {
        var metadata = image();
        return metadata.Topics.Find(topicId)?.Find(partition) is { } found && found.Replicas.Contains(brokerId) && found.Leader != brokerId
            && (brokerEpoch < 0 || metadata.Brokers.Find(brokerId)?.Epoch <= brokerEpoch);
    }

    /// <summary>As <see cref="NearestReplica.Find"/>, by the newest metadata.</summary>
    public int? NearestTo(in ConsumerPlace place, Replica replica, long offset) => NearestReplica.Find(place, replica, image(), offset);

    /// <summary>The other brokers that have a replica of a partition which this one leads, and are alive.</summary>
    public IEnumerable<int> OthersAlive(Replica replica)
    {
        var metadata = image();
        return metadata.Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition)?.Replicas
            .Where(id => id != replica.State.LeaderId && metadata.Brokers.Find(id) is { IsFenced: false }) ?? [];
    }

    /// <summary>Who leads a partition by the metadata; null for a partition that it does not have.</summary>
    /// <param name="topic">The topic's name, or null as in <see cref="AbsenceOf"/>.</param>
    /// <param name="partition">Its number.</param>
    /// <param name="listener">The name of the listener that was asked: the address given is of the same one.</param>
    public PartitionLeader? LeaderOf(string? topic, int partition, string listener)
    {
        var metadata = image();
        if (topic is null || metadata.Topics.Find(topic)?.Find(partition) is not { } found)
        {
            return null;
        }

        var leader = metadata.Brokers.Find(found.Leader) is { IsFenced: false } broker ? broker : null;
        return new PartitionLeader(found.Leader, found.LeaderEpoch, leader?.Endpoint(listener), leader?.Rack);
    }
}
