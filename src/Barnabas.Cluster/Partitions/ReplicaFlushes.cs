using Barnabas.Base.Loops;
using Barnabas.Log;
using Barnabas.Log.Retention;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Schedules a replica's flushes, which advance its recovery point: by time as the topic configures, and always for rolled segments. Also
/// tracks the jobs that use the log's files. Acknowledgments wait only for <see cref="ReplicaSyncs"/>. Owned by the partition's shard.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="openedLogStart">The log start offset that the log's files had when it was opened.</param>
internal sealed class ReplicaFlushes(Replica replica, long openedLogStart)
{
    private const long RetryUs = 500_000;

    private DurableLogStart? _logStart;
    private ShardWaiters _logStartWaiters;
    private ActionTimer? _timer;
    private int _jobs;
    private bool _isRunning,
        _isDue;

    /// <summary>Whether the log start offset is as durable as the topic requires. Thread-safe.</summary>
    public bool IsLogStartStored => replica.View.LogStartOffset is var offset && GetStoredLogStart(offset) == offset;

    /// <summary>
    /// Whether a job is using the log's files. Such a job could recreate indexes and snapshots that a truncation removes.
    /// </summary>
    public bool HasJobs => _jobs > 0;

    private PartitionLog Log => replica.Log;

    private LogConfig Config => replica.State.Config;

    /// <summary>Returns the log start offset that the replica may confirm, given the current one. Thread-safe.</summary>
    public long GetStoredLogStart(long offset) =>
        Config.StoresLogStart ? Volatile.Read(ref _logStart)?.StoredOffset ?? openedLogStart : offset;

    /// <summary>
    /// Runs an action as soon as <see cref="IsLogStartStored"/>, or the replica is offline. That may be during this call.
    /// </summary>
    public void WhenLogStartStored(Action action) => _logStartWaiters.RunOrAdd(action, replica.Failure is not null || IsLogStartStored);

    /// <summary>Starts a flush if one is due, and none is running. Call at the end of a turn.</summary>
    public void FlushIfNeeded()
    {
        if (Config.StoresLogStart && (_logStart is not null || !IsLogStartStored))
        {
            // The syncs of a topic that has them make a flush unnecessary.
            _isDue |= (_logStart ??= new DurableLogStart(replica, openedLogStart)).Advance() && !Config.SyncsRecords;
        }

        if (!_logStartWaiters.IsEmpty && IsLogStartStored)
        {
            _logStartWaiters.WakeAll();
        }

        var includesActive = _isDue && Log.LogEndOffset > Log.RecoveryPoint;
        if (!_isRunning && (includesActive ? TryWriteBackOrRetry() : Log.HasFlushWork))
        {
            _isRunning = true;
            _jobs++;
            _isDue &= !includesActive;
            replica.Shard.Maintenance.Flush(replica, includesActive);
        }
        else if (Config is { FlushMs: not long.MaxValue, SyncsRecords: false } && Log.LogEndOffset > Log.DurableEndOffset)
        {
            SetTimer(replica.Shard.Loop.DueIn(Config.FlushMs));
        }
    }

    /// <summary>
    /// Moves the bytes that the shared journal caches to the log's files. Returns false if the disk is full or has failed.
    /// </summary>
    public bool TryWriteBack() => !Log.HasCachedBytes || replica.Shard.Journal!.TryWriteBack(Log);

    /// <summary>Like <see cref="TryWriteBack"/>, and schedules a flush if that fails.</summary>
    public bool TryWriteBackOrRetry()
    {
        if (TryWriteBack())
        {
            return true;
        }

        SetTimer(replica.Shard.Loop.NowUs + RetryUs);
        return false;
    }

    /// <summary>Called when a flush completes.</summary>
    public void OnFlushEnded()
    {
        _isRunning = false;
        _jobs--;
    }

    /// <summary>Counts a segment deletion job, if there is one, and returns it.</summary>
    public DeleteJob? OnDeleteStarted(DeleteJob? job)
    {
        _jobs += job is null ? 0 : 1;
        return job;
    }

    /// <summary>Called when a deletion job has renamed its files.</summary>
    public void OnDeleteEnded() => _jobs--;

    /// <summary>Cancels the flush timer and ends the waits when the log goes offline.</summary>
    public void Stop()
    {
        _logStartWaiters.WakeAll();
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

    // The earlier of two requests applies.
    private void SetTimer(long dueUs)
    {
        if (_timer is not { IsSet: true } || dueUs < _timer.DueUs)
        {
            replica.Shard.Loop.Timers.Set(_timer ??= new ActionTimer(FlushSoon), dueUs);
        }
    }
}
