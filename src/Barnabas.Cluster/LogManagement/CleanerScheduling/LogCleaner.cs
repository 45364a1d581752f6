using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Log.Compaction;

namespace Barnabas.Cluster.LogManagement.CleanerScheduling;

/// <summary>The log cleaner settings. Immutable; each step uses the latest instance.</summary>
/// <param name="BackoffMs"><c>log.cleaner.backoff.ms</c>: the pause when no log needs compaction.</param>
/// <param name="IoBytesPerSecond"><c>log.cleaner.io.max.bytes.per.second</c>: reads plus writes, across all threads.</param>
/// <param name="Memory">One thread's memory for the offset map and I/O buffers.</param>
/// <param name="Threads"><c>log.cleaner.threads</c>: the number of logs compacted concurrently.</param>
public sealed record CleanerSettings(long BackoffMs, double IoBytesPerSecond, CleaningMemory Memory, int Threads)
{
    /// <summary>
    /// Whether an I/O limit is configured. The default (double.MaxValue) still counts as unlimited after it is divided among the threads.
    /// </summary>
    public bool IsLimited => IoBytesPerSecond < double.MaxValue / 1_000_000;
}

/// <summary>The log cleaner's dependencies, used on its loop.</summary>
/// <param name="Randomness">Seeds the key hashes. Owned by the cleaner.</param>
/// <param name="NewLoop">Creates a loop on the background pool that runs one task per turn.</param>
/// <param name="WriteCheckpoints">Writes changed cleaner checkpoints in each log directory, and handles any errors.</param>
/// <param name="Report">Reports a message to the operator.</param>
public sealed record CleanerDependencies(Randomness Randomness, Func<Loop> NewLoop, Action WriteCheckpoints, Action<string> Report);

/// <summary>
/// Schedules log compaction, dirtiest log first, with at most one <see cref="CleanerThread"/> per log. Owned by a dedicated loop on the
/// background pool; each thread has a separate loop.
/// </summary>
public sealed class LogCleaner
{
    private readonly Loop _loop;
    private readonly ReplicaTable _table;
    private readonly Func<CleanerSettings> _settings;
    private readonly CleanerDependencies _dependencies;
    private readonly ActionTimer _backoffTimer;
    private readonly List<CleanerThread> _threads = [];
    private readonly HashSet<Replica> _uncleanable = [];
    private readonly HashSet<Replica> _skipped = []; // skipped until the next backoff ends
    private readonly HashSet<Replica> _cleaned = []; // compacted since the last backoff; if dirty again, writes outpace compaction
    private AgeClock? _ages;
    private Action? _stopped;
    private int _busy;

    public LogCleaner(ReplicaTable table, Func<CleanerSettings> settings, CleanerDependencies dependencies)
    {
        _loop = dependencies.NewLoop();
        _table = table;
        _settings = settings;
        _dependencies = dependencies;
        _backoffTimer = new ActionTimer(() =>
        {
            _skipped.Clear();
            _cleaned.Clear();
            ScheduleCleaning();
        });
    }

    /// <summary>The number of logs being compacted. Thread-safe.</summary>
    public int Busy => Volatile.Read(ref _busy);

    /// <summary>Starts checking for dirty logs. Call once, from any thread.</summary>
    public void Start() => _loop.Post(new ActionTask(ScheduleCleaning));

    /// <summary>
    /// Stops after the current steps, then runs <paramref name="done"/> on the cleaner's loop. Call once, from any thread.
    /// </summary>
    public void Stop(Action done) =>
        _loop.Post(
            new ActionTask(() =>
            {
                _loop.Timers.Cancel(_backoffTimer);
                _stopped = done;
                _threads.ForEach(thread => thread.Stop());
                if (_busy == 0)
                {
                    done();
                }
            })
        );

    private void ScheduleCleaning()
    {
        if (_stopped is not null)
        {
            return;
        }

        _dependencies.WriteCheckpoints();
        while (_busy < _settings().Threads && FindDirtiest(GetAgeClockMs()) is var (replica, plan))
        {
            Assign(replica, plan);
        }

        if (!_backoffTimer.IsSet)
        {
            _loop.Timers.Set(_backoffTimer, _loop.DueIn(Math.Max(1, _settings().BackoffMs)));
        }
    }

    private void Assign(Replica replica, CompactionPlan plan)
    {
        var thread = _threads.Find(t => t.Assigned is null);
        if (thread is null)
        {
            thread = new CleanerThread(_dependencies.NewLoop(), GetThreadSettings, (t, result, reason) =>
                _loop.Post(new ActionTask(() => OnEnded(t, result, reason)))
            );
            _threads.Add(thread);
        }

        thread.Assigned = replica;
        Volatile.Write(ref _busy, _busy + 1);
        var hash = new KeyHash(_dependencies.Randomness.NextUInt64(), _dependencies.Randomness.NextUInt64());
        var order = new CompactionOptions(replica.State.Config, GetAgeClockMs(), _settings().Memory, hash);
        thread.Begin(replica, plan, order, skipsBackoff: _cleaned.Contains(replica));
    }

    private void OnEnded(CleanerThread thread, CleaningResult result, string reason)
    {
        var replica = thread.Assigned!;
        thread.Assigned = null;
        Volatile.Write(ref _busy, _busy - 1);
        if (result == CleaningResult.Impossible)
        {
            _uncleanable.Add(replica);
            _dependencies.Report(
                $"compaction of {replica.Partition} is disabled until the broker restarts or copies the log again: {reason}"
            );
        }
        else
        {
            _ = result == CleaningResult.Aborted ? _skipped.Add(replica) : _cleaned.Add(replica);
        }

        ScheduleCleaning();
        if (_busy == 0)
        {
            _stopped?.Invoke();
        }
    }

    /// <summary>Returns one active thread's share of the limits. Thread-safe.</summary>
    private CleanerSettings GetThreadSettings()
    {
        var settings = _settings();
        return settings with { IoBytesPerSecond = settings.IoBytesPerSecond / Math.Max(1, Busy) };
    }

    /// <summary>Returns the unassigned log with the highest dirty ratio, among those that are dirty enough or overdue.</summary>
    private (Replica Replica, CompactionPlan Plan)? FindDirtiest(long nowMs)
    {
        (Replica Replica, CompactionPlan Plan)? best = null;
        foreach (var replica in _table.Snapshot())
        {
            var config = replica.State.Config;
            if (
                config.Cleanup.HasFlag(CleanupPolicy.Compact)
                && !CleanerThread.IsOffline(replica)
                && replica.Extensions.Find<RemoteLog>() is not { PreventsCompaction: true }
                && !_uncleanable.Contains(replica)
                && !_skipped.Contains(replica)
                && !_threads.Exists(thread => thread.Assigned == replica)
                && Plan(replica, config, nowMs) is { } plan
                && (plan.IsOverdue || plan.DirtyRatio > config.MinCleanableDirtyRatio)
                && (best is null || plan.DirtyRatio > best.Value.Plan.DirtyRatio)
            )
            {
                best = (replica, plan);
            }
        }

        return best;
    }

    private CompactionPlan? Plan(Replica replica, LogConfig config, long nowMs)
    {
        var view = replica.View;
        try
        {
            return CompactionPlan.Create(view, config, nowMs);
        }
        catch (IOException e)
        {
            replica.ReadFailed(e, view);
            return null;
        }
    }

    private long GetAgeClockMs()
    {
        _ages ??= new AgeClock(_loop.NowWallMs, _loop.NowUs);
        return _ages.NowMs(_loop.NowWallMs, _loop.NowUs);
    }
}
