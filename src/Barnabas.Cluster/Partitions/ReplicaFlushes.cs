using Barnabas.Base.Loops;
using Barnabas.Log;
using Barnabas.Log.Retention;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Schedules a replica's flushes: by record count and time as the topic configures, and always for rolled segments. Also tracks the jobs
/// that use the log's files. Owned by the partition's shard.
/// </summary>
internal sealed class ReplicaFlushes(Replica replica)
{
    private const long RetryUs = 500_000;

    // A check at every sync of the journal would add the system call per partition that the journal exists to save.
    private const long DirectoryCheckUs = 1_000_000;

    private bool _isRunning,
        _isCounted;
    private int _jobs,
        _journalSyncs;
    private long _journalSyncEnd,
        _nextDirectoryCheckUs;
    private bool _isDue;
    private ActionTimer? _timer;

    /// <summary>
    /// The offset that this replica counts as stored: the log end offset, or the durable end offset if too many records are unflushed.
    /// </summary>
    public long StoredEndOffset =>
        UnflushedCount > Config.MaxUnflushedRecords ? Math.Min(Log.DurableEndOffset, Log.LogEndOffset) : Log.LogEndOffset;

    /// <summary>Whether the log start offset is as durable as the topic requires.</summary>
    public bool IsLogStartStored => !Config.NeedsDurableLogStart || LogStart.IsStored;

    private DurableLogStart LogStart => field ??= new DurableLogStart(replica);

    private PartitionLog Log => replica.Log;

    private LogConfig Config => replica.State.Config;

    // The number of records that are not known to be on disk.
    private long UnflushedCount => Log.LogEndOffset - Log.DurableEndOffset;

    /// <summary>
    /// Starts a flush if one is due; called at the end of a turn. Only one flush runs at a time, and the next flush covers all appends that
    /// arrived in the meantime (group commit).
    /// </summary>
    public void FlushIfNeeded()
    {
        _isDue |= Config.NeedsDurableLogStart && LogStart.Advance();
        var isAwaited = UnflushedCount > Config.MaxUnflushedRecords;
        if (isAwaited && !replica.Shard.Health.HasAwaitedFlush)
        {
            replica.Shard.Health.HasAwaitedFlush = true;
        }

        if (isAwaited && Log.IsFlushedByJournalSync && !Log.HasStaged)
        {
            AwaitJournalSync();
            isAwaited = false;
        }

        var includesActive = isAwaited || (_isDue && Log.LogEndOffset > Log.RecoveryPoint);
        if (!_isRunning && includesActive && !TryWriteBack())
        {
            SetTimer(replica.Shard.Loop.NowUs + RetryUs);
        }
        else if (!_isRunning && (includesActive || Log.HasFlushWork))
        {
            _isRunning = true;
            _jobs++;
            _isDue &= !includesActive;
            SetCounted(isAwaited);
            replica.Shard.Maintenance.Flush(replica, includesActive);
        }
        else if (Config.FlushMs != long.MaxValue && UnflushedCount > 0 && _timer is not { IsSet: true })
        {
            SetTimer(replica.Shard.Loop.DueIn(Config.FlushMs));
        }
    }

    /// <summary>
    /// Moves the bytes that the shared journal caches to the log's files. Returns false if the disk is full or has failed.
    /// </summary>
    public bool TryWriteBack() => !Log.HasCachedBytes || replica.Shard.Journal!.TryWriteBack(Log);

    /// <summary>Called when a sync of the shared journal has made the log durable below this offset.</summary>
    public void OnJournalSynced(long endOffset)
    {
        _journalSyncs--;
        if (replica.Failure is null)
        {
            Log.OnJournalSynced(endOffset);
            replica.Touch();
        }
    }

    /// <summary>
    /// Whether a job is using the log's files. Such a job could recreate indexes and snapshots that a truncation removes.
    /// </summary>
    public bool HasJobs => _jobs > 0 || _journalSyncs > 0;

    /// <summary>Called when a flush completes.</summary>
    public void OnFlushEnded()
    {
        _isRunning = false;
        _jobs--;
        SetCounted(false);
    }

    /// <summary>Counts a segment deletion job, if there is one, and returns it.</summary>
    public DeleteJob? OnDeleteStarted(DeleteJob? job)
    {
        _jobs += job is null ? 0 : 1;
        return job;
    }

    /// <summary>Called when a deletion job has renamed its files.</summary>
    public void OnDeleteEnded() => _jobs--;

    /// <summary>Cancels the flush timer when the log goes offline.</summary>
    public void Stop()
    {
        SetCounted(false);
        if (_timer is not null)
        {
            replica.Shard.Loop.Timers.Cancel(_timer);
        }
    }

    /// <summary>Flushes the whole log, including the active segment, as soon as no other flush is running.</summary>
    public void FlushSoon()
    {
        _isDue = true;
        replica.Touch();
    }

    private void AwaitJournalSync()
    {
        if (_journalSyncs == 0 || _journalSyncEnd < Log.LogEndOffset)
        {
            _journalSyncs++;
            _journalSyncEnd = Log.LogEndOffset;
            var nowUs = replica.Shard.Loop.NowUs;
            var checksDirectory = nowUs >= _nextDirectoryCheckUs;
            _nextDirectoryCheckUs = checksDirectory ? nowUs + DirectoryCheckUs : _nextDirectoryCheckUs;
            replica.Shard.Journal!.AwaitSync(replica, _journalSyncEnd, checksDirectory);
        }
    }

    // The journal starts to share syncs when many flushes are awaited concurrently.
    private void SetCounted(bool isCounted)
    {
        if (isCounted != _isCounted)
        {
            _isCounted = isCounted;
            replica.Shard.Journal?.Shared.CountFlush(isCounted ? 1 : -1);
        }
    }

    private void SetTimer(long dueUs) => replica.Shard.Loop.Timers.Set(_timer ??= new ActionTimer(FlushSoon), dueUs);
}
