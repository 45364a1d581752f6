using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>The dependencies of <see cref="ReplicaMoves"/>.</summary>
public sealed record ReplicaMovesDependencies
{
    /// <summary>The background loop that copies. Its turns must be short, because it shares the pool's threads.</summary>
    public required Loop Loop { get; init; }

    /// <summary>The loops on which Produce requests post their appends.</summary>
    public required IReadOnlyList<Loop> RequestLoops { get; init; }

    /// <summary>Returns the current <c>replica.alter.log.dirs.io.max.bytes.per.second</c>.</summary>
    public Func<long> BytesPerSecond { get; init; } = () => long.MaxValue;

    /// <summary>The bytes that one step copies. A copy has caught up when no more than this remains.</summary>
    public int ChunkBytes { get; init; } = LogCopy.DefaultChunkBytes;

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

    private readonly List<ReplicaMove> _moves = [];
    private readonly MoveFreezes _freezes = new(dependencies.Loop, dependencies.RequestLoops);
    private double _debtBytes;
    private long _debtUs;
    private bool _isStopped;

    /// <summary>
    /// Starts a move. <paramref name="ended"/> runs once on the owning loop, with no log if the broker stops first. Thread-safe.
    /// </summary>
    public void Start(ReplicaMove move, Action<MoveResult> ended) =>
        dependencies.Loop.Post(
            new ActionTask(() =>
            {
                move.Ended = ended;
                if (_isStopped)
                {
                    Release(move);
                    ended(MoveResult.Stopped);
                    return;
                }

                _moves.Add(move);
                PauseCompaction(move, isPaused: true, () => Post(() => Step(move)));
            })
        );

    /// <summary>Closes the future logs so that the next startup resumes them, then runs <paramref name="done"/>. Thread-safe.</summary>
    public void Stop(Action done) =>
        dependencies.Loop.Post(
            new ActionTask(() =>
            {
                _isStopped = true;
                foreach (var move in _moves)
                {
                    // The next startup compares leader epochs, which do not show a truncation within one epoch, as that of a mirror topic.
                    TryOnDestination(move, () =>
                    {
                        move.Copy?.Follow(move.Source.View, dependencies.Loop.NowWallMs);
                        move.Copy?.Log.Close();
                    });
                    Release(move);
                    move.Ended!(MoveResult.Stopped);
                }

                _moves.Clear();
                done();
            })
        );

    private void Step(ReplicaMove move)
    {
        if (!move.CanContinue)
        {
            Abort(move);
            return;
        }

        if (!move.To.Health.FreeSpace.IsAvailable || move.To.Health.CheckpointShortage is not null)
        {
            Schedule(RetryUs, () => Step(move));
            return;
        }

        // Only the future log tells the next startup of the move, so it must not wait for the throttle.
        if (move.Copy is null && !TryOnDestination(move, () => Open(move, move.Source.View)))
        {
            Abort(move);
            return;
        }

        if (_freezes.TryPause(() => Post(() => Step(move))))
        {
            return;
        }

        // Pauses are short, so that a new rate or a cancellation takes effect promptly.
        if (GetPauseUs() is > 0 and var pauseUs)
        {
            Schedule(pauseUs, () => Step(move));
            return;
        }

        var view = move.Source.View;
        if (!TryCopy(move, view, out var bytes))
        {
            Abort(move);
            return;
        }

        _debtBytes += bytes;
        if (bytes == 0 && move.Copy!.Log.LogEndOffset < view.LogEndOffset)
        {
            // The view is outdated, or the source log ends with offsets that no batch covers, so that the copy must wait for an append.
            Schedule(RetryUs, () => Step(move));
        }
        else if (IsBehind(move, view))
        {
            Schedule(0, () => Step(move));
        }
        else
        {
            Assign(move);
        }
    }

    // Flush and mark the copies now, to shorten the time that the replica is offline.
    private void Assign(ReplicaMove move)
    {
        if (
            !TryOnDestination(move, move.Copy!.Flush)
            || !TryOnDestination(move, () => move.To.Files.MoveMarker.Create(move.Copy.Log))
            || !TryOn(move.From, move, () => MarkSource(move))
        )
        {
            Abort(move);
            return;
        }

        if (move.IsSourceFull)
        {
            Schedule(RetryUs, () => Step(move));
            return;
        }

        move.Stage = MoveStage.Assigning;
        move.HasAssigned = true;
        var assignment = new ReplicaAssignment(move.Source.TopicId, move.Source.Partition.Partition, move.To.Id);
        dependencies.Assign(assignment, error => Post(() =>
            {
                if (error != ErrorCode.None)
                {
                    ReportFailure(move, $"the controller responded with {error}");
                    Abort(move);
                    return;
                }

                move.Stage = MoveStage.Freezing;
                _freezes.Enqueue(() => Post(() => CatchUp(move, long.MaxValue)));
            }));
    }

