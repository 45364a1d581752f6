using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Copying;
namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>The dependencies of <see cref="ReplicaMoves"/>.</summary>
public sealed record ReplicaMovesSetup
{
    /// <summary>The background loop that copies. Its turns must be short, because it shares the pool's threads.</summary>
    public required Loop Loop { get; init; }

    /// <summary>Returns the current <c>replica.alter.log.dirs.io.max.bytes.per.second</c>.</summary>
    public Func<long> BytesPerSecond { get; init; } = () => long.MaxValue;

    /// <summary>Reports a replica's new directory to the controller, and invokes the callback with the result. Thread-safe.</summary>
    public Action<ReplicaAssignment, Action<ErrorCode>> Assign { get; init; } = (_, done) => done(ErrorCode.None);

    /// <summary>Generates the names of future log directories. Owned by the loop.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Reports a message to the operator.</summary>
    public required Action<string> Report { get; init; }
}

/// <summary>
/// Moves replicas between this broker's log directories. It copies at a throttled rate until little remains, notifies the controller, takes
/// the replica offline for the remainder, and renames. A crash leaves either a future log that the next startup resumes, or two complete
/// logs of which the metadata names the valid one. Owned by a dedicated loop on the background pool.
/// </summary>
public sealed class ReplicaMoves(ReplicaMovesSetup setup)
{
    private const int RetryUs = 500_000;
    private const int PauseUsMax = 100_000;
    private const int LastPieceBytes = 1 << 20;

    private readonly List<ReplicaMove> _moves = [];
    private double _debtBytes;
    private long _debtUs;
    private bool _isStopped;

    /// <summary>
    /// Starts a move. <paramref name="ended"/> runs once on the owning loop, with no log if the broker stops first. Thread-safe.
    /// </summary>
    public void Start(ReplicaMove move, Action<MoveResult> ended) => setup.Loop.Post(new ActionTask(() =>
    {
        move.Ended = ended;
        if (_isStopped)
        {
            Release(move);
            ended(MoveResult.Stopped);
            return;
        }

        _moves.Add(move);
        Step(move);
    }));

    /// <summary>Closes the future logs so that the next startup resumes them, then runs <paramref name="done"/>. Thread-safe.</summary>
    public void Stop(Action done) => setup.Loop.Post(new ActionTask(() =>
    {
        _isStopped = true;
        foreach (var move in _moves)
        {
            Touch(move, () => move.Copy?.Log.Close());
            Release(move);
            move.Ended!(MoveResult.Stopped);
        }

        _moves.Clear();
        done();
    }));

    private void Step(ReplicaMove move)
    {
        if (move.IsCancelled || move.Source.Failure is not null || !move.To.IsOnline)
        {
            GiveUp(move);
            return;
        }

        if (!move.To.Health.Room.IsThere)
        {
            After(RetryUs, () => Step(move));
            return;
        }

        // Pauses are short, so that a new rate or a cancellation takes effect promptly.
        if (PauseUs() is > 0 and var pauseUs)
        {
            After(pauseUs, () => Step(move));
            return;
        }

        if (!TryCopy(move, () => move.Source.View, out var bytes))
        {
            GiveUp(move);
            return;
        }

        _debtBytes += bytes;

        var view = move.Source.View;
        if (bytes == 0 && move.Copy!.Log.LogEndOffset < view.LogEndOffset)
        {
            // The log's last offsets belong to no batch. Wait for the next append.
            After(RetryUs, () => Step(move));
        }
        else if (view.BytesFrom(move.Copy!.Log.LogEndOffset, ReadLimit.LogEnd) > LastPieceBytes)
        {
            After(0, () => Step(move));
        }
        else
        {
            Assign(move);
        }
    }

    // Flush now, to shorten the time that the replica is offline.
    private void Assign(ReplicaMove move)
    {
        if (!Touch(move, move.Copy!.Flush))
        {
            GiveUp(move);
            return;
        }

        move.Stage = MoveStage.Assigning;
        move.HasAssigned = true;
        var assignment = new ReplicaAssignment(move.Source.TopicId, move.Source.Partition.Partition, move.To.Id);
        setup.Assign(assignment, error => Post(() =>
        {
            if (error != ErrorCode.None || move.IsCancelled)
            {
                GiveUp(move);
                return;
            }

            move.Stage = MoveStage.Freezing;
            move.Source.Shard.Loop.Post(new ActionTask(() =>
            {
                // A replica that is already offline, or whose final writes fail, may be incomplete.
                var moves = new ReplicaFailure(ErrorCode.NotLeaderOrFollower, $"it is moving to {move.To.Files.Path}");
                move.Source.Retire(moves);
                var isWhole = ReferenceEquals(move.Source.Failure, moves);
                Post(() => Finish(move, isWhole));
            }));
        }));
    }

    private void Finish(ReplicaMove move, bool isWhole)
    {
        var last = move.Source.View;
        move.HasFrozen = isWhole;
        var bytes = 0;
        do
        {
            if (!isWhole || !TryCopy(move, () => last, out bytes))
            {
                GiveUp(move);
                return;
            }
        }
        while (bytes > 0);

        PartitionLog? log = null;
        var isDone = move.Copy!.Log.LogEndOffset == last.LogEndOffset && Touch(move, () =>
        {
            move.Copy.Complete(last);
            log = move.To.Files.Promote(move.Copy.Log, move.FirstDirtyOffset, setup.Loop.NowWallMs).Log;
        });
        if (!isDone)
        {
            GiveUp(move);
            return;
        }

        End(move, new MoveResult(log, null));
    }

