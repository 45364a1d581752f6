using Barnabas.Base;
using Barnabas.Cluster.Shares.Delivery;

namespace Barnabas.Cluster.Shares.Sessions;

/// <summary>
/// A member's share session, which also identifies the member as the holder of locks. A member that opens its session again keeps this
/// object and its locks. Owned by its shard's loop.
/// </summary>
internal sealed class ShareSession(LocalShareGroup group, string memberId)
{
    private readonly OrderedDictionary<(Uuid TopicId, int Partition), SessionPartition> _partitions = [];

    public LocalShareGroup Group => group;

    public string MemberId => memberId;

    /// <summary>The connection that opened the session. The session ends with it.</summary>
    public object? Connection { get; private set; }

    /// <summary>The epoch of the next request.</summary>
    public int Epoch { get; private set; }

    /// <summary>The session's parked fetch, of which there is at most one.</summary>
    public ShareCall? WaitingFetch { get; set; }

    public int PartitionCount => _partitions.Count;

    /// <summary>The index of the partition that the next fetch tries first, so that a busy partition does not starve the others.</summary>
    public int NextIndex { get; set; }

    public SessionPartition GetPartition(int index) => _partitions.GetAt(index).Value;

    public void Open(object connection)
    {
        WaitingFetch?.EndFetch();
        _partitions.Clear();
        Connection = connection;
        Epoch = 0;
        NextIndex = 0;
    }

    public void AdvanceEpoch() => Epoch = Epoch == int.MaxValue ? 1 : Epoch + 1;

    public void Add(Uuid topicId, int partition)
    {
        if (!_partitions.ContainsKey((topicId, partition)))
        {
            _partitions.Add((topicId, partition), new SessionPartition(this, topicId, partition));
        }
    }

    public void Forget(Uuid topicId, int partition)
    {
        // A partition is often forgotten because its leader has changed, and nothing else may use its share partition again.
        _partitions.Remove((topicId, partition), out var forgotten);
        forgotten?.Share?.VerifyLeadership();
    }
}

/// <summary>A partition of a share session. Owned by its shard's loop.</summary>
internal sealed class SessionPartition
{
    public SessionPartition(ShareSession session, Uuid topicId, int partition)
    {
        TopicId = topicId;
        Partition = partition;
        Node = new LinkedListNode<ShareSession>(session);
    }

    public Uuid TopicId { get; }

    public int Partition { get; }

    /// <summary>The session's place among the fetches that wait for this partition.</summary>
    public LinkedListNode<ShareSession> Node { get; }

    /// <summary>The share partition that the latest fetch used; null if that fetch had an error for the partition.</summary>
    public SharePartition? Share { get; set; }
}
