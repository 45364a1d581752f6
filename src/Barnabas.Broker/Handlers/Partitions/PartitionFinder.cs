using Barnabas.Base;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.ReplicaSelection;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>The current leader of a partition, for a client that contacted the wrong broker. Immutable.</summary>
/// <param name="NodeId">The leader's ID, or -1 if there is no leader.</param>
/// <param name="Epoch">The leader epoch.</param>
/// <param name="Endpoint">The leader's address on the client's listener, or null if it has none.</param>
/// <param name="Rack">The leader's rack, or null.</param>
internal sealed record PartitionLeader(int NodeId, int Epoch, NodeEndpoint? Endpoint, string? Rack);

/// <summary>
/// Resolves a partition to its local replica, or to the error that Kafka returns if there is none. Stateless; safe for any thread.
/// </summary>
/// <param name="replicas">The replicas on this broker.</param>
/// <param name="image">Returns the latest metadata, which distinguishes a partition on another broker from one that does not exist.</param>
internal sealed class PartitionFinder(ReplicaTable replicas, Func<MetadataImage> image)
{
    /// <summary>The leader epoch that a client sends if it knows none.</summary>
    public const int AnyEpoch = -1;

    /// <summary>The replicas on this broker. Produce and Fetch check here first, and consult the metadata only on a miss.</summary>
    public ReplicaTable LocalReplicas => replicas;

    /// <summary>The latest committed metadata.</summary>
    public MetadataImage Image => image();

    /// <summary>Whether the topic exists in the metadata.</summary>
    public bool IsTopicKnown(string topic) => image().Topics.Find(topic) is not null;

    /// <summary>
    /// Finds the local leader replica. Returns UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH,
    /// UNKNOWN_LEADER_EPOCH or KAFKA_STORAGE_ERROR on failure.
    /// </summary>
    public ErrorCode FindLeader(string topic, int partition, int leaderEpoch, out Replica replica)
    {
        var error = Find(topic, partition, leaderEpoch, out replica);
        return error == ErrorCode.None && !replica.State.IsLeader ? ErrorCode.NotLeaderOrFollower : error;
    }

    /// <summary>Like <see cref="FindLeader"/>, but also accepts a follower. Used by debugging tools.</summary>
    public ErrorCode Find(string topic, int partition, int leaderEpoch, out Replica replica)
    {
        var local = replicas.Find(topic, partition);
        replica = local!;
        if (local is null)
        {
            return GetMissingReplicaError(topic, partition);
        }

        // A negative epoch other than -1 counts as stale here, unlike in Fetch.
        if (leaderEpoch < AnyEpoch)
        {
            return local.Failure?.Error ?? ErrorCode.FencedLeaderEpoch;
        }

        var error = local.CheckLeader(leaderEpoch);
        return error == ErrorCode.NotLeaderOrFollower && local is { Failure: null, IsRecovering: false } ? ErrorCode.None : error;
    }

    /// <summary>Returns the name of a topic, or null if the ID is unknown.</summary>
    public string? FindTopicName(Uuid topicId) => image().Topics.Find(topicId)?.Name;

    /// <summary>
    /// Returns the error for a partition that is not on this broker: UNKNOWN_TOPIC_ID if the topic name is null, NOT_LEADER_OR_FOLLOWER if
    /// the partition exists, and otherwise UNKNOWN_TOPIC_OR_PARTITION.
    /// </summary>
    /// <param name="topic">The topic name, or null if <see cref="FindTopicName"/> could not resolve the ID.</param>
    /// <param name="partition">The partition index.</param>
    public ErrorCode GetMissingReplicaError(string? topic, int partition) =>
        topic is null ? ErrorCode.UnknownTopicId
        : image().Topics.Find(topic)?.Find(partition) is null ? ErrorCode.UnknownTopicOrPartition
        : ErrorCode.NotLeaderOrFollower;

    /// <summary>
    /// Whether a broker is a follower of the partition and its broker epoch is not stale. A negative broker epoch is never stale.
    /// </summary>
    public bool IsFollower(Uuid topicId, int partition, int brokerId, long brokerEpoch)
    {
        var metadata = image();
        return metadata.Topics.Find(topicId)?.Find(partition) is { } found
            && found.Replicas.Contains(brokerId)
            && found.Leader != brokerId
            && (brokerEpoch < 0 || metadata.Brokers.Find(brokerId)?.Epoch <= brokerEpoch);
    }

    /// <summary>
    /// Returns the broker from which a consumer at this location should fetch, or null if the consumer is not redirected.
    /// </summary>
    public int? FindPreferredReadReplica(in ConsumerLocation location, Replica replica, long offset) =>
        NearestReplica.Find(location, replica, image(), offset);

    /// <summary>Returns the unfenced followers of a partition that this broker leads.</summary>
    public IEnumerable<int> GetLiveFollowers(Replica replica)
    {
        var metadata = image();
        return metadata
            .Topics.Find(replica.TopicId)
            ?.Find(replica.Partition.Partition)
            ?.Replicas.Where(id => id != replica.State.LeaderId && metadata.Brokers.Find(id) is { IsFenced: false })
            ?? [];
    }

    /// <summary>Returns the leader of a partition according to the metadata, or null if the partition is unknown.</summary>
    /// <param name="topic">The topic name, or null for an unknown topic ID.</param>
    /// <param name="partition">The partition index.</param>
    /// <param name="listener">The client's listener, for which the leader's address is returned.</param>
    public PartitionLeader? FindCurrentLeader(string? topic, int partition, string listener)
    {
        var metadata = image();
        if (topic is null || metadata.Topics.Find(topic)?.Find(partition) is not { } found)
        {
            return null;
        }

        var leader = metadata.Brokers.Find(found.Leader) is { IsFenced: false } broker ? broker : null;
        return new PartitionLeader(found.Leader, found.LeaderEpoch, leader?.FindEndpoint(listener), leader?.Rack);
    }
}
