using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Compaction;
namespace Barnabas.Cluster.LogManagement;

/// <summary>The log cleaner settings. Immutable; each step uses the latest instance.</summary>
/// <param name="BackoffMs"><c>log.cleaner.backoff.ms</c>: the pause when no log needs compaction.</param>
/// <param name="IoBytesPerSecond"><c>log.cleaner.io.max.bytes.per.second</c>: reads plus writes, across all threads.</param>
/// <param name="Memory">One thread's memory for the offset map and I/O buffers.</param>
/// <param name="Threads"><c>log.cleaner.threads</c>: the number of logs compacted concurrently.</param>
public sealed record CleanerSettings(long BackoffMs, double IoBytesPerSecond, CleaningMemory Memory, int Threads)
{
    /// <summary>Whether an I/O limit is configured. One thread's share of the unlimited value still counts as unlimited.</summary>
    public bool IsLimited => IoBytesPerSecond < double.MaxValue / 1_000_000;
}

/// <summary>The log cleaner's dependencies, used on its loop.</summary>
/// <param name="Randomness">Seeds the key hashes. Owned by the cleaner.</param>
/// <param name="NewLoop">Creates a loop on the background pool that runs one task per turn.</param>
/// <param name="WriteCheckpoints">Writes changed cleaner checkpoints in each log directory, and handles any errors.</param>
/// <param name="Report">Reports a message to the operator.</param>
public sealed record CleanerWorld(Randomness Randomness, Func<Loop> NewLoop, Action WriteCheckpoints, Action<string> Report);

/// <summary>
/// Schedules log compaction, dirtiest log first, with at most one <see cref="CleanerThread"/> per log. Owned by a dedicated loop on the
/// background pool; each thread has a separate loop.
/// </summary>
public sealed class LogCleaner
{
    private readonly Loop _loop;
    private readonly ReplicaTable _table;
    private readonly Func<CleanerSettings> _settings;
    private readonly CleanerWorld _world;
    private readonly ActionTimer _rest;
    private readonly List<CleanerThread> _threads = [];
    private readonly HashSet<Replica> _uncleanable = [];
    private readonly HashSet<Replica> _passedOver = []; // skipped until the next backoff ends
    private readonly HashSet<Replica> _cleaned = []; // since the last backoff; if dirty again, writes outpace compaction
    private AgeClock? _ages;
    private Action? _stopped;
    private int _busy;

    public LogCleaner(ReplicaTable table, Func<CleanerSettings> settings, CleanerWorld world)
    {
        _loop = world.NewLoop();
        _table = table;
        _settings = settings;
        _world = world;
        _rest = new ActionTimer(() =>
        {
            _passedOver.Clear();
            _cleaned.Clear();
            Look();
        });
    }

    /// <summary>The number of logs being compacted. Thread-safe.</summary>
    public int Busy => Volatile.Read(ref _busy);

    /// <summary>Starts checking for dirty logs. Call once, from any thread.</summary>
    public void Start() => _loop.Post(new ActionTask(Look));

    /// <summary>
    /// Stops after the current steps, then runs <paramref name="done"/> on the cleaner's loop. Call once, from any thread.
    /// </summary>
    public void Stop(Action done) => _loop.Post(new ActionTask(() =>
    {
        _loop.Timers.Cancel(_rest);
        _stopped = done;
        _threads.ForEach(thread => thread.Stop());
        if (_busy == 0)
        {
            done();
        }
    }));

    private void Look()
    {
        if (_stopped is not null)
        {
            return;
        }

        _world.WriteCheckpoints();
        while (_busy < _settings().Threads && Dirtiest(NowForAges()) is var (replica, plan))
        {
            Give(replica, plan);
        }

        if (!_rest.IsSet)
        {
            _loop.Timers.Set(_rest, _loop.DueIn(Math.Max(1, _settings().BackoffMs)));
        }
    }

    private void Give(Replica replica, CompactionPlan plan)
    {
        var thread = _threads.Find(t => t.Given is null);
        if (thread is null)
        {
            thread = new CleanerThread(_world.NewLoop(), Share, (t, end, reason) =>
                _loop.Post(new ActionTask(() => Ended(t, end, reason))));
            _threads.Add(thread);
        }

        thread.Given = replica;
        Volatile.Write(ref _busy, _busy + 1);
        var hash = new KeyHash(_world.Randomness.NextUInt64(), _world.Randomness.NextUInt64());
        var order = new CompactionOrder(replica.State.Config, NowForAges(), _settings().Memory, hash);
        thread.Begin(replica, plan, order, isHasty: _cleaned.Contains(replica));
    }

    private void Ended(CleanerThread thread, CleaningEnd end, string reason)
    {
        var replica = thread.Given!;
        thread.Given = null;
        Volatile.Write(ref _busy, _busy - 1);
        if (end == CleaningEnd.Impossible)
        {
            _uncleanable.Add(replica);
            _world.Report($"compaction of {replica.Partition} is disabled until the broker restarts: {reason}");
        }
        else
        {
            _ = end == CleaningEnd.GivenUp ? _passedOver.Add(replica) : _cleaned.Add(replica);
        }

        Look();
        if (_busy == 0)
        {
            _stopped?.Invoke();
        }
    }

    /// <summary>Returns one active thread's share of the limits. Thread-safe.</summary>
    private CleanerSettings Share()
    {
        var settings = _settings();
        return settings with { IoBytesPerSecond = settings.IoBytesPerSecond / Math.Max(1, Busy) };
    }

    /// <summary>Returns the unassigned log with the highest dirty ratio, among those that are dirty enough or overdue.</summary>
    private (Replica Replica, CompactionPlan Plan)? Dirtiest(long nowMs)
    {
        (Replica Replica, CompactionPlan Plan)? best = null;
        foreach (var replica in _table.Snapshot())
        {
            var config = replica.State.Config;
            if (config.Cleanup.HasFlag(CleanupPolicy.Compact) && !CleanerThread.IsLost(replica)
                && !_uncleanable.Contains(replica) && !_passedOver.Contains(replica)
                && !_threads.Exists(thread => thread.Given == replica)
                && Plan(replica, config, nowMs) is { } plan
                && (plan.IsOverdue || plan.DirtyRatio > config.MinCleanableDirtyRatio)
                && (best is null || plan.DirtyRatio > best.Value.Plan.DirtyRatio))
            {
                best = (replica, plan);
            }
        }

        return best;
    }

    private CompactionPlan? Plan(Replica replica, LogConfig config, long nowMs)
    {
        try
        {
            return CompactionPlan.Make(replica.View, config, nowMs);
        }
        catch (IOException e)
        {
            replica.ReadFailed(e);
            return null;
        }
    }

    private long NowForAges()
    {
        _ages ??= new AgeClock(_loop.NowWallMs, _loop.NowUs);
        return _ages.NowMs(_loop.NowWallMs, _loop.NowUs);
    }
}
