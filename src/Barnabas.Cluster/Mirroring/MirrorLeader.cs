using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Log;
using Barnabas.Log.Lookups;
using Barnabas.Log.Producers;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Mirroring;

/// <summary>
/// The leader's side of a mirror topic's partition: appends the source's batches, rejects all others, and brings the log into the form that
/// the topic's state requires. Each step depends only on the settings and the log, so a new leader continues it. Owned by the partition's
/// shard; any thread may read <see cref="Progress"/>.
/// </summary>
public sealed class MirrorLeader : ReplicaExtension
{
    private const long RetryMs = 10;

    private readonly Replica _replica;
    private volatile MirrorProgress _progress = new();
    private ReplicaState _state;
    private LoopTimer? _retryTimer;

    // The source's log start offset, and the local log end offset when it was learned.
    private (long Offset, long LearnedAt) _sourceStart;

    private MirrorLeader(Replica replica)
    {
        _replica = replica;
        _state = replica.State;
    }

    /// <summary>What this leader knows about the source.</summary>
    public MirrorProgress Progress => _progress;

    /// <summary>Whether the log still has records that a failback removes.</summary>
    public override bool MustTruncate =>
        Settings is { State: MirrorState.Truncating } settings && Log.LogEndOffset > settings.GetEnd(Index);

    /// <inheritdoc/>
    public override bool ForbidsDeletion => Settings is { IsReadOnly: true };

    /// <inheritdoc cref="GetCleanedOffset"/>
    internal long CleanedOffset => GetCleanedOffset(_replica);

    private MirrorTopicSettings? Settings => _replica.State.Config.Mirror;

    private PartitionLog Log => _replica.Log;

    private RemoteLog? Remote => _replica.Extensions.Find<RemoteLog>();

    private int Index => _replica.Partition.Partition;

    /// <summary>Returns the extension for a topic that is or was a mirror topic, and otherwise null.</summary>
    public static MirrorLeader? CreateIfConfigured(Replica replica) => replica.State.Config.Mirror is null ? null : new(replica);

    /// <summary>
    /// Returns the offset from which no record can have replaced an earlier one, or -1. The cleaner records its progress only after a whole
    /// run, so every sealed segment of a compacted topic counts. So does every record that some replica may have copied from another log,
    /// which may already have been compacted. Thread-safe.
    /// </summary>
    public static long GetCleanedOffset(Replica replica)
    {
        var state = replica.State;
        var view = replica.View;
        var copiedEnd = Math.Min(
            view.LogEndOffset,
            state.IsLeader && state.ReplicaCount == 1 && replica.Failure is null ? replica.Term.CopiedEndOffset : long.MaxValue
        );
        var isCompacted = state.Config.Cleanup.HasFlag(CleanupPolicy.Compact);
        return Math.Max(view.FirstDirtyOffset, isCompacted ? Math.Max(view.ActiveSegmentOffset, copiedEnd) : -1);
    }

