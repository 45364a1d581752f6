using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Compaction;
using Barnabas.Log.Retention;

namespace Barnabas.Cluster.Partitions.Maintenance;

/// <summary>The intervals of log maintenance tasks in milliseconds, with Kafka's keys and defaults.</summary>
public sealed record MaintenanceIntervals
{
    /// <summary><c>log.retention.check.interval.ms</c>.</summary>
    public long RetentionCheckMs { get; init; } = 300_000;

    /// <summary><c>log.initial.task.delay.ms</c>: the delay between startup and the first retention check.</summary>
    public long InitialDelayMs { get; init; } = 30_000;

    /// <summary><c>log.flush.offset.checkpoint.interval.ms</c>: recovery points.</summary>
    public long RecoveryCheckpointMs { get; init; } = 60_000;

    /// <summary><c>log.flush.start.offset.checkpoint.interval.ms</c>: log start offsets.</summary>
    public long LogStartCheckpointMs { get; init; } = 60_000;

    /// <summary><c>replica.high.watermark.checkpoint.interval.ms</c>.</summary>
    public long HighWatermarkCheckpointMs { get; init; } = 5_000;

    /// <summary><c>producer.id.expiration.check.interval.ms</c>.</summary>
    public long ProducerExpiryCheckMs { get; init; } = 600_000;
}

/// <summary>The directory-wide operations that log maintenance runs on its loop.</summary>
/// <param name="Health">Receives disk failures. A failed directory is not touched again.</param>
/// <param name="WriteRecoveryPoints">Writes the recovery point checkpoint.</param>
/// <param name="WriteLogStarts">Writes the log start offset checkpoint.</param>
/// <param name="WriteHighWatermarks">Writes the high watermark checkpoint.</param>
/// <param name="WriteCleanerOffsets">Writes the cleaner checkpoint.</param>
/// <param name="Space">Measures free space, or null to disable measurement.</param>
public sealed record MaintenanceDisk(
    DirectoryHealth Health,
    Action WriteRecoveryPoints,
    Action WriteLogStarts,
    Action WriteHighWatermarks,
    Action WriteCleanerOffsets,
    FreeSpaceMonitor? Space = null
);

/// <summary>
/// Runs the slow work for one log directory: flushing rolled segments, retention and checkpoints. Shards submit self-contained jobs and
/// apply the results in later turns. Owned by a dedicated loop on a dedicated thread.
/// </summary>
public sealed class LogMaintenance
{
    private const long SpaceCheckUs = 5_000_000,
        FullCheckUs = 500_000;
    private readonly Loop _loop;
    private readonly Func<IReadOnlyList<Replica>> _replicas;
    private readonly MaintenanceIntervals _intervals;
    private readonly MaintenanceDisk _disk;
    private readonly List<ActionTimer> _timers = [];
    private readonly MaintenanceQueue _jobs;
    private readonly Dictionary<Action, ActionTimer> _removals = [];
    private readonly List<Action> _removedLogCallbacks = [];
    private readonly List<Action<bool>> _logStartCallbacks = [];
    private readonly ActionTimer _checkpointRetry;
    private AgeClock? _ages;

    /// <summary>
    /// Creates the log maintenance for one directory. <paramref name="loop"/> must not be shared, and <paramref name="replicas"/> returns
    /// the directory's current replicas. <paramref name="syncLoop"/> runs the syncs that acknowledgments wait for, which would otherwise
    /// queue behind the other work.
    /// </summary>
    public LogMaintenance(
        Loop loop,
        Func<IReadOnlyList<Replica>> replicas,
        MaintenanceIntervals intervals,
        MaintenanceDisk disk,
        Loop? syncLoop = null
    )
    {
        Syncs = new SegmentSyncs(syncLoop ?? loop, disk.Health);
        _loop = loop;
        _replicas = replicas;
        _jobs = new MaintenanceQueue(loop, disk.Health, OnJobFailed);
        _intervals = intervals;
        _disk = disk;
        _checkpointRetry = new ActionTimer(DropRemovedLogsFromCheckpoints);
        _timers.Add(_checkpointRetry);
    }

    /// <summary>The syncs of segments that acknowledgments wait for.</summary>
    internal SegmentSyncs Syncs { get; }

    /// <summary>Starts the timers. Call once, from any thread.</summary>
    public void Start() =>
        Post(() =>
        {
            _ages = new AgeClock(_loop.NowWallMs, _loop.NowUs);
            SchedulePeriodic(_intervals.RetentionCheckMs, _intervals.InitialDelayMs, ApplyRetention);
            SchedulePeriodic(_intervals.RecoveryCheckpointMs, _intervals.RecoveryCheckpointMs, () => Guard(_disk.WriteRecoveryPoints));
            SchedulePeriodic(_intervals.LogStartCheckpointMs, _intervals.LogStartCheckpointMs, () => Guard(_disk.WriteLogStarts));
            SchedulePeriodic(_intervals.HighWatermarkCheckpointMs, _intervals.HighWatermarkCheckpointMs, () =>
                Guard(_disk.WriteHighWatermarks)
            );
            SchedulePeriodic(_intervals.ProducerExpiryCheckMs, _intervals.ProducerExpiryCheckMs, ExpireProducers);
            if (_disk.Space is { } space)
            {
                WatchSpace(space);
            }
        });

