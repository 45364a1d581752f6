using System.Text;
using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Cluster.Security.Authorization;
namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// What a client wants of one partition, kept across the fetches of a session. Owned by the fetch that holds the session.
/// </summary>
internal sealed class FetchPartition
{
    private long _fetchOffset;
    private long _nothingBelow = -1;
    private Permissions? _allowedBy;

    /// <summary>UTF-8 name as the client wrote it; empty when it goes by id.</summary>
    public byte[] TopicName { get; set; } = [];

    /// <summary>Topic id; zero when the client goes by name.</summary>
    public Uuid TopicId { get; set; }

    public int Partition { get; set; }

    /// <summary>Its place in the order of its session; null outside of sessions.</summary>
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
    /// Where the next record can be at the earliest: at <see cref="FetchOffset"/>, or behind what a compaction has emptied.
    /// </summary>
    public long WaitOffset => Math.Max(_fetchOffset, _nothingBelow);

    /// <summary>Epoch of the batch before <see cref="FetchOffset"/>, or -1.</summary>
    public int LastFetchedEpoch { get; set; }

    /// <summary>The leader epoch that the client believes in, or -1.</summary>
    public int CurrentLeaderEpoch { get; set; }

    public int BytesMax { get; set; }

    /// <summary>First offset of a follower's log, or -1.</summary>
    public long FollowersStart { get; set; }

    /// <summary>What a follower has told, and the leader's answer; null for a consumer.</summary>
    public FollowerNote? Note { get; set; }

    /// <summary>Where the partition was found last; looked up again when it fails.</summary>
    public Replica? Replica { get; set; }

    /// <summary>High watermark and log start that the session's client was told last; -1 for none yet.</summary>
    public long ToldHighWatermark { get; set; } = -1;

    public long ToldLogStart { get; set; } = -1;

    /// <summary>The name that the topic had when it was found first in this session; null for an id that nobody has known yet.</summary>
    public string? FoundName { get; private set; }

    /// <summary>What the client is told where <see cref="Replica"/> is null.</summary>
    public ErrorCode Absence { get; private set; }

    /// <summary>Makes this the entry of another partition, with nothing told of it yet.</summary>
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

    /// <summary>A read has found no record between <see cref="FetchOffset"/> and this offset.</summary>
    public void FoundNothingBelow(long offset) => _nothingBelow = offset;

    /// <summary>
    /// Takes the partition from a reader who may not have it, for this fetch. One that was allowed by the same rules is not looked at again.
    /// </summary>
    public void Judge(Permissions reader, bool mayRead)
    {
        // What is found without a name would be judged by nobody.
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

    /// <summary>Finds the replica anew if the one it knows is out of service.</summary>
    /// <param name="partitions">Where to look.</param>
    /// <param name="byId">True for a client that names topics by id.</param>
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
            // As Kafka, whose sessions remember what an id stood for: the topic is gone, or another one has its name.
            FoundName ??= byId ? partitions.NameOf(TopicId) : Encoding.UTF8.GetString(TopicName);
            Absence = topic is null && FoundName is not null && held.Find(FoundName, Partition) is not null
                ? ErrorCode.InconsistentTopicId
                : partitions.AbsenceOf(FoundName, Partition);
        }

        return Replica;
    }
}
