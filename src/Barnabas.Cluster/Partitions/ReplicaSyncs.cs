using Barnabas.Log;
using Barnabas.Log.Flushing;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Decides up to which offset a replica has stored its records, starts the syncs that advance this offset, and wakes what waits for them.
/// The stored end offset is the only position that the replica acknowledges, sends to its leader, or counts for its high watermark. Owned
/// by the partition's shard.
/// </summary>
internal sealed class ReplicaSyncs(Replica replica)
{
    // A check at every sync of the journal would add the system call per partition that the journal exists to save.
    private const long DirectoryCheckUs = 1_000_000;

    private ShardWaiters _waiters;
    private (long EndOffset, Action Action)? _prefixWaiter;
    private long _publishedEnd,
        _nextDirectoryCheckUs;
    private int _journalSyncs;
    private bool _isSyncingSegments,
        _hasMissedJournalSync;

    /// <summary>The log's durable end offset if too many of its records, or a marker, are unsynced. Otherwise its end offset.</summary>
    public long StoredEndOffset => AwaitsSync ? Log.DurableEndOffset : Log.LogEndOffset;

    /// <summary>
    /// The value of <see cref="StoredEndOffset"/> at the latest <see cref="Publish"/>. Read it after the view. Thread-safe.
    /// </summary>
    public long PublishedEndOffset => Volatile.Read(ref _publishedEnd);

    /// <summary>Whether a sync is running, whose result a truncation would make wrong.</summary>
    public bool IsRunning => _journalSyncs > 0 || _isSyncingSegments;

    private PartitionLog Log => replica.Log;

    // An entry is only in memory until the journal has synced it, even if the topic has given up syncing since.
    private bool AwaitsSync =>
        Log.LogEndOffset - Log.DurableEndOffset > Log.Config.MaxUnflushedRecords
        || (Log.Config.SyncsMarkers && Log.HasUnsyncedMarker)
        || _journalSyncs > 0;

    private bool IsStored => StoredEndOffset == Log.LogEndOffset;

    /// <summary>Updates <see cref="PublishedEndOffset"/>. Call it before the log publishes a view with more records.</summary>
    public void Publish() => Volatile.Write(ref _publishedEnd, StoredEndOffset);

    /// <summary>Runs an action as soon as all records are stored, or the replica is offline. That may be during this call.</summary>
    public void WhenStored(Action action) => _waiters.RunOrAdd(action, replica.Failure is not null || IsStored);

    /// <summary>
    /// Runs an action once the records that the log has now are stored, even if appends never pause. That may be during this call, but not
    /// while the replica is offline. The action replaces that of an earlier call.
    /// </summary>
    public void WhenPresentRecordsStored(Action action)
    {
        // The log of a suspended replica belongs to another thread.
        _prefixWaiter = (long.MaxValue, action);
        if (replica.Failure is null)
        {
            WakePrefixWaiter();
        }
    }

    /// <summary>Cancels a call of <see cref="WhenStored"/>.</summary>
    public void StopWaiting(Action action) => _waiters.Remove(action);

    /// <summary>
    /// Starts a sync of the segments if the journal's syncs are not enough, and wakes the waiters. Only one such sync runs at a time, and
    /// the next covers all appends that arrive meanwhile. Call at the end of a turn.
    /// </summary>
    public void EndTurn()
    {
        StopAwaitingMissedSync();
        if (AwaitsSync)
        {
            var health = replica.Shard.Health;
            if (!health.HasAwaitedFlush)
            {
                health.HasAwaitedFlush = true;
            }

            if (Log.NeedsSegmentSync && !_isSyncingSegments && replica.Flushes.TryWriteBackOrRetry())
            {
                _isSyncingSegments = true;
                replica.Shard.Maintenance.Syncs.Add(replica, Log.BeginSync());
            }
        }

        if (!_waiters.IsEmpty && IsStored)
        {
            _waiters.WakeAll();
        }

        if (_prefixWaiter is not null && replica.Failure is null)
        {
            WakePrefixWaiter();
        }
    }

    /// <summary>Ends the waits when the replica goes offline.</summary>
    public void Stop() => _waiters.WakeAll();

    /// <summary>
    /// Counts an entry for the journal's next sync. Returns whether that sync should check that the log's directory exists.
    /// </summary>
    public bool OnJournalSyncStarted()
    {
        _journalSyncs++;
        var nowUs = replica.Shard.Loop.NowUs;
        var checksDirectory = nowUs >= _nextDirectoryCheckUs;
        _nextDirectoryCheckUs = checksDirectory ? nowUs + DirectoryCheckUs : _nextDirectoryCheckUs;
        return checksDirectory;
    }

    /// <summary>Applies the result for the oldest entry, which ends at this offset.</summary>
    public void OnJournalSyncEnded(long endOffset, bool isSynced)
    {
        _journalSyncs--;

        // The log of a suspended replica belongs to another thread.
        _hasMissedJournalSync |= !isSynced || replica.Failure is not null;
        if (replica.Failure is null)
        {
            StopAwaitingMissedSync();
            Log.OnJournalSynced(endOffset);
            replica.Touch();
        }
    }

    /// <summary>Applies a sync of the segments, or forgets it if it has not run.</summary>
    public void OnSegmentSyncEnded(SegmentSync? sync)
    {
        _isSyncingSegments = false;
        if (replica.Failure is null && sync is not null)
        {
            Log.CompleteSync(sync);
            replica.Touch();
        }
    }

    private void WakePrefixWaiter()
    {
        var (endOffset, action) = _prefixWaiter!.Value;
        endOffset = Math.Min(endOffset, Log.LogEndOffset);
        _prefixWaiter = StoredEndOffset < endOffset ? (endOffset, action) : null;
        if (_prefixWaiter is null)
        {
            action();
        }
    }

    // The sync of a later entry must not count for the one that was missed.
    private void StopAwaitingMissedSync()
    {
        if (_hasMissedJournalSync)
        {
            _hasMissedJournalSync = false;
            Log.StopAwaitingJournal();
        }
    }
}
