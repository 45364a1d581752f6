using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log;
using Barnabas.Log.Segments;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Schedules the replicas of one shard. The loop collects a turn's appends, and at the end of the turn writes them, acknowledges them and
/// wakes fetches. The shard knows nothing about Kafka's request types. Owned by its loop; any thread may post to <see cref="Loop"/>.
/// </summary>
public sealed class PartitionShard
{
    private readonly List<Replica> _touched = [];
    private readonly List<FollowTask> _followTasks = [];
    private TailCache? _tail;
    private AppendTask? _firstEnding;
    private AppendTask? _lastEnding;

    /// <summary>Creates a shard.</summary>
    /// <param name="index">The zero-based index, unique within the broker.</param>
    /// <param name="loop">A dedicated loop.</param>
    /// <param name="health">The log directory of all its replicas. Notified of write failures on this shard.</param>
    public PartitionShard(int index, Loop loop, DirectoryHealth health)
    {
        Index = index;
        Loop = loop;
        Health = health;
        loop.TurnEnd = EndTurn;
    }

    public int Index { get; }

    /// <summary>The log directory that stores the shard's replicas.</summary>
    public DirectoryHealth Health { get; }

    /// <summary>Runs the slow work for this shard's logs. Set once, before the first replica is created.</summary>
    internal LogMaintenance Maintenance { get; set; } = null!;

    /// <summary>The shard's part of the shared journal, or null. Set once, before the first replica is created.</summary>
    internal ShardJournal? Journal { get; set; }

    /// <summary>The factories of the replicas' extensions. Set once, before the first replica is created.</summary>
    internal ReplicaExtensionFactory[] ExtensionFactories { get; set; } = [];

    /// <summary>Keeps the committed records that followers truncate, or null. Set once, before the first replica is created.</summary>
    public TailStore? Tails { get; set; }

    /// <summary><c>replica.lag.time.max.ms</c>. Set once, before the first replica is created.</summary>
    public long MaxLagMs { get; set; } = 30_000;

    /// <summary>
    /// Returns whether the controller would add a broker ID with a broker epoch, or -1 if unknown, to an ISR. A leader neither proposes
    /// any other follower nor treats it as nearly in sync. Set once, before the first replica is created.
    /// </summary>
    public Func<int, long, bool> IsEligibleForIsr { get; set; } = (_, _) => true;

    public Loop Loop { get; }

    internal void OnTouched(Replica replica)
    {
        Loop.CheckOwned();

        // A replica that has published in the middle of the turn is still in the list.
        if (!replica.IsInTurn)
        {
            replica.IsInTurn = true;
            _touched.Add(replica);
        }
    }

    /// <summary>
    /// Writes a replica's staged batches to the journal's next sync, or else to its log, and then caches them if a fetch session awaits
    /// them.
    /// </summary>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    internal void Write(Replica replica)
    {
        var log = replica.Log;
        if (log.HasStaged && !(log.Config.SyncsRecords && Journal?.TryAddToNextSync(replica) == true))
        {
            var startUs = Loop.MeasureUs();
            Health.RecordWrite(log.WriteStaged(replica.Watches.IsAnyArmed ? _tail ??= new() : null), startUs, Loop);
        }
    }

    /// <summary>Registers a task whose parts are staged, to be completed after the turn has written them.</summary>
    internal void CompleteAtTurnEnd(AppendTask task)
    {
        task.NextInTurn = null;
        if (_lastEnding is null)
        {
            _firstEnding = task;
        }
        else
        {
            _lastEnding.NextInTurn = task;
        }

        _lastEnding = task;
    }

    /// <summary>Registers a follower's task whose batches are staged, to be completed after the turn has written them.</summary>
    internal void CompleteAtTurnEnd(FollowTask task) => _followTasks.Add(task);

