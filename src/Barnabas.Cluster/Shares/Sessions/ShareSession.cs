using Barnabas.Base;

namespace Barnabas.Cluster.Shares.Sessions;

/// <summary>
/// A member's share session, which also identifies the member as the holder of locks. A member that opens its session again keeps this
/// object and its locks. Owned by its shard's loop.
/// </summary>
internal sealed class ShareSession(LocalShareGroup group, string memberId)
{
    private readonly Dictionary<(Uuid TopicId, int Partition), SessionPartition> _partitions = [];

    public LocalShareGroup Group => group;

    public string MemberId => memberId;

    /// <summary>The connection that opened the session. The session ends with it.</summary>
    public object? Connection { get; private set; }

    /// <summary>The epoch of the next request.</summary>
    public int Epoch { get; private set; }

    /// <summary>The session's parked fetch, of which there is at most one.</summary>
    public ShareCall? WaitingFetch { get; set; }

    /// <summary>The partitions that may have records or an error, in serving order.</summary>
    public LinkedList<SessionPartition> Active { get; } = [];

    /// <summary>Identifies the permissions that authorized the idle partitions.</summary>
    public object? Permissions { get; private set; }

    public void Open(object connection)
    {
        Clear();
        Connection = connection;
        Epoch = 0;
    }

    /// <summary>Ends the parked fetch and removes all partitions.</summary>
    public void Clear()
    {
        WaitingFetch?.EndFetch();
        foreach (var entry in _partitions.Values)
        {
            entry.Attach(null);
        }

        _partitions.Clear();
        Active.Clear();
    }

    /// <summary>Activates all partitions if the permissions differ from those of the previous fetch.</summary>
    public void SetPermissions(object? permissions)
    {
        if (permissions != Permissions)
        {
            Permissions = permissions;
            foreach (var entry in _partitions.Values)
            {
                entry.Activate();
            }
        }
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
        if (_partitions.Remove((topicId, partition), out var forgotten))
        {
            // A partition is often forgotten because its leader has changed, and nothing else may use its share partition again.
            forgotten.Share?.VerifyLeadership();
            forgotten.Attach(null);
            forgotten.Deactivate();
        }
    }
}
