using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Copying;
namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>The dependencies of <see cref="ReplicaMoves"/>.</summary>
public sealed record ReplicaMovesDependencies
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
/// Moves replicas between this broker's log directories. A move copies the log to a future log at a throttled rate until little remains,
/// notifies the controller, takes the replica offline to copy the remainder, and renames the future log. A crash leaves either a future log
/// that the next startup resumes, or two complete logs, in which case the metadata names the valid log. Owned by a dedicated loop on the
/// background pool.
/// </summary>
public sealed class ReplicaMoves(ReplicaMovesDependencies dependencies)
{
    private const int RetryUs = 500_000;
    private const int MaxPauseUs = 100_000;
    private const int FinalCopyBytes = 1 << 20;

    private readonly List<ReplicaMove> _moves = [];
    private double _debtBytes;
    private long _debtUs;
    private bool _isStopped;

    /// <summary>
    /// Starts a move. <paramref name="ended"/> runs once on the owning loop, with no log if the broker stops first. Thread-safe.
    /// </summary>
    public void Start(ReplicaMove move, Action<MoveResult> ended) => dependencies.Loop.Post(new ActionTask(() =>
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
    public void Stop(Action done) => dependencies.Loop.Post(new ActionTask(() =>
    {
        _isStopped = true;
        foreach (var move in _moves)
        {
            TryOnDestination(move, () => move.Copy?.Log.Close());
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
            Abort(move);
            return;
        }

        if (!move.To.Health.FreeSpace.IsAvailable)
        {
            Schedule(RetryUs, () => Step(move));
            return;
        }

        // Pauses are short, so that a new rate or a cancellation takes effect promptly.
        if (GetPauseUs() is > 0 and var pauseUs)
        {
            Schedule(pauseUs, () => Step(move));
            return;
        }

        if (!TryCopy(move, () => move.Source.View, out var bytes))
        {
            Abort(move);
            return;
        }

        _debtBytes += bytes;

        var view = move.Source.View;
        if (bytes == 0 && move.Copy!.Log.LogEndOffset < view.LogEndOffset)
        {
            // The source log ends with offsets that no batch covers, so the copy cannot reach its end. Wait for the next append.
            Schedule(RetryUs, () => Step(move));
        }
        else if (view.GetAvailableBytes(move.Copy!.Log.LogEndOffset, ReadLimit.LogEnd) > FinalCopyBytes)
        {
            Schedule(0, () => Step(move));
        }
        else
        {
            Assign(move);
        }
    }

    // Flush now, to shorten the time that the replica is offline.
    private void Assign(ReplicaMove move)
    {
        if (!TryOnDestination(move, move.Copy!.Flush))
        {
            Abort(move);
            return;
        }

        move.Stage = MoveStage.Assigning;
        move.HasAssigned = true;
        var assignment = new ReplicaAssignment(move.Source.TopicId, move.Source.Partition.Partition, move.To.Id);
        dependencies.Assign(assignment, error => Post(() =>
        {
            if (error != ErrorCode.None || move.IsCancelled)
            {
                Abort(move);
                return;
            }

            move.Stage = MoveStage.Freezing;
            move.Source.Shard.Loop.Post(new ActionTask(() =>
            {
                // A replica that is already offline, or whose final writes fail, may be incomplete.
                var moves = new ReplicaFailure(ErrorCode.NotLeaderOrFollower, $"it is moving to {move.To.Files.Path}");
                move.Source.Retire(moves);
                var isComplete = ReferenceEquals(move.Source.Failure, moves);
                Post(() => Finish(move, isComplete));
            }));
        }));
    }

    private void Finish(ReplicaMove move, bool isComplete)
    {
        var last = move.Source.View;
        move.HasFrozen = isComplete;
        var bytes = 0;
        do
        {
            if (!isComplete || !TryCopy(move, () => last, out bytes))
            {
                Abort(move);
                return;
            }
        }
        while (bytes > 0);

        PartitionLog? log = null;
        var isDone = move.Copy!.Log.LogEndOffset == last.LogEndOffset && TryOnDestination(move, () =>
        {
            move.Copy.Complete(last);
            log = move.To.Files.Promote(move.Copy.Log, move.FirstDirtyOffset, dependencies.Loop.NowWallMs).Log;
        });
        if (!isDone)
        {
            Abort(move);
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
            dependencies.Report($"cannot move {move.Source.Partition} out of {move.From.Files.Path}: reading the log failed with {error}");
            return false;
        }

        var view = source();
        if (!isRead && view.LogStartOffset == view.LogEndOffset && move.Copy.Log.LogEndOffset < view.LogEndOffset)
        {
            // All records were deleted during the move.
            return TryOnDestination(move, () => move.Copy.Log.TruncateFully(view.LogEndOffset, dependencies.Loop.NowWallMs));
        }

        // The settings are read after the batches, so they include a promotion that the batches follow.
        move.Copy.Log.Config = move.Source.State.Config;
        var before = move.Copy.View.SizeBytes;
        var isValid = true;
        if (!isRead || (TryOnDestination(move, () => isValid = move.Copy.Write(source(), dependencies.Loop.NowWallMs)) && isValid))
        {
            bytes = isRead ? (int)Math.Max(1, move.Copy.View.SizeBytes - before) : 0;
            return true;
        }

        if (!isValid)
        {
            dependencies.Report(
                $"cannot move {move.Source.Partition} out of {move.From.Files.Path}: the log contains a batch that cannot be copied");
        }

        return false;
    }

    private bool TryOpen(ReplicaMove move, Func<LogView> source)
    {
        var start = LogCopy.GetStartOffset(source);
        var config = move.Source.State.Config;
        return TryOnDestination(move, () =>
        {
            if (move.Leftover is { } leftover)
            {
                var found = move.To.Files.OpenFuture(leftover, config, dependencies.Loop.NowWallMs).Log;
                move.Copy = new LogCopy(found);
                if (move.Copy.Reconcile(source(), dependencies.Loop.NowWallMs))
                {
                    return;
                }

                found.TruncateFully(start, dependencies.Loop.NowWallMs);
                return;
            }

            move.FirstDirtyOffset = source().FirstDirtyOffset;
            move.Copy = new LogCopy(move.To.Files.CreateFuture(
                move.Source.Partition, move.Source.TopicId, dependencies.Randomness.NextUuid(), config, start,
                dependencies.Loop.NowWallMs).Log);
        });
    }

    // Discard the future log unless the source has failed. In that case the future log may be the best remaining copy, and the next startup
    // decides whether to keep it.
    private void Abort(ReplicaMove move)
    {
        string? leftover = null;
        var keepsCopy = move.Source.Failure is { Error: ErrorCode.KafkaStorageError };
        if (move.Copy is { } copy)
        {
            if (keepsCopy)
            {
                // Close the future log, because the next startup trusts its contents if the directory shuts down cleanly.
                TryOnDestination(move, copy.Log.Close);
            }

            copy.Log.Abandon();
            TryOnDestination(move, () => leftover = keepsCopy ? null
                : move.To.Files.MarkDeleted(copy.Log.DirectoryPath, move.Source.Partition, dependencies.Randomness.NextUuid()));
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
    private bool TryOnDestination(ReplicaMove move, Action action)
    {
        try
        {
            if (move.To.IsOnline)
            {
                action();
                return true;
            }
        }
        catch (ResourceExhaustedException e)
        {
            move.To.Health.OnResourceExhausted(e);
            dependencies.Report($"cannot move {move.Source.Partition} out of {move.From.Files.Path}: {e.Message}");
        }
        catch (IOException e)
        {
            move.To.Health.Fail($"moving {move.Source.Partition}", e);
        }

        return false;
    }

    // All moves pause until the copied bytes fit the current rate limit.
    private long GetPauseUs()
    {
        var rate = Math.Max(1, dependencies.BytesPerSecond());
        var (now, before) = (dependencies.Loop.NowUs, _debtUs);
        _debtUs = now;
        _debtBytes = Math.Max(0, _debtBytes - ((double)rate * (now - before) / 1_000_000));
        return (long)Math.Min(_debtBytes * 1_000_000 / rate, MaxPauseUs);
    }

    private void Schedule(long us, Action action)
    {
        if (us == 0)
        {
            Post(action);
            return;
        }

        dependencies.Loop.Timers.Set(new ActionTimer(() => RunUnlessStopped(action)), dependencies.Loop.NowUs + us);
    }

    private void Post(Action action) => dependencies.Loop.Post(new ActionTask(() => RunUnlessStopped(action)));

    private void RunUnlessStopped(Action action)
    {
        if (!_isStopped)
        {
            action();
        }
    }
}
