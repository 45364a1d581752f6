using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>
/// Tracks moves of local replicas between log directories, and the preferred directories of partitions that do not exist yet. Owned by the
/// loop of <see cref="LocalReplicas"/>; any thread may read <see cref="InProgress"/>.
/// </summary>
public sealed class LocalMoves
{
    private const int MaxPreferredDirectories = 10_000;
    private readonly int _nodeId;
    private readonly LocalReplicas _replicas;
    private readonly DirectoryDisposal _disposal;
    private readonly ReplicaDirectories _directories;
    private readonly ReplicaMoves _moves;
    private readonly Dictionary<TopicPartition, ReplicaMove> _running = [];
    private readonly Dictionary<TopicPartition, Action> _continuations = [];
    private readonly Dictionary<TopicPartition, ReplicaDirectory> _preferredDirectories = [];

    // Null unless a disk ignores letter case. Another topic could then be created at the destination while the future log is renamed.
    private readonly BusyNames? _busy;
    private ReplicaMove[] _published = [];

    internal LocalMoves(LocalReplicas replicas, DirectoryDisposal disposal, BusyNames busy, LocalReplicasDependencies dependencies)
    {
        _nodeId = dependencies.NodeId;
        _replicas = replicas;
        _disposal = disposal;
        _directories = dependencies.Directories;
        _moves = dependencies.Moves;
        _busy = _directories.All.Any(directory => directory.Files.IgnoresCase) ? busy : null;
    }

    /// <summary>The moves in progress. Thread-safe.</summary>
    public IReadOnlyList<ReplicaMove> InProgress => Array.FindAll(Volatile.Read(ref _published), move => move.Stage != MoveStage.Ended);

    /// <summary>Returns the sources of the moves to a directory, until their new replicas are in the table. Thread-safe.</summary>
    public IEnumerable<Replica> GetArriving(ReplicaDirectory directory) =>
        Volatile.Read(ref _published).Where(move => move.To == directory).Select(move => move.Source);

    /// <summary>
    /// Starts moving a replica to a directory. Returns LOG_DIR_NOT_FOUND for a path not in <c>log.dirs</c>, KAFKA_STORAGE_ERROR if the
    /// directory or replica is offline, INVALID_REPLICA_ASSIGNMENT for a cordoned directory, and UNSUPPORTED_VERSION if the metadata has
    /// no directories. For an unknown partition, returns UNKNOWN_TOPIC_OR_PARTITION and remembers the directory for its creation.
    /// </summary>
    internal ErrorCode RequestMove(TopicPartition partition, string path)
    {
        if (_directories.Find(path) is not { } to)
        {
            return _directories.IsOffline(path) ? ErrorCode.KafkaStorageError : ErrorCode.LogDirNotFound;
        }

        var replica = _replicas.Table.Find(partition.Topic, partition.Partition);
        var isAtDestination = replica is not null && _directories.GetDirectory(replica) == to;
        if (!to.IsOnline || replica?.Failure is { Error: ErrorCode.KafkaStorageError } || IsOutdated(replica))
        {
            return ErrorCode.KafkaStorageError;
        }

        if (_directories.IsCordoned(to) && !isAtDestination)
        {
            return ErrorCode.InvalidReplicaAssignment;
        }

        if (replica is null)
        {
            if (_preferredDirectories.Count < MaxPreferredDirectories || _preferredDirectories.ContainsKey(partition))
            {
                _preferredDirectories[partition] = to;
            }

            return ErrorCode.UnknownTopicOrPartition;
        }

        // After a crash, only the metadata shows which of the two copies is current.
        if (!isAtDestination && !_replicas.Image.Features.MetadataVersion.HasDirectories)
        {
            return ErrorCode.UnsupportedVersion;
        }

        MoveTo(partition, to);
        return ErrorCode.None;
    }

    /// <summary>
    /// Resumes the moves that were in progress before the restart, and discards unneeded future logs. Call after the replicas are loaded.
    /// </summary>
    internal void Resume()
    {
        foreach (var directory in _directories.All.Where(d => d.IsOnline))
        {
            foreach (var future in directory.Files.Futures)
            {
                var replica = _replicas.Table.Find(future.Partition.Topic, future.Partition.Partition);
                if (replica is null || replica.TopicId != future.TopicId || IsOutdated(replica))
                {
                    _disposal.MarkStray(directory, future);
                }
                else if (_directories.GetDirectory(replica) == directory || _running.ContainsKey(future.Partition))
                {
                    _disposal.Discard(directory, future);
                }
                else if (directory.Files.WasClean)
                {
                    Run(new ReplicaMove(replica, _directories.GetDirectory(replica), directory) { Leftover = future });
                }
                else
                {
                    // A future log is flushed only when it is closed, so a power failure may have corrupted any part of it. Copy again from
                    // the source.
                    _disposal.Discard(directory, future);
                    Run(new ReplicaMove(replica, _directories.GetDirectory(replica), directory));
                }
            }
        }
    }

    /// <summary>Makes a replica's replacement start in the same directory.</summary>
    internal void KeepDirectory(TopicPartition partition, ReplicaDirectory directory) => _preferredDirectories[partition] = directory;

    /// <summary>Removes and returns the preferred directory of a partition that is about to be created, or null.</summary>
    internal ReplicaDirectory? TakePreferredDirectory(TopicPartition partition) =>
        _preferredDirectories.Remove(partition, out var preferred) && preferred.IsOnline ? preferred : null;