    /// <summary>
    /// Runs <paramref name="action"/> on any thread once no job, checkpoint or journal entry refers to an abandoned log of this shard, so
    /// that its directory can be renamed. Thread-safe.
    /// </summary>
    internal void AfterLogRemoved(PartitionLog log, Action action) =>
        Loop.Post(
            new ActionTask(() =>
            {
                if (log.IsInJournal)
                {
                    Journal!.EndTurn();
                    Journal.Shared.AfterDrain(() => Maintenance.AfterLogRemoved(log, action));
                }
                else
                {
                    Maintenance.AfterLogRemoved(log, action);
                }
            })
        );

    /// <summary>
    /// Takes a replica offline after an exception has interrupted a change to it. Its directory goes offline too only if the operating
    /// system has reported an I/O error.
    /// </summary>
    internal void OnFailure(Replica replica, Exception error)
    {
        // A replica that is already offline may have been closed while a reader was using it.
        if (replica.Failure is not null)
        {
            return;
        }

        if (DirectoryHealth.IsDiskFailure(error))
        {
            TakeOffline(replica, new ReplicaFailure(ErrorCode.KafkaStorageError, error.Message));
            Health.Fail($"{replica.Partition}", (IOException)error);
            return;
        }

        replica.Log.Fail();
        TakeOffline(replica, new ReplicaFailure(ErrorCode.KafkaStorageError, error.Message));
        Health.Failures.Report(FailureKind.Replica, $"{replica.Partition}", error);
        Health.ReplicaFailed?.Invoke(replica);
    }

    /// <summary>Handles a failed read. Unless the operating system has reported an I/O error, it has affected only its reader.</summary>
    internal void OnReadFailure(Replica replica, Exception error)
    {
        if (DirectoryHealth.IsDiskFailure(error))
        {
            OnFailure(replica, error);
        }
        else
        {
            Health.Failures.Report(FailureKind.Read, $"{replica.Partition}", error);
        }
    }

    /// <summary>
    /// Handles a failed write or truncation. If only a resource is exhausted, just this replica is suspended until its log is rewound.
    /// </summary>
    internal void OnWriteFailure(Replica replica, Exception error)
    {
        if (error is not ResourceExhaustedException exhausted || Health.OutOfSpace is not { } rewind)
        {
            OnFailure(replica, error);
            return;
        }

        Health.OnResourceExhausted(exhausted);
        if (replica.TrySuspend(new ReplicaFailure(ErrorCode.KafkaStorageError, error.Message)))
        {
            rewind(replica);
        }
    }

    /// <summary>Fails the replica's appends of this turn, which will never be written.</summary>
    internal void FailAppends(Replica replica, ErrorCode error)
    {
        for (var task = _firstEnding; task is not null; task = task.NextInTurn)
        {
            task.FailParts(replica, error);
        }
    }

    private void TakeOffline(Replica replica, ReplicaFailure failure)
    {
        FailAppends(replica, failure.Error);
        replica.Fail(failure);
    }

    /// <summary>Writes the staged batches, and acknowledges or parks their appends. A task may call this to end a turn early.</summary>
    internal void EndTurn()
    {
        if (_touched.Count > 0)
        {
            Journal?.WriteTurn(_touched);
        }

        // Ending one replica's turn can touch another, because a coordinator may append when its high watermark advances.
        for (var i = 0; i < _touched.Count; i++)
        {
            _touched[i].IsInTurn = false;
            try
            {
                _touched[i].EndTurn();
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                OnFailure(_touched[i], e);
            }
        }

        _touched.Clear();
        Journal?.EndTurn();
        foreach (var task in CollectionsMarshal.AsSpan(_followTasks))
        {
            task.Complete();
        }

        _followTasks.Clear();
        while (_firstEnding is { } task)
        {
            _firstEnding = task.NextInTurn;
            if (_firstEnding is null)
            {
                _lastEnding = null;
            }

            task.NextInTurn = null;
            task.ParkOrReport();
        }
    }
}