    // Copies what has arrived while the move waited, so that producers do not wait for that. The metadata already names the
    // destination, so this must end soon: the throttle does not apply, and each pass has at most half the records of the last.
    private void CatchUp(ReplicaMove move, long maxLag)
    {
        var view = move.Source.View;
        if (!move.CanContinue || !TryOnDestination(move, () => move.Copy!.Follow(view, dependencies.Loop.NowWallMs)))
        {
            AbortCatchUp(move);
        }
        else if (view.LogEndOffset - move.Copy!.Log.LogEndOffset is var lag && lag <= maxLag && IsBehind(move, view))
        {
            CopyUntil(move, view.LogEndOffset, () => CatchUp(move, lag / 2));
        }
        else
        {
            _freezes.Freeze(move, isComplete => Post(() => StoreLogStart(move, isComplete)));
        }
    }

    private void CopyUntil(ReplicaMove move, long endOffset, Action flushed)
    {
        var view = move.Source.View;
        if (
            !move.CanContinue
            || !(move.To.Health.FreeSpace.IsAvailable || ReportFailure(move, $"{move.To.Files.Path} has too little free space"))
            || !TryCopy(move, view, out var bytes)
        )
        {
            AbortCatchUp(move);
            return;
        }

        _debtBytes += bytes;

        // An outdated view can return nothing although records remain.
        if (move.Copy!.Log.LogEndOffset < endOffset && (bytes > 0 || view != move.Source.View))
        {
            Post(() => CopyUntil(move, endOffset, flushed));
        }
        else if (TryOnDestination(move, move.Copy.Flush))
        {
            Post(flushed);
        }
        else
        {
            AbortCatchUp(move);
        }
    }

    private void AbortCatchUp(ReplicaMove move)
    {
        Abort(move);
        _freezes.Continue();
    }

    private bool IsBehind(ReplicaMove move, LogView source) =>
        source.GetAvailableBytes(move.Copy!.Log.LogEndOffset, ReadLimit.LogEnd) > dependencies.ChunkBytes;

    // Operators move replicas to free a disk, so a full source must not discard the copy.
    private void MarkSource(ReplicaMove move)
    {
        try
        {
            move.From.Files.MoveMarker.Create(move.Source.Log);
            move.IsSourceFull = false;
        }
        catch (DiskFullException)
        {
            if (!move.IsSourceFull)
            {
                dependencies.Report($"the move of {move.Source.Partition} waits until {move.From.Files.Path} has space for an empty file");
            }

            move.IsSourceFull = true;
        }
    }

    // A crash after the rename would otherwise restore the records that were deleted from the first segment.
    private void StoreLogStart(ReplicaMove move, bool isComplete)
    {
        move.HasFrozen = isComplete;
        if (!isComplete || !move.Source.State.Config.NeedsDurableLogStart)
        {
            Finish(move, isComplete);
            return;
        }

        move.To.Shards[0].Maintenance.WriteLogStarts(isWritten => Post(() => Finish(move, isWritten)));
    }

    private void Finish(ReplicaMove move, bool canComplete)
    {
        var last = move.Source.View;
        if (!canComplete || !TryCopyAll(move, last))
        {
            Abort(move);
            return;
        }

        // A copy from before the restart may have records that the source has compacted since.
        var firstDirtyOffset = move.Leftover is null ? last.FirstDirtyOffset : -1;
        PartitionLog? log = null;
        string? promotedPath = null;
        var isDone = move.Copy!.Log.LogEndOffset == last.LogEndOffset && TryOnDestination(move, () =>
            {
                move.Copy.Complete(last);
                log = move.To.Files.Promote(move.Copy.Log, firstDirtyOffset, dependencies.Loop.NowWallMs, path => promotedPath = path).Log;
                move.Copy.PassRecentBatches(log);
            });
        if (!isDone)
        {
            log?.Abandon();
            Abort(move, promotedPath);
            return;
        }

        End(move, new MoveResult(log, null));
    }

    private bool TryCopyAll(ReplicaMove move, LogView source)
    {
        while (TryCopy(move, source, out var bytes))
        {
            if (bytes == 0)
            {
                return true;
            }
        }

        return false;
    }