    /// <summary>Returns the partition's status, or null unless this node leads it and the topic is read-only. Call on the shard.</summary>
    public DescribeStatisticsResponse.Mirrored? Describe()
    {
        _replica.PublishStaged();
        if (Settings is not { IsReadOnly: true } settings || _replica.CheckLeader(-1) != ErrorCode.None)
        {
            return null;
        }

        var view = _replica.View;
        var progress = _progress;
        var loop = _replica.Shard.Loop;
        long GetAgeMs(long timeUs) => timeUs < 0 ? -1 : Math.Max(0, loop.NowUs - timeUs) / 1000;
        return new DescribeStatisticsResponse.Mirrored
        {
            Topic = _replica.Partition.Topic,
            TopicId = _replica.TopicId,
            Partition = Index,
            LeaderEpoch = _replica.State.LeaderEpoch,
            State = (sbyte)settings.State,
            LogStartOffset = view.LogStartOffset,
            LogEndOffset = view.LogEndOffset,
            HighWatermark = view.HighWatermark,
            CleanedOffset = CleanedOffset,
            IsSettled = IsSettled(settings),
            IsFetching = progress.IsFetching,
            SourceEndOffset = progress.SourceEndOffset,
            SourceAgeMs = GetAgeMs(progress.CurrentUs),
            SourceUnchangedMs = progress.ResponseUs < 0 ? -1 : Math.Max(0, progress.ResponseUs - progress.ChangedUs) / 1000,
            Lag = progress.GetLag(view),
            BehindMs = progress.GetBehindMs(view, loop.NowUs, loop.NowWallMs),
            CaughtUpAgeMs = GetAgeMs(progress.CaughtUpUs),
            OpenTransactions =
            [
                .. FindOpenTransactions()
                    .Select(open => new DescribeStatisticsResponse.Open
                    {
                        ProducerId = open.ProducerId,
                        FirstOffset = open.TransactionFirstOffset,
                    }),
            ],
            IsFailed = progress.Failure is not null,
            Error = progress.Failure ?? progress.Error ?? (IsSettled(settings) ? null : FindWriteObstacle()) ?? "",
        };
    }

    /// <summary>Returns why the leader cannot commit batches now, or null. Thread-safe.</summary>
    public string? FindWriteObstacle() =>
        !_replica.State.HasMinIsr ? $"partition {Index} has fewer in-sync replicas than min.insync.replicas"
        : !_replica.Shard.Health.FreeSpace.IsAvailable ? $"the disk of partition {Index} is full"
        : null;

    /// <summary>
    /// Returns the log start offset that the source requires, or 0. The source of a schedule topic has copied its waiting records to the
    /// end of the log, so the originals must stay until those copies are committed here too.
    /// </summary>
    public override long GetStartOffset(long highWatermark) =>
        _replica.State.Config.FindSettings<ScheduleSettings>() is null || highWatermark >= _sourceStart.LearnedAt ? _sourceStart.Offset : 0;

    /// <summary>A failback truncates committed records, for which this replica's cleaner may already have removed earlier ones.</summary>
    public override bool MustDiscardLog(long truncationOffset)
    {
        var view = _replica.View;
        return CleanedOffset > truncationOffset
            && (Math.Max(view.HighWatermark, view.FirstDirtyOffset) > truncationOffset || Settings?.State == MirrorState.Truncating);
    }

    /// <summary>A failback or a demotion sets this state only after it has saved the records that the source lacks.</summary>
    public override bool ExpectsTruncation() => Settings?.State == MirrorState.Truncating;

    /// <summary>A mirror topic has the gaps of its source before they are committed, but only up to its promoted end.</summary>
    public override bool AllowsUncommittedGap(long offset) =>
        Settings is { } settings && (settings.IsReadOnly || offset < settings.GetPromotedEnd(Index));

    /// <inheritdoc/>
    public override void OnStateChanged(ReplicaState state)
    {
        var before = _state;
        _state = state;
        var old = before.Config.Mirror;
        var settings = Settings;
        if (!_replica.State.IsLeader || settings is not { State: MirrorState.Mirroring })
        {
            _sourceStart = default;
        }

        var isRetried = old?.State == MirrorState.Failed && settings?.State is MirrorState.Mirroring or MirrorState.Paused;
        if (before.IsLeader != _replica.State.IsLeader || old?.SourceTopicId != settings?.SourceTopicId || isRetried)
        {
            _progress = new MirrorProgress();
        }

        Advance();

        // The end of the turn applies a producer reset that is due.
        _replica.Touch();
    }

