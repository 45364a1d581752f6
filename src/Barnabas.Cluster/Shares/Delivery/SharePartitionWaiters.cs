using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Shares.Sessions;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// The fetches that wait for a share partition, oldest first. It watches the log for all of them, and only while one waits, so new records
/// wake just as many fetches as they can serve. Owned by its shard's loop.
/// </summary>
internal sealed class SharePartitionWaiters(SharePartition partition, Loop loop) : FetchWait
{
    private const int RecheckMs = 1_000;

    private readonly LinkedList<ShareSession> _sessions = [];
    private bool _isWatching;

    public void Add(LinkedListNode<ShareSession> node)
    {
        _sessions.AddLast(node);
        if (!_isWatching)
        {
            _isWatching = true;
            Watch(loop, partition.Replica, isFollower: false);
            Park(loop, RecheckMs);
        }
    }

    public void Remove(LinkedListNode<ShareSession> node)
    {
        _sessions.Remove(node);
        StopIfIdle();
    }

    /// <summary>Lets the waiting fetches try again in a later task.</summary>
    public void Notify()
    {
        if (_sessions.Count > 0)
        {
            Wake();
        }
    }

    /// <inheritdoc/>
    protected override void OnWoken()
    {
        // No event reports that the broker's session with the controller is valid again, so the wait also has a timeout.
        if (IsTimedOut)
        {
            Park(loop, RecheckMs);
        }

        for (var node = _sessions.First; node is not null && (!partition.VerifyLeadership() || partition.GetAvailableBytes() > 0); )
        {
            var session = node.Value;
            var next = node.Next;
            session.WaitingFetch!.Retry();
            node = next;
        }

        StopIfIdle();
    }

    private void StopIfIdle()
    {
        if (_isWatching && _sessions.Count == 0 && !IsWoken)
        {
            _isWatching = false;
            Unpark();
        }
    }
}
