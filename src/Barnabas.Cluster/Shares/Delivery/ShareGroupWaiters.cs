using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Shares.Sessions;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// Waits for the changes of a group's share partitions on behalf of all its parked fetches, and only while it has one. Owned by its shard's
/// loop.
/// </summary>
internal sealed class ShareGroupWaiters(LocalShareGroup group) : FetchWait
{
    // No event reports new settings, or that the broker's session with the controller is valid again.
    private const int RecheckMs = 1_000;

    private readonly List<SharePartition> _reported = [];
    private readonly Queue<SharePartitionReaders> _changed = [];
    private readonly PriorityQueue<ShareCall, long> _fetchBuffer = new();
    private long _arrivals;
    private int _fetchCount;
    private bool _isWatching;
    private bool _isServing;

    /// <summary>The reports of the share partitions' watches.</summary>
    public ReplicaChanges Changes { get; } = new();

    /// <summary>Counts a fetch that parks, and returns its place in the order of arrival.</summary>
    public long AddFetch()
    {
        _fetchCount++;
        if (!_isWatching)
        {
            _isWatching = true;
            Watch(group.Shard.Loop, Changes);
            Park(group.Shard.Loop, RecheckMs);
        }

        return ++_arrivals;
    }

    public void RemoveFetch()
    {
        _fetchCount--;
        StopIfIdle();
    }

    /// <summary>Has the waiting fetches of a partition served once the caller has returned.</summary>
    public void Enqueue(SharePartitionReaders readers)
    {
        _changed.Enqueue(readers);
        if (!_isServing)
        {
            Wake();
        }
    }

    /// <summary>Passes the changes that other threads have caused on to the sessions.</summary>
    public void CollectChanges()
    {
        // A notification arms its watch again. All reports are taken first, so that busy partitions cannot keep this loop running.
        while (Changes.Take() is SharePartition changed)
        {
            _reported.Add(changed);
        }

        if (group.TakeRecheck())
        {
            _reported.AddRange(group.Partitions);
        }

        _reported.ForEach(static partition => partition.Readers.Notify());
        _reported.Clear();
    }

    /// <inheritdoc/>
    protected override void OnWoken()
    {
        if (IsTimedOut)
        {
            Park(group.Shard.Loop, RecheckMs);
        }

        _isServing = true;
        CollectChanges();
        while (_changed.TryDequeue(out var readers))
        {
            readers.Serve(_fetchBuffer);
        }

        _isServing = false;
        StopIfIdle();
    }

    private void StopIfIdle()
    {
        if (_isWatching && _fetchCount == 0 && !IsWoken)
        {
            _isWatching = false;
            Unpark();
        }
    }
}