    // Copies one chunk of a view. Returns false if the move cannot continue.
    private bool TryCopy(ReplicaMove move, LogView source, out int bytes)
    {
        bytes = 0;
        var nowMs = dependencies.Loop.NowWallMs;
        var copy = move.Copy!;
        if (!TryOnDestination(move, () => copy.Follow(source, nowMs)))
        {
            return false;
        }

        try
        {
            if (!copy.Read(source, out var error))
            {
                return error == ErrorCode.None || ReportFailure(move, $"reading the log failed with {error}");
            }
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            move.Source.ReadFailed(e);
            return ReportFailure(move, e.Message);
        }

        // The settings are read after the batches, so they include a promotion that the batches follow.
        copy.Log.Config = move.Source.State.Config;
        var before = copy.View.SizeBytes;
        var isValid = false;
        if (!TryOnDestination(move, () => isValid = copy.Write(source, nowMs)))
        {
            return false;
        }

        bytes = (int)Math.Max(1, copy.View.SizeBytes - before);
        return isValid || ReportFailure(move, "the log contains a batch that cannot be copied");
    }

    private void Open(ReplicaMove move, LogView source)
    {
        var config = move.Source.State.Config;
        var nowMs = dependencies.Loop.NowWallMs;
        var opened = move.Leftover is { } leftover
            ? move.To.Files.OpenFuture(leftover, config, nowMs)
            : move.To.Files.CreateFuture(
                move.Source.Partition,
                move.Source.TopicId,
                dependencies.Randomness.NextUuid(),
                config,
                source.LogStartOffset,
                nowMs
            );
        var copy = move.Copy = new LogCopy(opened.Log, source, dependencies.ChunkBytes);
        if (move.Leftover is not null && !copy.Reconcile(source))
        {
            copy.Log.TruncateFully(source.LogStartOffset, nowMs);
        }
    }

    // Always returns false.
    private bool ReportFailure(ReplicaMove move, string reason)
    {
        dependencies.Report($"cannot move {move.Source.Partition} out of {move.From.Files.Path}: {reason}");
        return false;
    }

    // Discard the future log unless the source has failed. In that case the future log may be the best remaining copy, and the next startup
    // decides whether to keep it.
    private void Abort(ReplicaMove move, string? promotedPath = null)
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
        }

        // A resumed move can end before it has opened its future log.
        if (!keepsCopy && (promotedPath ?? move.Copy?.Log.DirectoryPath ?? move.Leftover?.Path) is { } path)
        {
            TryOnDestination(move, () =>
                leftover = move.To.Files.MarkDeleted(path, move.Source.Partition, dependencies.Randomness.NextUuid())
            );
        }

        PauseCompaction(move, isPaused: false, static () => { });
        if (promotedPath is not null && leftover is null)
        {
            AssignSource(move);
            return;
        }

        End(move, new MoveResult(null, leftover));
    }

    // A startup would prefer the copy that remains at the destination, so the source stays offline until the metadata names it again.
    private void AssignSource(ReplicaMove move)
    {
        Release(move);
        move.Copy = null;
        var assignment = new ReplicaAssignment(move.Source.TopicId, move.Source.Partition.Partition, move.From.Id);
        dependencies.Assign(assignment, error => Post(() =>
            {
                if (error != ErrorCode.None)
                {
                    ReportFailure(
                        move,
                        $"the controller responded with {error}, so the replica is offline; remove the new copy, "
                            + $"delete any file {MoveMarker.FileName} in the old one, and restart the broker"
                    );
                    move.Source.Log.Fail();
                }

                End(move, new MoveResult(null, null));
            }));
    }

    private void End(ReplicaMove move, MoveResult result)
    {
        Release(move);
        _moves.Remove(move);
        move.Ended!(result);
    }

    // A later move of the same log posts to the same shard, so the last change wins.
    private static void PauseCompaction(ReplicaMove move, bool isPaused, Action done) =>
        move.Source.Shard.Loop.Post(
            new ActionTask(() =>
            {
                move.Source.Log.Compaction.IsPaused = isPaused;
                done();
            })
        );

    private static void Release(ReplicaMove move)
    {
        move.Stage = MoveStage.Ended;
        move.Copy?.Dispose();
    }

    private bool TryOnDestination(ReplicaMove move, Action action) => TryOn(move.To, move, action);

    // Returns false if the operation fails or the directory is offline.
    private bool TryOn(ReplicaDirectory directory, ReplicaMove move, Action action)
    {
        try
        {
            if (directory.IsOnline)
            {
                action();
                return true;
            }
        }
        catch (ResourceExhaustedException e)
        {
            directory.Health.OnResourceExhausted(e);
            ReportFailure(move, e.Message);
        }
        catch (Exception e) when (!DirectoryHealth.IsDiskFailure(e) && ContainedFailures.CanContain(e))
        {
            ReportFailure(move, e.Message);
        }
        catch (IOException e)
        {
            directory.Health.Fail($"moving {move.Source.Partition}", e);
        }

        return false;
    }

    // All moves pause until the copied bytes fit the current rate limit.
    private long GetPauseUs()
    {
        var rate = Math.Max(1, dependencies.BytesPerSecond());
        var now = dependencies.Loop.NowUs;
        var before = _debtUs;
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
