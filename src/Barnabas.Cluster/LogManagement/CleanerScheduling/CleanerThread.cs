using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log.Compaction;

namespace Barnabas.Cluster.LogManagement.CleanerScheduling;

/// <summary>The result of a compaction run.</summary>
internal enum CleaningResult
{
    /// <summary>The log was compacted as far as possible.</summary>
    Done,

    /// <summary>The log changed, the disk was full, or the disk failed. A later run does the remaining work.</summary>
    Aborted,

    /// <summary>The log cannot be compacted.</summary>
    Impossible,
}

/// <summary>
/// Compacts one log at a time for the <see cref="LogCleaner"/>, in small steps. Changes to the log run on its shard. Throttling uses a
/// timer and holds no thread. Owned by a dedicated loop on the low-priority cleaning threads.
/// </summary>
internal sealed class CleanerThread
{
    /// <summary>The maximum bytes per step, small enough that a step does not noticeably delay a request.</summary>
    private const int MaxStepBytes = 64 << 10;

    /// <summary>
    /// The ratio of backoff time to work time when no I/O limit is configured. At this ratio, requests compete with the cleaner for a core
    /// so rarely that p99 latency barely changes.
    /// </summary>
    private const int BackoffRatio = 15;

    /// <summary>
    /// Caps the backoff at the time that the I/O would take at this rate, because the measured step time can include waits for a slow disk
    /// or a busy core.
    /// </summary>
    private const double SlowestBytesPerSecond = 16 << 20;

    private readonly Loop _loop;
    private readonly Func<CleanerSettings> _settings;
    private readonly Action<CleanerThread, CleaningResult, string> _ended;
    private readonly ActionTimer _timer;
    private Replica? _replica; // the replica being compacted
    private CompactionJob? _job;
    private bool _isStopping,
        _skipsBackoff;
    private long _bytesCounted,
        _beganUs,
        _readyUs;

    /// <summary>Creates an idle cleaner thread.</summary>
    /// <param name="loop">A dedicated loop that runs one task per turn, so that other loops run between steps.</param>
    /// <param name="settings">Returns this thread's share of the limits.</param>
    /// <param name="ended">Called on <paramref name="loop"/> with the result and reason of each run.</param>
    public CleanerThread(Loop loop, Func<CleanerSettings> settings, Action<CleanerThread, CleaningResult, string> ended)
    {
        _loop = loop;
        _settings = settings;
        _ended = ended;
        _timer = new ActionTimer(() => Resume(Work));
    }

    /// <summary>The replica currently assigned to this thread. Accessed only by the <see cref="LogCleaner"/>.</summary>
    public Replica? Assigned { get; set; }

    /// <summary>
    /// Starts compacting a replica. <paramref name="skipsBackoff"/> disables the backoff, for a log that is written faster than it is
    /// compacted. Call from any thread, after the previous run has ended.
    /// </summary>
    public void Begin(Replica replica, CompactionPlan plan, CompactionOptions order, bool skipsBackoff) => OnShard(replica, () =>
        {
            var job = IsOffline(replica) || !replica.Flushes.TryWriteBack() ? null : replica.Log.Compaction.Begin(plan, order);
            _loop.Post(
                new ActionTask(() =>
                {
                    _replica = replica;
                    _job = job;
                    _bytesCounted = 0;
                    _skipsBackoff = skipsBackoff;
                    Resume(job is null ? Abort : Work);
                })
            );
        });

    /// <summary>Aborts the current run after its next step, and all later runs immediately. Thread-safe.</summary>
    public void Stop() =>
        _loop.Post(
            new ActionTask(() =>
            {
                _isStopping = true;
                if (_timer.IsSet)
                {
                    _loop.Timers.Cancel(_timer);
                    Abort();
                }
            })
        );

    /// <summary>Whether the replica is offline, or about to be because its disk failed. Thread-safe.</summary>
    internal static bool IsOffline(Replica replica) => replica.Failure is not null || replica.Shard.Health.Failure is not null;

