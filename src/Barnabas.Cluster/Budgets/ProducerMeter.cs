using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Cluster.Budgets;

/// <summary>
/// Charges the producer state of all local replicas to a budget, and evicts idle producers when it is nearly used. The charge is the last
/// count plus the producers that leaders have admitted since. Each count replaces the charge, so replication, truncation, expiration and
/// moves need no bookkeeping. Owned by its loop; any thread may call the public methods.
/// </summary>
public sealed class ProducerMeter
{
    /// <summary>The memory of one producer in one partition, with all five cached batches.</summary>
    public const int EntryBytes = 256;

    // A count visits every replica, so a broker with many replicas counts less often.
    private const long MinIntervalMs = 10_000,
        MaxSweepIntervalMs = 60_000;

    // The fraction of the budget that may change before the next count is due.
    private const int CountDivisor = 64;

    private readonly Loop _loop;
    private readonly ReplicaTable _replicas;
    private readonly long _minIdleMs;
    private readonly LoopTimer _timer;
    private readonly Dictionary<TopicPartition, (int Producers, bool IsComplete)> _found = [];
    private long _foundProducers,
        _countedBytes,
        _admittedBytes,
        _changedBytes,
        _nextSweepUs = long.MinValue;
    private int _isCountRequested;
    private bool _isStopped;

    /// <summary>Creates a meter that has counted nothing yet.</summary>
    /// <param name="loop">The owning loop.</param>
    /// <param name="replicas">The broker's replicas.</param>
    /// <param name="budget">The budget for producer state.</param>
    /// <param name="minIdleMs">How long a producer must not have written to a partition before it may be evicted from it.</param>
    public ProducerMeter(Loop loop, ReplicaTable replicas, StateBudget budget, long minIdleMs)
    {
        (_loop, _replicas, Budget, _minIdleMs) = (loop, replicas, budget, minIdleMs);
        _timer = new LoopTimer(loop, Count);

        // Producer state is always loaded, and is measured as a whole.
        budget.SetLoaded(partition: 0, isLoaded: true);
    }

    /// <summary>The budget for producer state.</summary>
    public StateBudget Budget { get; }

    /// <summary>Starts the periodic counts, which notice the producers of followers.</summary>
    public void Start() => RequestCount();

    /// <summary>Ends the counts and the evictions.</summary>
    public void Stop() =>
        _loop.Post(
            new ActionTask(() =>
            {
                _isStopped = true;
                _timer.Cancel();
            })
        );

    /// <summary>Charges a producer that a leader is about to add to a partition.</summary>
    public void OnAdmitted()
    {
        Budget.Add(EntryBytes);
        Interlocked.Add(ref _admittedBytes, EntryBytes);
        OnChanged(EntryBytes);
    }

    /// <summary>Notes a replica that was loaded, changed or removed, together with its producers.</summary>
    public void OnReplica(Replica replica, bool isPresent)
    {
        if (!Budget.Inherited.IsFinal)
        {
            _loop.Post(new ActionTask(() => Inherit(replica, isPresent)));
        }

        OnChanged((long)replica.Log.ProducerCount * EntryBytes);
    }

    // A replica inherits the producers that it has when it is first seen in the ISR: after its recovery, or after it has caught up.
    private void Inherit(Replica replica, bool isPresent)
    {
        var known = _found.GetValueOrDefault(replica.Partition);
        if (!isPresent)
        {
            _found.Remove(replica.Partition);
            _foundProducers -= known.Producers;
        }
        else if (!known.IsComplete)
        {
            var (isComplete, producers) = (replica.IsInIsr, replica.Log.ProducerCount);
            _found[replica.Partition] = (producers, isComplete);
            _foundProducers += producers - known.Producers;
        }
        else
        {
            return;
        }

        Budget.InheritTotal(_foundProducers * EntryBytes);
    }

    private void OnChanged(long bytes)
    {
        if (bytes > 0 && Interlocked.Add(ref _changedBytes, bytes) > Budget.ConfiguredBytes / CountDivisor)
        {
            RequestCount();
        }
    }

    private void RequestCount()
    {
        if (Interlocked.Exchange(ref _isCountRequested, 1) == 0)
        {
            _loop.Post(new ActionTask(Count));
        }
    }

    private void Count()
    {
        if (_isStopped)
        {
            return;
        }

        Volatile.Write(ref _isCountRequested, 0);
        Volatile.Write(ref _changedBytes, 0);
        var admittedBytes = Interlocked.Exchange(ref _admittedBytes, 0);
        var replicas = _replicas.Snapshot();
        var bytes = replicas.Sum(replica => (long)replica.Log.ProducerCount) * EntryBytes;
        foreach (var replica in Budget.Inherited.IsFinal ? [] : replicas)
        {
            Inherit(replica, isPresent: true);
        }

        Budget.Add(bytes - _countedBytes - admittedBytes);
        _countedBytes = bytes;

        // Idle time is observed from a quarter of the budget on, so that it is usually known by the time that it is needed.
        var sweepIntervalMs = Math.Clamp(_minIdleMs / 4, 1, MaxSweepIntervalMs);
        var evicts = bytes > Budget.ConfiguredBytes / 8 * 7;
        var sweeps = evicts || bytes > Budget.ConfiguredBytes / 4;
        if (sweeps && _loop.NowUs >= _nextSweepUs)
        {
            _nextSweepUs = _loop.NowUs + (sweepIntervalMs * 1000);
            foreach (var replica in replicas.Where(replica => replica.Log.ProducerCount > 0))
            {
                replica.Shard.Loop.Post(new ActionTask(() => Sweep(replica, evicts)));
            }
        }

        _timer.Set(Math.Min(Math.Max(MinIntervalMs, replicas.Count), sweeps ? sweepIntervalMs : long.MaxValue));
    }

    private void Sweep(Replica replica, bool evicts)
    {
        var shard = replica.Shard.Loop;
        replica.PublishStaged();
        if (replica.Failure is null && replica.Log.SweepProducers(shard.NowUs, _minIdleMs * 1000, evicts))
        {
            // A roll writes a producer snapshot. Without it, a recovery would restore the evicted producers from the segment.
            replica.TryRun(() => replica.Log.Roll(shard.NowWallMs));
            replica.Touch();
        }
    }
}
