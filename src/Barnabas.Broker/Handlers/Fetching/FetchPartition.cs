using System.Text;
using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// A client's fetch parameters for one partition, retained across the fetches of a session. Owned by the fetch that holds the session.
/// </summary>
internal sealed class FetchPartition
{
    private long _fetchOffset;
    private long _gapEndOffset = -1;
    private Permissions? _authorizedBy;
    private ReplicaWatch? _watch;

    /// <summary>The UTF-8 topic name from the request. Empty if the request uses topic IDs.</summary>
    public byte[] TopicName { get; set; } = [];

    /// <summary>The topic ID. Zero if the request uses topic names.</summary>
    public Uuid TopicId { get; set; }

    public int Partition { get; set; }

    /// <summary>The partition's place in the serving order of its session. Lower ranks are served first.</summary>
    public long Rank { get; set; }

    /// <summary>Whether the current or next fetch of the session visits the partition.</summary>
    public bool IsActive { get; set; }

    /// <summary>Whether the partition is among the session's <see cref="PendingHighWatermarks"/>.</summary>
    public bool HasPendingHighWatermark { get; set; }

    /// <summary>The number of the session's fetches that the topic's metrics have accounted for.</summary>
    public long CountedFetches { get; set; }

    public long FetchOffset
    {
        get => _fetchOffset;
        set
        {
            _gapEndOffset = value == _fetchOffset ? _gapEndOffset : -1;
            _fetchOffset = value;
        }
    }

    /// <summary>
    /// The earliest possible offset of the next record: <see cref="FetchOffset"/>, or the end of a gap that compaction left there.
    /// </summary>
    public long WaitOffset => Math.Max(_fetchOffset, _gapEndOffset);

    /// <summary>The leader epoch of the batch before <see cref="FetchOffset"/>, or -1.</summary>
    public int LastFetchedEpoch { get; set; }

    /// <summary>The leader epoch known to the client, or -1.</summary>
    public int CurrentLeaderEpoch { get; set; }

    public int MaxBytes { get; set; }

    /// <summary>The follower's log start offset, or -1.</summary>
    public long FollowerLogStartOffset { get; set; }

    /// <summary>
    /// The fetch position that a follower reported, and the result of the leader's validation of it. Null for a consumer.
    /// </summary>
    public FollowerFetchState? FollowerState { get; set; }

    /// <summary>The cached replica. It is looked up again after it fails.</summary>
    public Replica? Replica { get; set; }

    /// <summary>
    /// The high watermark last sent in this session, or -1. <see cref="SentLogStartOffset"/> is the equivalent for the log start offset.
    /// </summary>
    public long SentHighWatermark { get; set; } = -1;

    public long SentLogStartOffset { get; set; } = -1;

    /// <summary>The name that the topic had when this session first resolved it. Null for a topic ID that was never resolved.</summary>
    public string? ResolvedTopicName { get; private set; }

    /// <summary>The error to return when <see cref="Replica"/> is null.</summary>
    public ErrorCode MissingReplicaError { get; private set; }

    /// <summary>Reuses this entry for another partition.</summary>
    public void Reset(Uuid topicId, ReadOnlySpan<byte> topicName, int partition)
    {
        _authorizedBy = null;
        _gapEndOffset = -1;
        if (TopicId != topicId || Partition != partition || !topicName.SequenceEqual(TopicName))
        {
            TopicId = topicId;
            TopicName = topicName.SequenceEqual(TopicName) ? TopicName : topicName.ToArray();
            Partition = partition;
            Replica = null;
            ResolvedTopicName = null;
        }
    }

    /// <summary>Has the next change of <see cref="Replica"/> reported to a session.</summary>
    public void Watch(ReplicaChanges changes, bool isFollower)
    {
        if (_watch is null || _watch.Replica != Replica || _watch.IsFollower != isFollower)
        {
            CancelWatch();
            _watch = Replica is null ? null : new ReplicaWatch(Replica, isFollower, changes, this);
        }

        _watch?.Arm();
    }

    public void CancelWatch()
    {
        _watch?.Cancel();
        _watch = null;
    }

    /// <summary>Records that the log has no record between <see cref="FetchOffset"/> and the given offset.</summary>
    public void OnGapFound(long offset) => _gapEndOffset = offset;

    /// <summary>
    /// Marks the partition with TOPIC_AUTHORIZATION_FAILED if the client may not read it. Skips the check if the same ACLs allowed the read
    /// before.
    /// </summary>
    public void Authorize(Permissions permissions, bool mayRead)
    {
        // A replica without a topic name would bypass authorization.
        Check.That(ResolvedTopicName is not null || Replica is null);
        if (ResolvedTopicName is null || (mayRead && _authorizedBy is { } before && permissions.IsEquivalentTo(before)))
        {
            return;
        }

        _authorizedBy = mayRead && permissions.Authorize(AclOperationCode.Read, ResourceKind.Topic, ResolvedTopicName) ? permissions : null;
        if (_authorizedBy is null)
        {
            Replica = null;
            MissingReplicaError = ErrorCode.TopicAuthorizationFailed;
        }
    }

    /// <summary>Returns the cached replica, or looks it up again if it has failed.</summary>
    /// <param name="partitions">Resolves partitions.</param>
    /// <param name="byId">Whether the client identifies topics by ID.</param>
    public Replica? ResolveReplica(PartitionFinder partitions, bool byId)
    {
        if (Replica is { Failure: null } found)
        {
            return found;
        }

        TopicReplicas? topic;
        _gapEndOffset = -1;
        var held = partitions.LocalReplicas;
        if (byId ? held.TryFind(TopicId, out topic) : held.TryFind(TopicName, out topic))
        {
            ResolvedTopicName = topic.Name;
        }

        Replica = topic?.Find(Partition);
        if (Replica is null)
        {
            // Like Kafka, the session remembers the name of a topic ID, so it can distinguish a deleted topic from a recreated one.
            ResolvedTopicName ??= byId ? partitions.FindTopicName(TopicId) : Encoding.UTF8.GetString(TopicName);
            MissingReplicaError =
                topic is null && ResolvedTopicName is not null && held.Find(ResolvedTopicName, Partition) is not null
                    ? ErrorCode.InconsistentTopicId
                    : partitions.GetMissingReplicaError(ResolvedTopicName, Partition);
        }

        return Replica;
    }
}