    private void Work()
    {
        var replica = _replica!;
        var settings = _settings();
        var job = _job!;
        if (IsOffline(replica))
        {
            Abort();
            return;
        }

        _beganUs = _loop.NowUs;
        try
        {
            var maxBytes = Math.Clamp(settings.Memory.IoBytes, 1024, MaxStepBytes);
            switch (job.Step((int)Math.Clamp(settings.IoBytesPerSecond, 1024, maxBytes)))
            {
                case CompactionStep.Cleaned:
                    Exchange(job);
                    return;
                case CompactionStep.Done:
                    Complete(job);
                    return;
                case CompactionStep.Failed:
                    OnUnreadable(new CorruptLogException(job.Error!));
                    return;
                default:
                    break;
            }
        }
        catch (ResourceExhaustedException e)
        {
            // The log is unchanged. Discard the partial output and retry after the next backoff.
            replica.Shard.Health.OnResourceExhausted(e);
            Abort();
            return;
        }
        catch (IOException e) when (DirectoryHealth.IsDiskFailure(e))
        {
            OnIoError(replica, e);
            return;
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            OnUnreadable(e);
            return;
        }

        // Back off in the next turn, whose timestamp reveals how long this step took.
        Post(BackOff);
    }

    private void BackOff()
    {
        var job = _job!;
        var settings = _settings();
        var moved = job.BytesProcessed - _bytesCounted;
        _readyUs = Math.Max(_readyUs, _loop.NowUs);
        if (settings.IsLimited)
        {
            _readyUs += (long)(moved / Math.Max(1, settings.IoBytesPerSecond) * 1_000_000);
        }
        else if (!_skipsBackoff)
        {
            _readyUs += Math.Min((_loop.NowUs - _beganUs) * BackoffRatio, (long)(moved / SlowestBytesPerSecond * 1_000_000));
        }

        _bytesCounted = job.BytesProcessed;
        if (_readyUs - _loop.NowUs < 1000)
        {
            Post(Work);
            return;
        }

        _loop.Timers.Set(_timer, _readyUs);
    }

    private void Exchange(CompactionJob job)
    {
        var replica = _replica!;
        OnShard(replica, () =>
        {
            SwapJob? swap = null;
            try
            {
                swap = IsOffline(replica) ? null : replica.Log.Compaction.Swap(job);
            }
            catch (IOException e)
            {
                replica.Shard.OnFailure(replica, e);
            }

            if (swap is null)
            {
                Post(Abort);
            }
            else
            {
                replica.Shard.Maintenance.Swap(replica, swap, () => Post(Work));
            }
        });
    }

    private void Complete(CompactionJob job)
    {
        var replica = _replica!;
        OnShard(replica, () =>
        {
            // The log of a suspended replica belongs to another thread.
            if (IsOffline(replica))
            {
                Post(Abort);
                return;
            }

            replica.Log.Compaction.Complete(job);
            Post(() => End(CleaningResult.Done));
        });
    }

    private void Abort() => End(CleaningResult.Aborted);

    // The job has changed only its own files. If the log was truncated or deleted under it, a later run can succeed.
    private void OnUnreadable(Exception error)
    {
        if (_job!.IsOutdated || IsOffline(_replica!))
        {
            Abort();
            return;
        }

        _replica!.ReadFailed(error);
        End(CleaningResult.Impossible, error.Message);
    }

    private void OnIoError(Replica replica, IOException error)
    {
        EndJob(); // no file may be touched once the directory is offline
        OnShard(replica, () =>
        {
            // The error is expected if the partition was deleted along with its files.
            if (replica.Failure is null)
            {
                replica.Shard.OnFailure(replica, error);
            }

            Post(Abort);
        });
    }

    private void End(CleaningResult result, string reason = "")
    {
        EndJob();
        _replica = null;
        _ended(this, result, reason);
    }

    private void EndJob()
    {
        try
        {
            _job?.Dispose();
        }
        catch (IOException e)
        {
            _replica!.ReadFailed(e);
        }

        _job = null;
    }

    /// <summary>Every continuation passes through here, so that no work starts after a stop.</summary>
    private void Resume(Action next)
    {
        if (_isStopping)
        {
            Abort();
        }
        else
        {
            next();
        }
    }

    private void Post(Action action) => _loop.Post(new ActionTask(() => Resume(action)));

    private static void OnShard(Replica replica, Action action) => replica.Shard.Loop.Post(new ActionTask(action));
}
