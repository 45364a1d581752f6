using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Compaction;
namespace Barnabas.Cluster.LogManagement;

/// <summary>The result of a compaction run.</summary>
internal enum CleaningEnd
{
    /// <summary>The log was compacted as far as possible.</summary>
    Done,

    /// <summary>The log changed, the disk was full, or the disk failed. The remaining work is picked up later.</summary>
    GivenUp,

    /// <summary>The log cannot be compacted.</summary>
    Impossible,
}

/// <summary>
/// Compacts one log at a time for the <see cref="LogCleaner"/>, in small steps. Changes to the log run on its shard. Throttling uses a
/// timer and holds no thread. Owned by a dedicated loop on the background pool.
/// </summary>
internal sealed class CleanerThread
{
    /// <summary>Small enough that a step does not noticeably delay a request.</summary>
    private const int StepBytesMax = 64 << 10;

    /// <summary>
    /// The ratio of backoff to work when no I/O limit is configured. Requests then compete with the cleaner for a core so rarely that p99
    /// latency barely changes.
    /// </summary>
    private const int RestsPerWork = 15;

    /// <summary>
    /// Caps the backoff at the time that the I/O would take at this rate, because the measured step time can include waits for a slow disk
    /// or a busy core.
    /// </summary>
    private const double SlowestBytesPerSecond = 16 << 20;

    private readonly Loop _loop;
    private readonly Func<CleanerSettings> _settings;
    private readonly Action<CleanerThread, CleaningEnd, string> _ended;
    private readonly ActionTimer _timer;
    private Replica? _replica; // the replica being compacted
    private CompactionJob? _job;
    private bool _isStopping, _isHasty;
    private long _bytesCounted, _beganUs, _readyUs;

    /// <summary>Creates an idle cleaner thread.</summary>
    /// <param name="loop">A dedicated loop that runs one task per turn, so that other loops run between steps.</param>
    /// <param name="settings">Returns this thread's share of the limits.</param>
    /// <param name="ended">Called on <paramref name="loop"/> with the result and reason of each run.</param>
    public CleanerThread(Loop loop, Func<CleanerSettings> settings, Action<CleanerThread, CleaningEnd, string> ended)
    {
        _loop = loop;
        _settings = settings;
        _ended = ended;
        _timer = new ActionTimer(() => GoOn(Work));
    }

    /// <summary>The replica currently assigned to this thread. Accessed only by the <see cref="LogCleaner"/>.</summary>
    public Replica? Given { get; set; }

    /// <summary>
    /// Starts compacting a replica. <paramref name="isHasty"/> disables the backoff, for a log that is written faster than it is compacted.
    /// Call from any thread, after the previous run has ended.
    /// </summary>
    public void Begin(Replica replica, CompactionPlan plan, CompactionOrder order, bool isHasty) => OnShard(replica, () =>
    {
        var job = IsLost(replica) ? null : replica.Log.Compaction.Begin(plan, order);
        _loop.Post(new ActionTask(() =>
        {
            (_replica, _job, _bytesCounted, _isHasty) = (replica, job, 0, isHasty);
            GoOn(job is null ? GiveUp : Work);
        }));
    });

    /// <summary>Aborts the current run after its next step, and all later runs immediately. Thread-safe.</summary>
    public void Stop() => _loop.Post(new ActionTask(() =>
    {
        _isStopping = true;
        if (_timer.IsSet)
        {
            _loop.Timers.Cancel(_timer);
            GiveUp();
        }
    }));

    /// <summary>Whether the replica is offline, or about to be because its disk failed. Thread-safe.</summary>
    internal static bool IsLost(Replica replica) => replica.Failure is not null || replica.Shard.Health.Failure is not null;

    private void Work()
    {
        var (replica, settings, job) = (_replica!, _settings(), _job!);
        if (IsLost(replica))
        {
            GiveUp();
            return;
        }

        _beganUs = _loop.NowUs;
        try
        {
            var bytesMax = Math.Clamp(settings.Memory.IoBytes, 1024, StepBytesMax);
            switch (job.Step((int)Math.Clamp(settings.IoBytesPerSecond, 1024, bytesMax)))
            {
                case CompactionStep.Cleaned:
                    Exchange(job);
                    return;
                case CompactionStep.Done:
                    Complete(job);
                    return;
                case CompactionStep.Impossible:
                    End(CleaningEnd.Impossible, job.Problem!);
                    return;
                default:
                    break;
            }
        }
        catch (ShortageException e)
        {
            // The log is unchanged. Discard the partial output and retry after the next backoff.
            replica.Shard.Health.Lacks(e);
            GiveUp();
            return;
        }
        catch (IOException e)
        {
            ReadOrWriteFailed(replica, e);
            return;
        }

        // The next turn's timestamp gives the duration of this step.
        Post(Rest);
    }

    private void Rest()
    {
        var (job, settings) = (_job!, _settings());
        var moved = job.BytesMoved - _bytesCounted;
        _readyUs = Math.Max(_readyUs, _loop.NowUs);
        if (settings.IsLimited)
        {
            _readyUs += (long)(moved / Math.Max(1, settings.IoBytesPerSecond) * 1_000_000);
        }
        else if (!_isHasty)
        {
            _readyUs += Math.Min((_loop.NowUs - _beganUs) * RestsPerWork, (long)(moved / SlowestBytesPerSecond * 1_000_000));
        }

        _bytesCounted = job.BytesMoved;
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
                swap = IsLost(replica) ? null : replica.Log.Compaction.Exchange(job);
            }
            catch (IOException e)
            {
                replica.Shard.DiskFailed(replica, e);
            }

            if (swap is null)
            {
                Post(GiveUp);
            }
            else
            {
                replica.Shard.Upkeep.Swap(replica, swap, () => Post(Work));
            }
        });
    }

    private void Complete(CompactionJob job)
    {
        var replica = _replica!;
        OnShard(replica, () =>
        {
            replica.Log.Compaction.Complete(job);
            Post(() => End(CleaningEnd.Done));
        });
    }

    private void GiveUp() => End(CleaningEnd.GivenUp);

    private void ReadOrWriteFailed(Replica replica, IOException error)
    {
        EndJob(); // no file may be touched once the directory is offline
        OnShard(replica, () =>
        {
            // The error is expected if the partition was deleted along with its files.
            if (replica.Failure is null)
            {
                replica.Shard.DiskFailed(replica, error);
            }

            Post(GiveUp);
        });
    }

    private void End(CleaningEnd end, string reason = "")
    {
        EndJob();
        _replica = null;
        _ended(this, end, reason);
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
    private void GoOn(Action next)
    {
        if (_isStopping)
        {
            GiveUp();
        }
        else
        {
            next();
        }
    }

    private void Post(Action action) => _loop.Post(new ActionTask(() => GoOn(action)));

    private static void OnShard(Replica replica, Action action) => replica.Shard.Loop.Post(new ActionTask(action));
}
