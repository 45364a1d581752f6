using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Shares.Sessions;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>The sessions that read a share partition, with one watch of the log for all of them. Owned by its shard's loop.</summary>
internal sealed class SharePartitionReaders(SharePartition partition, ShareGroupWaiters waiters)
{
    private readonly ReplicaWatch _watch = new(partition.Replica, isFollower: false, waiters.Changes, partition);
    private readonly List<SessionPartition> _entries = [];
    private bool _isQueued;

    /// <summary>Adds an active entry, whose session reads the partition afterwards.</summary>
    public void Add(SessionPartition entry)
    {
        _entries.Add(entry);
        _watch.Arm();
    }

    public void Remove(SessionPartition entry) => _entries.Remove(entry);

    /// <summary>
    /// Reports that the partition may have records, or was closed. The next fetch of each session visits it, and the waiting fetches try
    /// again in a later task.
    /// </summary>
    public void Notify()
    {
        if (partition.Failure is not null)
        {
            _watch.Cancel();
        }
        else if (_entries.Count > 0)
        {
            _watch.Arm();
        }

        foreach (var entry in _entries)
        {
            entry.Activate();
            if (!_isQueued && entry.Session.WaitingFetch is not null)
            {
                _isQueued = true;
                waiters.Enqueue(this);
            }
        }
    }

    /// <summary>Retries the waiting fetches, oldest first, for as long as the partition has records or an error for them.</summary>
    /// <param name="fetches">An empty buffer, which is left empty.</param>
    public void Serve(PriorityQueue<ShareCall, long> fetches)
    {
        _isQueued = false;
        foreach (var entry in _entries)
        {
            if (entry.Session.WaitingFetch is { } fetch)
            {
                fetches.Enqueue(fetch, fetch.ArrivalOrder);
            }
        }

        while (fetches.Count > 0 && (!partition.VerifyLeadership() || partition.GetAvailableBytes() > 0))
        {
            fetches.Dequeue().Retry();
        }

        fetches.Clear();
    }
}