    /// <summary>
    /// Stops the timers and performs delayed deletions now, since no readers remain. <paramref name="done"/> runs on the owning loop
    /// afterwards. Call from any thread, after the replicas are offline.
    /// </summary>
    public void Stop(Action done) =>
        Syncs.Stop(() =>
            Post(() =>
            {
                _timers.ForEach(_loop.Timers.Cancel);
                RemoveNow();
                _jobs.End();
                done();
            })
        );

    /// <summary>Stops jobs from waiting for free space, so that they do not block shutdown. Thread-safe.</summary>
    public void StopWaitingForSpace() =>
        Post(() =>
        {
            if (_jobs.IsWaiting)
            {
                // Run the delayed deletions first, because they may free enough space for the waiting jobs.
                RemoveNow();
            }

            _jobs.End();
        });

    /// <summary>Queues a flush of the replica's log. Call on the replica's shard.</summary>
    internal void Flush(Replica replica, bool includeActive)
    {
        var job = replica.Log.BeginFlush(includeActive);
        Enqueue(replica, job.Abandon, () =>
        {
            job.RunAndKeepOpen();
            job.Abandon();
            replica.Shard.Loop.Post(new ActionTask(() => replica.OnFlushed(job)));
        });
    }

    /// <summary>
    /// Queues the file swap for a compacted segment group. <paramref name="done"/> runs on the owning loop when the swap completes or is
    /// dropped. Call on the replica's shard.
    /// </summary>
    internal void Swap(Replica replica, SwapJob job, Action done)
    {
        var delayMs = replica.State.Config.FileDeleteDelayMs;
        Enqueue(
            replica,
            () =>
            {
                job.Abandon();
                done();
            },
            () =>
            {
                job.Run();
                RemoveLater(replica, job.Remove, delayMs);
                done();
            }
        );
    }

    /// <summary>
    /// Runs <paramref name="action"/> on the owning loop once no job or checkpoint refers to the abandoned log. Reusing the log's name any
    /// earlier would let the new log inherit its checkpointed offsets. A deletion must not wait for disk space, so the checkpoints may
    /// instead have a <see cref="DirectoryHealth.CheckpointShortage"/>. Thread-safe.
    /// </summary>
    internal void AfterLogRemoved(PartitionLog log, Action action) =>
        Post(() =>
        {
            _jobs.Drop(log);
            _removedLogCallbacks.Add(action);

            // When many logs are removed together, write the checkpoints only once.
            if (_removedLogCallbacks.Count == 1)
            {
                Post(CompleteLogRemovals);
            }
        });

    /// <summary>Writes the recovery points before any later job of a truncated log, even if that must wait. Thread-safe.</summary>
    internal void WriteRecoveryPoints(Replica truncated) => Enqueue(truncated, static () => { }, _disk.WriteRecoveryPoints);

    /// <summary>Writes the log start offsets. <paramref name="done"/> receives whether that succeeded. Thread-safe.</summary>
    internal void WriteLogStarts(Action<bool> done) =>
        Post(() =>
        {
            // Retention moves the start of many logs together, and each write visits all logs.
            _logStartCallbacks.Add(done);
            if (_logStartCallbacks.Count == 1)
            {
                Post(CompleteLogStarts);
            }
        });

    /// <summary>Schedules a write of the cleaner checkpoint. Thread-safe.</summary>
    public void WriteCleanerOffsets() => Post(() => Guard(_disk.WriteCleanerOffsets));

    private void CompleteLogStarts()
    {
        Action<bool>[] callbacks = [.. _logStartCallbacks];
        _logStartCallbacks.Clear();
        var isWritten = false;
        Guard(() =>
        {
            _disk.WriteLogStarts();
            isWritten = true;
        });
        Array.ForEach(callbacks, done => done(isWritten));
    }

    private void CompleteLogRemovals()
    {
        Action[] callbacks = [.. _removedLogCallbacks];
        _removedLogCallbacks.Clear();
        DropRemovedLogsFromCheckpoints();
        Array.ForEach(callbacks, action => action());
    }

    private void DropRemovedLogsFromCheckpoints() =>
        Guard(() =>
        {
            try
            {
                _disk.WriteRecoveryPoints();
                _disk.WriteLogStarts();
                _disk.WriteHighWatermarks();
                _disk.WriteCleanerOffsets();
                _disk.Health.CheckpointShortage = null;
            }
            catch (ResourceExhaustedException e)
            {
                _disk.Health.CheckpointShortage = e;
                _loop.Timers.Set(_checkpointRetry, _loop.NowUs + FullCheckUs);
                throw;
            }
        });

