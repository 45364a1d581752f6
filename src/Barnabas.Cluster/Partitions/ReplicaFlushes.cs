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
    private bool _isRunning;
    private int _deletes;
    private bool _isDue;
    private ActionTimer? _timer;

    /// <summary>
    /// The offset that this replica counts as stored: the log end offset, or the recovery point if too many records are unflushed.
    /// </summary>
    public long StoredEndOffset =>
        UnflushedCount > Config.MaxUnflushedRecords ? Math.Min(Log.RecoveryPoint, Log.LogEndOffset) : Log.LogEndOffset;

    private PartitionLog Log => replica.Log;

    private LogConfig Config => replica.State.Config;

    // The number of records that are not known to be on disk.
    private long UnflushedCount => Log.LogEndOffset - Log.RecoveryPoint;

    /// <summary>
    /// Starts a flush if one is due; called at the end of a turn. Only one flush runs at a time, and the next flush covers all appends that
    /// arrived in the meantime (group commit).
    /// </summary>
    public void FlushIfNeeded()
    {
        var includesActive = UnflushedCount > (_isDue ? 0 : Config.MaxUnflushedRecords);
        if (!_isRunning && (includesActive || Log.HasFlushWork))
        {
            _isRunning = true;
            _isDue &= !includesActive;
            replica.Shard.Maintenance.Flush(replica, includesActive);
        }
        else if (UnflushedCount > 0 && Config.FlushMs != long.MaxValue && _timer is not { IsSet: true })
        {
            var loop = replica.Shard.Loop;
            _timer ??= new ActionTimer(FlushSoon);
            loop.Timers.Set(_timer, loop.DueIn(Config.FlushMs));
        }
    }

    /// <summary>
    /// Whether a job is using the log's files. Such a job could recreate indexes and snapshots that a truncation removes.
    /// </summary>
    public bool HasJobs => _isRunning || _deletes > 0;

    /// <summary>Called when a flush completes.</summary>
    public void OnFlushEnded() => _isRunning = false;

    /// <summary>Counts a segment deletion job, if there is one, and returns it.</summary>
    public DeleteJob? OnDeleteStarted(DeleteJob? job)
    {
        _deletes += job is null ? 0 : 1;
        return job;
    }

    /// <summary>Called when a deletion job has renamed its files.</summary>
    public void OnDeleteEnded() => _deletes--;

    /// <summary>Cancels the flush timer when the log goes offline.</summary>
    public void Stop()
    {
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
}
