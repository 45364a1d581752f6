using System.Text;
using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Cluster.Security.Authorization;
namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// A client's fetch parameters for one partition, retained across the fetches of a session. Owned by the fetch that holds the session.
/// </summary>
internal sealed class FetchPartition
{
    private long _fetchOffset;
    private long _nothingBelow = -1;
    private Permissions? _allowedBy;

    /// <summary>The UTF-8 topic name from the request. Empty if the request uses topic IDs.</summary>
    public byte[] TopicName { get; set; } = [];

    /// <summary>The topic ID. Zero if the request uses topic names.</summary>
    public Uuid TopicId { get; set; }

    public int Partition { get; set; }

    /// <summary>The node of this partition in its session's order, or null if there is no session.</summary>
    public LinkedListNode<FetchPartition>? InSession { get; set; }

    public long FetchOffset
    {
        get => _fetchOffset;
        set
        {
            _nothingBelow = value == _fetchOffset ? _nothingBelow : -1;
            _fetchOffset = value;
        }
    }

    /// <summary>
    /// The earliest possible offset of the next record: <see cref="FetchOffset"/>, or the end of a gap that compaction left there.
    /// </summary>
    public long WaitOffset => Math.Max(_fetchOffset, _nothingBelow);

    /// <summary>The leader epoch of the batch before <see cref="FetchOffset"/>, or -1.</summary>
    public int LastFetchedEpoch { get; set; }

    /// <summary>The leader epoch known to the client, or -1.</summary>
    public int CurrentLeaderEpoch { get; set; }

    public int BytesMax { get; set; }

    /// <summary>The follower's log start offset, or -1.</summary>
    public long FollowersStart { get; set; }

    /// <summary>The progress that a follower reported, and the leader's result. Null for a consumer.</summary>
    public FollowerNote? Note { get; set; }

    /// <summary>The cached replica. It is looked up again after it fails.</summary>
    public Replica? Replica { get; set; }

    /// <summary>
    /// The high watermark last sent in this session, or -1. The next property is the equivalent for the log start offset.
    /// </summary>
    public long ToldHighWatermark { get; set; } = -1;

    public long ToldLogStart { get; set; } = -1;

    /// <summary>The name that the topic had when this session first resolved it. Null for a topic ID that was never resolved.</summary>
    public string? FoundName { get; private set; }

    /// <summary>The error to return when <see cref="Replica"/> is null.</summary>
    public ErrorCode Absence { get; private set; }

    /// <summary>Reuses this entry for another partition.</summary>
    public void Name(Uuid topicId, ReadOnlySpan<byte> topicName, int partition)
    {
        _allowedBy = null;
        _nothingBelow = -1;
        if (TopicId != topicId || Partition != partition || !topicName.SequenceEqual(TopicName))
        {
            TopicId = topicId;
            TopicName = topicName.SequenceEqual(TopicName) ? TopicName : topicName.ToArray();
            Partition = partition;
            (Replica, FoundName) = (null, null);
        }
    }

    /// <summary>Records that the log has no record between <see cref="FetchOffset"/> and the given offset.</summary>
    public void FoundNothingBelow(long offset) => _nothingBelow = offset;

    /// <summary>
    /// Removes the replica from this fetch if the client is not authorized to read it. Skips the check if the same ACLs allowed it before.
    /// </summary>
    public void Judge(Permissions reader, bool mayRead)
    {
        // A replica without a topic name would bypass authorization.
        Check.That(FoundName is not null || Replica is null);
        if (FoundName is null || (mayRead && _allowedBy is { } before && reader.IsAs(before)))
        {
            return;
        }

        _allowedBy = mayRead && reader.May(AccessOperation.Read, ResourceKind.Topic, FoundName) ? reader : null;
        if (_allowedBy is null)
        {
            (Replica, Absence) = (null, ErrorCode.TopicAuthorizationFailed);
        }
    }

    /// <summary>Returns the cached replica, or looks it up again if it has failed.</summary>
    /// <param name="partitions">Resolves partitions.</param>
    /// <param name="byId">Whether the client identifies topics by ID.</param>
    public Replica? Find(PartitionFinder partitions, bool byId)
    {
        if (Replica is { Failure: null } found)
        {
            return found;
        }

        TopicReplicas? topic;
        _nothingBelow = -1;
        var held = partitions.Held;
        if (byId ? held.TryFind(TopicId, out topic) : held.TryFind(TopicName, out topic))
        {
            FoundName = topic.Name;
        }

        Replica = topic?.Find(Partition);
        if (Replica is null)
        {
            // Like Kafka, the session remembers the name of a topic ID, so it can distinguish a deleted topic from a recreated one.
            FoundName ??= byId ? partitions.NameOf(TopicId) : Encoding.UTF8.GetString(TopicName);
            Absence = topic is null && FoundName is not null && held.Find(FoundName, Partition) is not null
                ? ErrorCode.InconsistentTopicId
                : partitions.AbsenceOf(FoundName, Partition);
        }

        return Replica;
    }
}