    /// <summary>Returns whether a batch from a client or coordinator may be appended. Otherwise, stores the result in the part.</summary>
    public override bool CanWrite(PartitionAppend part)
    {
        if (Settings is { IsReadOnly: true } settings)
        {
            // The coordinator of a transaction that was open at a failback would otherwise retry its marker forever.
            var isMarker = part.Origin is AppendOrigin.TransactionEnd or AppendOrigin.TransactionEndV2;
            part.Reject(
                isMarker ? ErrorCode.None : ErrorCode.PolicyViolation,
                isMarker
                    ? null
                    : $"The topic '{_replica.Partition.Topic}' is read-only, because it belongs to the mirror '{settings.Mirror}'. "
                        + "Produce to the source cluster, or promote the topic."
            );
            return false;
        }

        // The source's retention must never apply to local records.
        Check.That(_sourceStart.Offset == 0);

        // A replica is visible to producers just before its first turn.
        Advance();
        part.Error = _replica.CheckLeader(-1);
        return part.Error == ErrorCode.None;
    }

    /// <summary>
    /// Writes a response of the source. Besides the errors of <see cref="Replica.CheckLeader"/> and
    /// <see cref="PartitionLog.AppendInEpoch"/>, returns POLICY_VIOLATION unless the topic is mirroring, OFFSET_OUT_OF_RANGE if the log
    /// ends elsewhere, NOT_ENOUGH_REPLICAS, or KAFKA_STORAGE_ERROR if the disk is full.
    /// </summary>
    internal ErrorCode Append(MirrorAppendTask task)
    {
        _replica.Shard.Loop.CheckOwned();
        var error = FindAppendError(task);
        if (error == ErrorCode.None && task.Batches.Length > 0)
        {
            error = Log.AppendInEpoch(task.Batches, task.LeaderEpoch, _replica.Shard.Loop.NowWallMs).ErrorCode;
        }

        if (error != ErrorCode.None)
        {
            return error;
        }

        if (task.SourceStartOffset != _sourceStart.Offset)
        {
            _sourceStart = (task.SourceStartOffset, Log.LogEndOffset);
        }

        _replica.Touch();
        _replica.PublishStaged();
        SkipTo(task.EmptyUntil);
        return _replica.CheckLeader(-1);
    }

    private ErrorCode FindAppendError(MirrorAppendTask task)
    {
        if (_replica.CheckLeader(task.LeaderEpoch) is var error and not ErrorCode.None)
        {
            return error;
        }

        if (Settings is not { State: MirrorState.Mirroring })
        {
            return ErrorCode.PolicyViolation;
        }

        if (task.ExpectedEnd != Log.LogEndOffset)
        {
            return ErrorCode.OffsetOutOfRange;
        }

        if (task.Batches.Length == 0 && task.EmptyUntil <= Log.LogEndOffset)
        {
            return ErrorCode.None;
        }

        if (!_replica.State.HasMinIsr)
        {
            return ErrorCode.NotEnoughReplicas;
        }

        return _replica.Shard.Health.FreeSpace.IsAvailable ? ErrorCode.None : ErrorCode.KafkaStorageError;
    }

    // Below min.insync.replicas, an eligible leader outside the ISR may have a longer log, which it would keep if it were elected.
    private bool IsSettled(MirrorTopicSettings settings) =>
        _replica.IsReplicated
        && settings.State switch
        {
            MirrorState.Mirroring => false,
            MirrorState.Promoting => _replica.State.HasMinIsr,
            MirrorState.Truncating => Log.LogEndOffset == settings.GetEnd(Index)
                && _replica.State.HasMinIsr
                && _progress.Failure is null
                && Remote?.IsTruncationStored != false,
            _ => true,
        };

    private IEnumerable<ProducerDescription> FindOpenTransactions() =>
        _replica.View is var view && view.LastStableOffset == view.LogEndOffset && view.LogStartOffset < view.LogEndOffset
            ? []
            : Log.DescribeProducers().Where(producer => producer.TransactionFirstOffset >= 0);

    private void Advance()
    {
        if (Settings is not { } settings || _replica.CheckLeader(-1) != ErrorCode.None)
        {
            return;
        }

        if (settings.State == MirrorState.Truncating)
        {
            Truncate(settings.GetEnd(Index));
        }
        else if (settings.State == MirrorState.Promoting && settings.GetEnd(Index) is >= 0 and var end)
        {
            AbortTransactions();
            SkipTo(end);
        }
        else if (Log.LogEndOffset < settings.GetPromotedEnd(Index))
        {
            // A power failure or an unclean election has lost the end of the log. The markers fit, because each had an offset there.
            AbortTransactions();
            SkipTo(settings.GetPromotedEnd(Index));
        }
    }