    // Copies one chunk. Returns false if the move cannot continue.
    private bool TryCopy(ReplicaMove move, Func<LogView> source, out int bytes)
    {
        bytes = 0;
        var isRead = false;
        var error = ErrorCode.None;
        try
        {
            if (move.Copy is null && !TryOpen(move, source))
            {
                return false;
            }

            isRead = move.Copy!.Read(source, out error);
        }
        catch (IOException e)
        {
            move.Source.ReadFailed(e);
            return false;
        }

        if (error != ErrorCode.None)
        {
            setup.Report($"cannot move {move.Source.Partition} out of {move.From.Files.Path}: reading the log failed with {error}");
            return false;
        }

        var view = source();
        if (!isRead && view.LogStartOffset == view.LogEndOffset && move.Copy.Log.LogEndOffset < view.LogEndOffset)
        {
            // All records were deleted during the move.
            return Touch(move, () => move.Copy.Log.TruncateFully(view.LogEndOffset, setup.Loop.NowWallMs));
        }

        var before = move.Copy.View.SizeBytes;
        var isGood = true;
        if (!isRead || (Touch(move, () => isGood = move.Copy.Write(source(), setup.Loop.NowWallMs)) && isGood))
        {
            bytes = isRead ? (int)Math.Max(1, move.Copy.View.SizeBytes - before) : 0;
            return true;
        }

        if (!isGood)
        {
            setup.Report($"cannot move {move.Source.Partition} out of {move.From.Files.Path}: the log contains a batch that cannot be copied");
        }

        return false;
    }

    private bool TryOpen(ReplicaMove move, Func<LogView> source)
    {
        var start = LogCopy.StartOf(source);
        var config = move.Source.State.Config;
        return Touch(move, () =>
        {
            if (move.Leftover is { } leftover)
            {
                var found = move.To.Files.OpenFuture(leftover, config, setup.Loop.NowWallMs).Log;
                move.Copy = new LogCopy(found);
                if (move.Copy.Reconcile(source(), setup.Loop.NowWallMs))
                {
                    return;
                }

                found.TruncateFully(start, setup.Loop.NowWallMs);
                return;
            }

            move.FirstDirtyOffset = source().FirstDirtyOffset;
            move.Copy = new LogCopy(move.To.Files.CreateFuture(
                move.Source.Partition, move.Source.TopicId, setup.Randomness.NextUuid(), config, start, setup.Loop.NowWallMs).Log);
        });
    }

    // Discard the future log unless the source has failed. In that case it may be the best remaining copy, and the next startup decides.
    private void GiveUp(ReplicaMove move)
    {
        string? leftover = null;
        var keeps = move.Source.Failure is { Error: ErrorCode.KafkaStorageError };
        if (move.Copy is { } copy)
        {
            if (keeps)
            {
                // Close it properly: if the directory shuts down cleanly, the next startup trusts its contents.
                Touch(move, copy.Log.Close);
            }

            copy.Log.Abandon();
            Touch(move, () => leftover = keeps ? null
                : move.To.Files.MarkDeleted(copy.Log.DirectoryPath, move.Source.Partition, setup.Randomness.NextUuid()));
        }

        End(move, new MoveResult(null, leftover));
    }

    private void End(ReplicaMove move, MoveResult result)
    {
        Release(move);
        _moves.Remove(move);
        move.Ended!(result);
    }

    private static void Release(ReplicaMove move)
    {
        move.Stage = MoveStage.Ended;
        move.Copy?.Dispose();
    }

    // Runs an operation on the destination directory. Returns false if it fails or the directory is offline.
    private bool Touch(ReplicaMove move, Action action)
    {
        try
        {
            if (move.To.IsOnline)
            {
                action();
                return true;
            }
        }
        catch (ShortageException e)
        {
            move.To.Health.Lacks(e);
            setup.Report($"cannot move {move.Source.Partition} out of {move.From.Files.Path}: {e.Message}");
        }
        catch (IOException e)
        {
            move.To.Health.Fail($"moving {move.Source.Partition}", e);
        }

        return false;
    }

    // All moves pause until the copied bytes fit the current rate limit.
    private long PauseUs()
    {
        var rate = Math.Max(1, setup.BytesPerSecond());
        var (now, before) = (setup.Loop.NowUs, _debtUs);
        _debtUs = now;
        _debtBytes = Math.Max(0, _debtBytes - ((double)rate * (now - before) / 1_000_000));
        return (long)Math.Min(_debtBytes * 1_000_000 / rate, PauseUsMax);
    }

    private void After(long us, Action action)
    {
        if (us == 0)
        {
            Post(action);
            return;
        }

        setup.Loop.Timers.Set(new ActionTimer(() => Guarded(action)), setup.Loop.NowUs + us);
    }

    private void Post(Action action) => setup.Loop.Post(new ActionTask(() => Guarded(action)));

    private void Guarded(Action action)
    {
        if (!_isStopped)
        {
            action();
        }
    }
}
