using Barnabas.Base;
using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.Shares.Sessions;

/// <summary>
/// A member's share session, which also identifies the member as the holder of locks. A member that opens its session again keeps this
/// object and its locks. Owned by its shard's loop.
/// </summary>
internal sealed class ShareSession(LocalShareGroup group, string memberId)
{
    private const int SessionBytes = 1024,
        PartitionBytes = 256;

    private readonly Dictionary<(Uuid TopicId, int Partition), SessionPartition> _partitions = [];
    private long _chargedBytes;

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

    /// <summary>The client that opened the session.</summary>
    public ClientIdentity Client { get; private set; } = ClientIdentity.Broker;

    /// <summary>Estimates the memory of a session.</summary>
    public static long Measure(string groupId, string memberId, int partitions) =>
        SessionBytes + StateSize.Measure(groupId) + StateSize.Measure(memberId) + ((long)partitions * PartitionBytes);

    /// <summary>Estimates the memory that adding these partitions would take.</summary>
    public long MeasureMissing(IReadOnlyList<(Uuid TopicId, int Partition)> partitions)
    {
        var missing = 0L;
        for (var i = 0; i < partitions.Count; i++)
        {
            missing += _partitions.ContainsKey(partitions[i]) ? 0 : 1;
        }

        return missing * PartitionBytes;
    }

    /// <summary>Charges the current partitions to the budget, until <see cref="Clear"/>.</summary>
    public void Charge() => Charge(Measure(group.Id, memberId, _partitions.Count));

    public void Open(object connection, ClientIdentity client)
    {
        Clear();
        Connection = connection;
        Client = client.Shorten();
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
        Charge(0);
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

    private void Charge(long bytes)
    {
        if (bytes != _chargedBytes)
        {
            group.Shard.Dependencies.SessionBudget?.Add(bytes - _chargedBytes);
            _chargedBytes = bytes;
        }
    }
}