    /// <summary>
    /// Whether a move may have reported its destination. Until the move ends and reports the directory in use, nothing else may
    /// report the source: after a crash, the metadata would select the outdated copy.
    /// </summary>
    internal bool OwnsAssignment(Replica replica) =>
        _running.GetValueOrDefault(replica.Partition) is { LastActiveStage: >= MoveStage.Assigning } move && move.Source == replica;

    /// <summary>Runs the action now, or when the partition's current move ends.</summary>
    internal void WhenEnded(TopicPartition partition, Action action)
    {
        if (_running.ContainsKey(partition))
        {
            _continuations[partition] = _continuations.GetValueOrDefault(partition) + action;
            return;
        }

        action();
    }

    // A move would report its destination, and thereby make the replica electable.
    private bool IsOutdated(Replica? replica) =>
        replica is not null && _replicas.Image.Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition)?.IsOutdated(_nodeId) == true;

    // A running move may be too far along to cancel, so the latest request is evaluated again when it ends.
    private void MoveTo(TopicPartition partition, ReplicaDirectory to)
    {
        if (_running.TryGetValue(partition, out var running))
        {
            if (running.To != to || running.IsCancelled)
            {
                running.Cancel();
                WhenEnded(partition, () => MoveTo(partition, to));
            }
        }
        else if (_busy?.Contains(partition) == true)
        {
            _busy.Wait(partition, () => MoveTo(partition, to));
        }
        else if (_replicas.Table.Find(partition.Topic, partition.Partition) is { } replica && _directories.GetDirectory(replica) != to)
        {
            Run(new ReplicaMove(replica, _directories.GetDirectory(replica), to));
        }
    }

    private void Run(ReplicaMove move)
    {
        _running[move.Source.Partition] = move;
        _busy?.Add(move.Source.Partition);
        move.To.PartitionCount++;
        Publish();
        _moves.Start(move, result => _replicas.Post(() => OnMoveEnded(move, result)));
    }

    private void OnMoveEnded(ReplicaMove move, MoveResult result)
    {
        if (result.Leftover is { } leftover)
        {
            _disposal.RemoveLater(move.To, leftover, delayMs: 0);
        }

        // The source directory's count decreases when the old files are deleted.
        move.To.PartitionCount -= result.Log is null ? 1 : 0;
        var next = result.IsStopped ? null : EndMove(move, result.Log);
        EndSwitch(move, next);
        if (next is not null && next != move.Source)
        {
            // Jobs refer to the old files by path, so the directory name must not be reused while a job can still run.
            var old = move.Source;
            var round = _replicas.BeginRound();
            old.Shard.AfterLogRemoved(old.Log, () => _replicas.Post(() =>
                {
                    _disposal.Delete(old, old.State.Config.FileDeleteDelayMs, () => HasOutdatedCopy(move.From, old));
                    RemoveMove(old.Partition);
                    round.Done();
                }));
            return;
        }

        RemoveMove(move.Source.Partition);
    }

    // An operator may have removed the copy, after which another log can take its name.
    private bool HasOutdatedCopy(ReplicaDirectory directory, Replica old) =>
        _replicas.Table.Find(old.TopicId, old.Partition.Partition) is { } current
        && _directories.GetDirectory(current) != directory
        && _running.GetValueOrDefault(old.Partition)?.To != directory
        && directory.Files.ReadTopicId(old.Partition) == old.TopicId;

    private void RemoveMove(TopicPartition partition)
    {
        _running.Remove(partition);
        Publish();
        _busy?.Release(partition);
        if (_continuations.Remove(partition, out var continuation))
        {
            continuation();
        }
    }

    // Returns the replica that continues the partition, or null if none does.
    private Replica? EndMove(ReplicaMove move, PartitionLog? log)
    {
        var old = move.Source;
        if (_replicas.Table.Find(old.TopicId, old.Partition.Partition) != old)
        {
            // The topic was deleted during the move.
            log?.Abandon();
            if (log is not null)
            {
                move.To.PartitionCount--;
                _disposal.Discard(move.To, new PartitionDirectory(log.Partition, old.TopicId, log.DirectoryPath));
            }

            return null;
        }

        if (log is null)
        {
            return TryRestoreSource(move) ? old : null;
        }

        old.Log.Abandon();
        var successor = _replicas.Open(old.TopicId, log, move.To, old);
        _replicas.Assignments.Flush();
        _disposal.Keep(move.To, log);
        return successor;
    }

    private bool TryRestoreSource(ReplicaMove move)
    {
        _disposal.Keep(move.From, move.Source.Log);
        if (move.LastActiveStage < MoveStage.Assigning)
        {
            return true;
        }

        if (move.Source.Log.HasFailedPermanently)
        {
            _replicas.ReportOffline(move.Source);
            return false;
        }

        // The image may not name the destination yet, so it cannot show whether this report is needed.
        _replicas.Assignments.Add(move.Source, move.From, move.To.Id);
        if (move.LastActiveStage == MoveStage.Frozen)
        {
            _replicas.Resume(move.Source);
        }

        _replicas.Assignments.Flush();
        return true;
    }

    private static void EndSwitch(ReplicaMove move, Replica? next)
    {
        var source = move.Source;
        var successor = next == source ? null : next;
        source.Shard.Loop.Post(
            new ActionTask(() =>
            {
                if (next != source && source.Failure is { } failure)
                {
                    source.Fail(failure, successor);
                }

                source.Switch?.End(successor);
            })
        );
    }

    private void Publish() => Volatile.Write(ref _published, [.. _running.Values]);
}
