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

    private ProcedureSteps Steps => field ??= new(dependencies.Loop, Post);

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

                _ = RunAsync(move);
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

    private async Procedure RunAsync(ReplicaMove move)
    {
        _moves.Add(move);
        await Steps.FromCallback(done => PauseCompaction(move, isPaused: true, done));
        var (log, promotedPath) =
            await CopyAsync(move) && await AssignDestinationAsync(move) && await FreezeAsync(move) ? Finish(move) : (null, null);
        var leftover = log is null ? await AbortAsync(move, promotedPath) : null;
        Release(move);
        _moves.Remove(move);
        move.Ended!(new MoveResult(log, leftover));
    }

    // Copies at the throttled rate until little remains, and marks both copies.
    private async Procedure<bool> CopyAsync(ReplicaMove move)
    {
        var hasReportedSpace = false;
        while (move.CanContinue)
        {
            if (move.Source.Failure is not null || !move.To.Health.FreeSpace.IsAvailable || move.To.Health.CheckpointShortage is not null)
            {
                await Steps.DelayAsync(RetryUs);
                continue;
            }

            // The next startup resumes a move only if its future log exists, so the creation must not wait for the throttle.
            if (move.Copy is null && !TryOnDestination(move, () => Open(move, move.Source.View)))
            {
                return false;
            }

            if (_freezes.IsFreezing)
            {
                await Steps.FromCallback(_freezes.Pause);
                continue;
            }

            // Pauses are short, so that a new rate or a cancellation takes effect promptly.
            if (GetPauseUs() is > 0 and var pauseUs)
            {
                await Steps.DelayAsync(pauseUs);
                continue;
            }

            var view = move.Source.View;
            if (!TryCopy(move, view, out var bytes))
            {
                return false;
            }

            _debtBytes += bytes;
            if (bytes == 0 && move.Copy!.Log.LogEndOffset < view.LogEndOffset)
            {
                // The view is outdated, or the source log ends with offsets that no batch covers, so the copy must wait for an append.
                await Steps.DelayAsync(RetryUs);
            }
            else if (IsBehind(move, view))
            {
                await Steps.YieldAsync();
            }
            else if (Mark(move) is { } isMarked)
            {
                return isMarked;
            }
            else
            {
                // Operators move replicas to free a disk, so a full source must not discard the copy.
                if (!hasReportedSpace)
                {
                    dependencies.Report(
                        $"the move of {move.Source.Partition} waits until {move.From.Files.Path} has space for an empty file"
                    );
                }

                hasReportedSpace = true;
                await Steps.DelayAsync(RetryUs);
            }
        }

        return false;
    }

    // Flushes and marks the copies now, to shorten the time that the replica is offline. Returns null if the source is full.
    private bool? Mark(ReplicaMove move)
    {
        var isSourceFull = false;
        var isMarked =
            TryOnDestination(move, move.Copy!.Flush)
            && TryOnDestination(move, () => move.To.Files.MoveMarker.Create(move.Copy.Log))
            && TryOn(move.From, move, () =>
            {
                try
                {
                    move.From.Files.MoveMarker.Create(move.Source.Log);
                }
                catch (DiskFullException)
                {
                    isSourceFull = true;
                }
            });
        return isSourceFull ? null : isMarked;
    }

    private async Procedure<bool> AssignDestinationAsync(ReplicaMove move)
    {
        move.Stage = MoveStage.Assigning;
        var error = await AssignAsync(move, move.To);
        return error == ErrorCode.None || ReportFailure(move, $"the controller responded with {error}");
    }

    private Procedure<ErrorCode> AssignAsync(ReplicaMove move, ReplicaDirectory directory) =>
        Steps.FromCallback<ErrorCode>(done =>
            dependencies.Assign(new ReplicaAssignment(move.Source.TopicId, move.Source.Partition.Partition, directory.Id), done)
        );

    // Takes the replica offline once it is this move's turn. Returns whether the move can finish.
    private async Procedure<bool> FreezeAsync(ReplicaMove move)
    {
        move.Stage = MoveStage.Freezing;
        await Steps.FromCallback(_freezes.Enqueue);
        if (!await CatchUpAsync(move))
        {
            _freezes.Continue();
            return false;
        }

        if (!await Steps.FromCallback<bool>(done => _freezes.Freeze(move, done)))
        {
            return !move.Source.HasEnded && ReportFailure(move, "a write failed just before the switch; request the move again");
        }

        // A crash after the rename would otherwise restore the records that were deleted from the first segment.
        move.Stage = MoveStage.Frozen;
        return !move.Source.State.Config.StoresLogStart || await Steps.FromCallback<bool>(move.To.Shards[0].Maintenance.WriteLogStarts);
    }

    // Copies what has arrived while the move waited, so that producers do not wait for that. The metadata already names the
    // destination, so this must end soon: the throttle does not apply, and each pass has at most half the records of the last.
    private async Procedure<bool> CatchUpAsync(ReplicaMove move)
    {
        for (var maxLag = long.MaxValue; ; )
        {
            var view = move.Source.View;
            if (!move.CanContinue || !TryOnDestination(move, () => move.Copy!.Follow(view, dependencies.Loop.NowWallMs)))
            {
                return false;
            }

            var lag = view.LogEndOffset - move.Copy!.Log.LogEndOffset;
            if (lag > maxLag || !IsBehind(move, view))
            {
                return true;
            }

            if (!await CopyUntilAsync(move, view.LogEndOffset))
            {
                return false;
            }

            maxLag = lag / 2;
            await Steps.YieldAsync();
        }
    }

    private async Procedure<bool> CopyUntilAsync(ReplicaMove move, long endOffset)
    {
        while (true)
        {
            var view = move.Source.View;
            if (
                !move.CanContinue
                || !(move.To.Health.FreeSpace.IsAvailable || ReportFailure(move, $"{move.To.Files.Path} has too little free space"))
                || !TryCopy(move, view, out var bytes)
            )
            {
                return false;
            }

            _debtBytes += bytes;

            // An outdated view can return nothing although records remain.
            if (move.Copy!.Log.LogEndOffset >= endOffset || (bytes == 0 && view == move.Source.View))
            {
                return TryOnDestination(move, move.Copy.Flush);
            }

            await Steps.YieldAsync();
        }
    }

    private bool IsBehind(ReplicaMove move, LogView source) =>
        source.GetAvailableBytes(move.Copy!.Log.LogEndOffset, ReadLimit.LogEnd) > dependencies.ChunkBytes;

    // Returns the log in its new directory, or null. The path is set if the future log was renamed.
    private (PartitionLog? Log, string? PromotedPath) Finish(ReplicaMove move)
    {
        var last = move.Source.View;
        if (!TryCopyAll(move, last) || move.Copy!.Log.LogEndOffset != last.LogEndOffset)
        {
            return (null, null);
        }

        // A copy from before the restart may have records that the source has compacted since.
        var firstDirtyOffset = move.Leftover is null ? last.FirstDirtyOffset : -1;
        PartitionLog? log = null;
        string? promotedPath = null;
        var isDone = TryOnDestination(move, () =>
        {
            move.Copy.Complete(last);
            log = move.To.Files.Promote(move.Copy.Log, firstDirtyOffset, dependencies.Loop.NowWallMs, path => promotedPath = path).Log;
            move.Copy.PassRecentBatches(log);
        });
        if (!isDone)
        {
            log?.Abandon();
        }

        return (isDone ? log : null, promotedPath);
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
        if (isValid)
        {
            return true;
        }

        move.Source.Suspect(copy.View.LogEndOffset);
        return ReportFailure(move, "the log contains an invalid batch; move it again once it is repaired");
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
    // decides whether to keep it. Returns a directory to remove, or null.
    private async Procedure<string?> AbortAsync(ReplicaMove move, string? promotedPath)
    {
        string? leftover = null;
        var keepsCopy = move.Source is { HasEnded: true, Failure.Error: ErrorCode.KafkaStorageError };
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
            await AssignSourceAsync(move);
        }

        return leftover;
    }

    // A startup would prefer the copy that remains at the destination, so the source stays offline until the metadata names it again.
    private async Procedure AssignSourceAsync(ReplicaMove move)
    {
        Release(move);
        move.Copy = null;
        ErrorCode error;
        while ((error = await AssignAsync(move, move.From)) == ErrorCode.KafkaStorageError)
        {
            // The controller's disk is full, which ends without a restart of this broker.
            await Steps.DelayAsync(RetryUs);
        }

        if (error != ErrorCode.None)
        {
            ReportFailure(
                move,
                $"the controller responded with {error}, so the replica is offline; remove the new copy, "
                    + $"delete any file {MoveMarker.FileName} in the old one, and restart the broker"
            );
            move.Source.Log.Fail();
        }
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

    private void Post(Action action) =>
        dependencies.Loop.Post(
            new ActionTask(() =>
            {
                if (!_isStopped)
                {
                    action();
                }
            })
        );
}