    private void ApplyRetention()
    {
        _loop.CheckOwned();
        var nowMs = GetAgeClockMs();
        foreach (var replica in _replicas())
        {
            var view = replica.View;
            try
            {
                if (replica.Failure is null && RetentionPlan.Create(view, replica.State.Config, nowMs) is { } plan)
                {
                    replica.Shard.Loop.Post(new ActionTask(() => Delete(replica, plan)));
                }
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                replica.ReadFailed(e, view);
            }
        }
    }

    // The files may lack what the job should have made durable. The log must therefore not be closed cleanly, even if its replica is
    // already offline because the broker is stopping.
    private void OnJobFailed(PartitionLog log, Exception error)
    {
        var replica = _replicas().FirstOrDefault(each => each.Log == log);
        if (replica is { HasEnded: false })
        {
            replica.Shard.Loop.Post(new ActionTask(() => Fail(replica)));
        }
        else if (replica is not null)
        {
            Fail(replica);
        }

        // A suspended replica finds the failed log when it resumes.
        void Fail(Replica failed)
        {
            if (failed.Failure is null)
            {
                failed.Shard.OnFailure(failed, error);
            }
            else
            {
                _disk.Health.Failures.Report(FailureKind.Replica, $"{log.Partition}", error);
            }

            log.Fail();
        }
    }

    /// <summary>Removes a plan's segments from the log, and queues the deletion of their files. Call on the replica's shard.</summary>
    internal void Delete(Replica replica, RetentionPlan plan)
    {
        if (replica.Delete(plan) is { } job)
        {
            var delayMs = replica.State.Config.FileDeleteDelayMs;
            Enqueue(replica, job.Abandon, () =>
            {
                job.Rename();
                RemoveLater(replica, job.Remove, delayMs);
                replica.Shard.Loop.Post(new ActionTask(replica.Flushes.OnDeleteEnded));
            });
        }
    }

    private void ExpireProducers()
    {
        _loop.CheckOwned();
        var nowMs = GetAgeClockMs();
        foreach (var replica in _replicas())
        {
            replica.Shard.Loop.Post(new ActionTask(() => replica.ExpireProducers(nowMs)));
        }
    }

    private long GetAgeClockMs() => _ages!.NowMs(_loop.NowWallMs, _loop.NowUs);

    private void SchedulePeriodic(long periodMs, long firstMs, Action action)
    {
        ActionTimer timer = null!;
        timer = new ActionTimer(() =>
        {
            action();
            _loop.Timers.Set(timer, _loop.DueIn(periodMs));
        });
        _timers.Add(timer);
        _loop.Timers.Set(timer, _loop.DueIn(firstMs));
    }

    private void Enqueue(Replica replica, Action drop, Action run)
    {
        var job = new MaintenanceJob(replica.Log, run, drop);
        Post(() => _jobs.Add(job));
    }

    private void RemoveNow()
    {
        foreach (var (remove, timer) in _removals)
        {
            _loop.Timers.Cancel(timer);
            Guard(remove);
        }

        _removals.Clear();
    }

    private void RemoveLater(Replica replica, Action removeFiles, long delayMs)
    {
        Action remove = () =>
        {
            try
            {
                removeFiles();
            }
            catch (Exception e) when (!DirectoryHealth.IsDiskFailure(e) && ContainedFailures.CanContain(e))
            {
                // The log no longer uses these files, and the next startup deletes them.
                replica.ReadFailed(e);
            }
        };
        var timer = new ActionTimer(() =>
        {
            _removals.Remove(remove);
            Guard(remove);
        });
        _removals.Add(remove, timer);
        _loop.Timers.Set(timer, _loop.DueIn(delayMs));
    }

    // Measure often while appends are rejected, so that they resume promptly. Heavy writes trigger extra measurements.
    private void WatchSpace(FreeSpaceMonitor space)
    {
        _disk.Health.FreeSpace.MeasureSoon = () => Post(() => Guard(space.Measure));
        ActionTimer timer = null!;
        timer = new ActionTimer(() =>
        {
            Guard(space.Measure);
            _loop.Timers.Set(timer, _loop.NowUs + (space.IsRejecting || !_disk.Health.FreeSpace.IsAvailable ? FullCheckUs : SpaceCheckUs));
        });
        _timers.Add(timer);
        _loop.Timers.Set(timer, _loop.NowUs);
    }

    // If the disk is full, the old checkpoint stays until the next attempt.
    private void Guard(Action disk) => _disk.Health.Guard(disk);

    /// <summary>Runs an action that may block on the directory's disk. Thread-safe.</summary>
    internal void Post(Action action) => _loop.Post(new ActionTask(action));
}