    private void AbortTransactions()
    {
        _replica.PublishStaged();
        foreach (var producer in FindOpenTransactions())
        {
            using var marker = MarkerBatch.CreateAbort(producer, _replica.Shard.Loop.NowWallMs);
            Write(marker.Written, Log.LogEndOffset);
        }
    }

    // An empty batch, as compaction leaves, carries the new end offset to the followers without truncating any log.
    private void SkipTo(long endOffset)
    {
        if (endOffset > Log.LogEndOffset)
        {
            using var bytes = new ByteWriter(RecordBatchHeader.HeaderBytes);
            using var batch = new RecordBatchBuilder(bytes);
            batch.Begin(new BatchOptions());
            batch.End(lastOffsetDelta: 0);
            Write(bytes.Written, endOffset - 1);
        }
    }

    private void Write(ReadOnlySpan<byte> batch, long offset)
    {
        if (_replica.Failure is not null)
        {
            return;
        }

        // The leader's own batches never replace a mirrored one, and never enter a stopped or truncating log.
        Check.That(offset >= Log.LogEndOffset && Settings?.State is MirrorState.Mirroring or MirrorState.Promoting or MirrorState.Promoted);
        var copy = BufferPool.RentUnpooled(batch.Length);
        batch.CopyTo(copy.Span);
        BatchStamp.SetBaseOffset(copy.Span, offset);
        Log.AppendInEpoch(copy.Piece(0, batch.Length), _replica.State.LeaderEpoch, _replica.Shard.Loop.NowWallMs);
        _replica.Touch();
        _replica.PublishStaged();
        copy.Release();
    }

    private void Truncate(long end)
    {
        _replica.PublishStaged();
        if (_replica.Failure is not null || Log.LogEndOffset == end)
        {
            return;
        }

        // The new leader epoch begins at the common end, which hides the uploaded records after it.
        var isRemote = PartitionReader.IsRemote(_replica.View, end);
        var prefix = isRemote ? Remote?.FindPrefix(end) : null;
        if ((isRemote && prefix is null) || !_replica.PrepareTruncation())
        {
            (_retryTimer ??= new LoopTimer(_replica.Shard.Loop, Advance)).Set(RetryMs);
            return;
        }

        try
        {
            if (FindObstacle(end) is { } obstacle)
            {
                _progress.Failure = $"partition {Index} cannot be truncated to offset {end}, because {obstacle}; resync the topic";
                return;
            }

            // Only a failback removes records, and only from a topic that clients cannot write to.
            Check.That(Settings is { State: MirrorState.Truncating } && _replica.State.IsLeader);
            if (prefix is null)
            {
                Log.TruncateTo(end);
            }
            else
            {
                Log.RestartAfter(prefix, _replica.Shard.Loop.NowWallMs);
            }

            Check.That(Log.LogEndOffset <= end);
        }
        catch (IOException e)
        {
            _replica.Shard.OnWriteFailure(_replica, e);
            return;
        }

        Log.StartEpoch(_replica.State.LeaderEpoch);
        _replica.OnLogTruncated();
    }

    private string? FindObstacle(long end)
    {
        var view = _replica.View;
        if (view.LogEndOffset < end)
        {
            return $"its log ends at {view.LogEndOffset}";
        }

        if (view.LogStartOffset > end)
        {
            return $"its log starts at {view.LogStartOffset}";
        }

        if (CleanedOffset > end)
        {
            return $"its log may be compacted up to {CleanedOffset}";
        }

        return end >= view.LocalLogStartOffset && BatchLookup.FindHeader(() => _replica.View, end)?.BaseOffset < end
            ? "that offset is inside a batch"
            : null;
    }
}
