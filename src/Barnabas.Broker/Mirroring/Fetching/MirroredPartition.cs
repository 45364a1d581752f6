using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Schedules;
using Barnabas.Log;
using Barnabas.Log.Lookups;
using Barnabas.Messages;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>
/// A partition that this broker leads and fetches from the source. After every interruption, it fetches its last batch again, and continues
/// only if the source still has that batch. Owned by the source's loop.
/// </summary>
internal sealed class MirroredPartition : ISessionPartition
{
    /// <summary>The error for a missing permission.</summary>
    public const string Unauthorized = "the mirror's principal needs the Read permission on the source topic";

    private const long ShortRetryMs = 5,
        InitialBackoffMs = 25,
        MaxBackoffMs = 1_000,
        Earliest = -2;

    /// <summary>
    /// Each attempt takes the metadata from another source broker, so a single outdated broker cannot fail the partition.
    /// </summary>
    private const int AttemptsBeforeFailure = 3;

    /// <summary>The number of attempts after which a lower source leader epoch is accepted, as after a restore from a backup.</summary>
    private const int AttemptsBeforeOlderEpoch = 30;

    /// <summary>After a response of this size, the partition waits for its followers, so that they stay in the ISR.</summary>
    private const int LargeResponseBytes = 1 << 20;

    private readonly MirrorFetchers _owner;
    private readonly Replica _replica;
    private readonly MirrorAppendTask _task;
    private readonly LoopTimer _retryTimer,
        _followersTimer;
    private MirrorFetcher? _fetcher,
        _appendingFetcher;
    private RecordBatchHeader? _last;
    private FetchedBatches _appending;

    // The source leader's latest offset from a SourceEndCheck, and whether the leader has reported that it does not know that offset.
    private long? _listedEnd;
    private bool _isEndUnavailable;

    // The log end offset at the last corrupt batch. A retry first receives intact responses, which must not clear the error.
    private long? _corruptEnd;

    // The local log end offset; the fetch offset, which is lower while verifying; the end that the followers must reach.
    private long _end = -1,
        _offset,
        _awaitedEnd;
    private long _sourceEnd = -1,
        _sourceStart,
        _copyStartMs;
    private int _lastEpoch = -1,
        _leaderEpoch = -1,
        _confirmedEpoch = -1,
        _errorCount,
        _mismatchCount;
    private bool _isBusy,
        _hasReportedGap;

    public MirroredPartition(MirrorAssignment assignment, MirrorFetchers owner)
    {
        _owner = owner;
        _replica = assignment.Replica;
        _copyStartMs = owner.Loop.NowWallMs;
        Key = (assignment.SourceTopicId, _replica.Partition.Partition);
        var appended = new Action(OnAppended);
        _task = new MirrorAppendTask(_replica, assignment.LeaderEpoch, () => owner.Loop.Post(new ActionTask(appended)));
        _retryTimer = new LoopTimer(owner.Loop, Prepare);
        _followersTimer = new LoopTimer(owner.Loop, ContinueIfReplicated);
    }

    /// <inheritdoc/>
    public (Uuid TopicId, int Partition) Key { get; }

    public string Topic => _replica.Partition.Topic;

    public bool IsStopped { get; private set; }

    /// <inheritdoc/>
    public bool IsReady => _fetcher is not null && !_isBusy;

    /// <inheritdoc/>
    public GapCheck? Gap { get; private set; }

    /// <inheritdoc/>
    public SourcePosition Position => Gap is { } gap ? new(gap.Offset, -1, _leaderEpoch) : new(_offset, _lastEpoch, _leaderEpoch);

    /// <summary>The source leader that has yet to pass a <see cref="SourceEndCheck"/>, or null.</summary>
    public HostAndPort? UncheckedLeader => _listedEnd is null ? _fetcher?.Address : null;

    private MirrorProgress Progress => _replica.Mirror!.Progress;

    private string? CorruptBatchError =>
        _corruptEnd != _end ? null : $"the source sent a corrupt batch for partition {Key.Partition} after offset {_end}";

    private string? UnavailableEndError =>
        !_isEndUnavailable
            ? null
            : $"the source's new leader of partition {Key.Partition} may have acknowledged records above its high watermark, "
                + "until enough of its replicas are in sync";

    private bool IsVerifying => _offset < _end;

    private bool IsCompacted => _replica.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact);

    /// <summary>Reads the end of the local log once the replica leads, and then looks up the source's leader.</summary>
    public void Prepare()
    {
        if (
            _replica.CheckLeader(_task.LeaderEpoch) != ErrorCode.None
            || _replica.State.Config.Mirror?.State != MirrorState.Mirroring
            || _replica.Mirror is not { Progress.Failure: null } leader
            || _appendingFetcher is not null
        )
        {
            BackOff();
            return;
        }

        if (leader.FindWriteObstacle() is { } obstacle)
        {
            Retry(obstacle);
            return;
        }

        _owner.Background.Post(
            new ActionTask(() =>
            {
                var end = _replica.View.LogEndOffset;
                var isRead = TryReadLastBatch(end, out var last);
                _owner.Loop.Post(
                    new ActionTask(() =>
                    {
                        if (!isRead && !IsStopped)
                        {
                            Retry($"the last batch of partition {Key.Partition} cannot be read yet");
                        }
                        else if (!IsStopped)
                        {
                            // A placeholder proves nothing, and may exist only in this cluster.
                            _last = last is { } header && FetchedBatches.IsPlaceholder(header) ? null : last;
                            _lastEpoch = end == _end ? _lastEpoch : -1;
                            _end = end;
                            _offset = _last is null ? end : end - 1;
                            _sourceEnd = -1;
                            _owner.Place(this);
                        }
                    })
                );
            })
        );
    }

    /// <summary>Returns whether the source has already reported a later leader.</summary>
    public bool IsOutdated(int leaderEpoch) => leaderEpoch < _leaderEpoch && _errorCount < AttemptsBeforeOlderEpoch;

    /// <summary>Starts fetching from the source's leader.</summary>
    public void Join(MirrorFetcher fetcher, int leaderEpoch)
    {
        _fetcher = fetcher;
        _leaderEpoch = leaderEpoch;
        _isBusy = false;
        _sourceStart = 0;
        _listedEnd = null;
        _isEndUnavailable = false;
        fetcher.Add(this);
    }

    /// <summary>Handles the partition's result of a <see cref="SourceEndCheck"/> that was sent to the leader of an epoch.</summary>
    public void OnEndListed(int leaderEpoch, ErrorCode error, long offset)
    {
        if (UncheckedLeader is null || leaderEpoch != _leaderEpoch)
        {
            return;
        }

        _listedEnd = error == ErrorCode.None ? offset : null;
        _isEndUnavailable = error == ErrorCode.OffsetNotAvailable;
        if (_listedEnd == _sourceEnd)
        {
            OnUnchanged();
        }
    }

    /// <summary>Compares the leader that this partition fetches from with the metadata of the source.</summary>
    /// <param name="leaderEpoch">The leader epoch in the metadata.</param>
    /// <param name="witness">The broker that sent the metadata, or null if its address does not identify it.</param>
    /// <param name="isOnlyBroker">Whether the source has no other broker that could confirm the leader.</param>
    /// <param name="requestedUs">When the metadata was requested.</param>
    public void CheckLeader(int leaderEpoch, HostAndPort? witness, bool isOnlyBroker, long requestedUs)
    {
        if (_fetcher is not null && leaderEpoch > _leaderEpoch)
        {
            _leaderEpoch = leaderEpoch;
            Retry(null);
        }
        else if (
            _fetcher is not null
            && leaderEpoch == _leaderEpoch
            && (isOnlyBroker || (witness is not null && witness != _fetcher.Address))
        )
        {
            _confirmedEpoch = leaderEpoch;
            Progress.OnLeaderConfirmed(requestedUs);
        }
    }

    /// <summary>Leaves the fetcher, and starts again after a backoff.</summary>
    public void Retry(string? reason)
    {
        Progress.Error = reason ?? Progress.Error;
        Leave();
        BackOff();
    }

    public void Stop()
    {
        IsStopped = true;
        _retryTimer.Cancel();
        _replica.Mirror?.Progress.Error = null;
        Leave();
    }

    /// <summary>Handles a response that has no change for this partition.</summary>
    public void OnUnchanged()
    {
        if (_sourceEnd >= 0)
        {
            var isComplete = _sourceEnd >= _listedEnd;
            Progress.OnResponse(_sourceEnd, isComplete, _end, _owner.Loop.NowUs, CorruptBatchError ?? UnavailableEndError);
            Progress.IsFetching = _fetcher is not null;
        }
    }

    /// <summary>Handles the partition's part of a response.</summary>
    public unsafe void OnResponse(in FetchResponseCursor response, BytePiece records)
    {
        if (response.Error == ErrorCode.OffsetOutOfRange)
        {
            _ = RequestLogStartAsync();
        }
        else if (response.Error != ErrorCode.None)
        {
            Retry(
                response.Error == ErrorCode.TopicAuthorizationFailed
                    ? Unauthorized
                    : $"the source responded with {response.Error.ProtocolName()} for partition {Key.Partition}"
            );
        }
        else if (response.DivergingEpoch >= 0)
        {
            OnDiverged(Math.Min(response.DivergingEndOffset, _end - 1));
        }
        else if (!IsVerifying)
        {
            Append(response, records, lacksLastBatch: false);
        }
        else if (Verify(records.Span, response.HighWatermark) is >= 0 and var known)
        {
            Append(response, new BytePiece(records.Pointer + known, records.Length - known), lacksLastBatch: known == 0);
        }
    }

    /// <summary>
    /// Compares the first fetched batch with the last local one. Returns the bytes to skip, or -1 to ignore the response.
    /// </summary>
    private int Verify(ReadOnlySpan<byte> records, long sourceEnd)
    {
        if (!RecordBatchHeader.TryRead(records, out var first) || first.SizeBytes > records.Length)
        {
            Progress.Error =
                sourceEnd < _end ? $"the source's partition {Key.Partition} ends at {sourceEnd}, before offset {_end}" : CorruptBatchError;
            return -1;
        }

        var isAbsent = first.BaseOffset >= _end;
        var isCleaned = isAbsent || (FetchedBatches.IsPlaceholder(first) && first.NextOffset == _end);
        if (!(isCleaned && IsCompacted) && !MirrorBatches.AreSame(_last!.Value, first))
        {
            OnDiverged(_last!.Value.BaseOffset);
            return -1;
        }

        _offset = _end;
        _lastEpoch = isAbsent ? _lastEpoch : first.PartitionLeaderEpoch;
        return isAbsent ? 0 : (int)first.SizeBytes;
    }

    private unsafe void Append(in FetchResponseCursor response, BytePiece records, bool lacksLastBatch)
    {
        var batches = FetchedBatches.Read(records.Span, _offset);
        if (!TryConfirm(batches, records.Span, response.HighWatermark, lacksLastBatch))
        {
            return;
        }

        _copyStartMs = _end == 0 ? _owner.Loop.NowWallMs : _copyStartMs;
        if (batches is { Length: 0, HasOldFormat: true })
        {
            Fail($"partition {Key.Partition} has records in a format before Kafka 0.11 at offset {_offset}; use copy mode");
        }
        else if (batches.Length > 0 && RecordBatchHeader.TryRead(records.Span, out var first) && first.BaseOffset < _end)
        {
            OnDiverged(first.BaseOffset);
        }
        else if (batches.HasRemovedRecords && IsCompacted && GetBehindMs() > _replica.State.Config.DeleteRetentionMs)
        {
            Fail(
                $"partition {Key.Partition} was behind for longer than delete.retention.ms, so the source may have removed tombstones "
                    + $"and transaction markers after offset {_end}"
            );
        }
        else
        {
            var start = GetStartToFollow(response, batches.Last?.NextOffset ?? _offset);
            var emptyUntil = batches.Length == 0 && _offset > _end && response.HighWatermark == _offset ? _offset : 0;
            _sourceEnd = response.HighWatermark;
            _mismatchCount = 0;
            _corruptEnd = _sourceEnd > _end ? _corruptEnd : null;
            if (batches.Length == 0 && emptyUntil == 0 && start <= _sourceStart)
            {
                _errorCount = _corruptEnd == _end ? _errorCount : 0;
                OnUnchanged();
                return;
            }

            // The task is reused, so one append is in flight.
            Check.That(_appendingFetcher is null);
            _isBusy = true;
            _appending = batches;
            _appendingFetcher = _fetcher;
            _sourceStart = start;
            _task.ExpectedEnd = _end;
            _task.EmptyUntil = emptyUntil;
            _task.SourceStartOffset = start;
            _task.Batches = new BytePiece(records.Pointer, batches.Length);
            _fetcher!.OnAppendStarted();
            _replica.Shard.Loop.Post(_task);
        }
    }

    // Returns whether the batches may be appended. After a corrupt base offset, the next fetch would skip intact records.
    private bool TryConfirm(in FetchedBatches batches, ReadOnlySpan<byte> records, long sourceEnd, bool lacksLastBatch)
    {
        var result = GapCheckResult.Confirmed;
        if (Gap is not null)
        {
            result = Gap.OnResponse(records, batches.IsSingle);
        }
        else if (batches is { IsSingle: true, Last: { } batch } && (batch.BaseOffset > _end || lacksLastBatch))
        {
            Gap = new GapCheck(batch, _owner.ResponseBytes, _owner.NetworkBytes);
            result = batch.BaseOffset < sourceEnd - batch.LastOffsetDelta ? GapCheckResult.Pending : GapCheckResult.Contradicted;
        }

        if (result == GapCheckResult.Confirmed)
        {
            Gap = null;
            return true;
        }

        _sourceEnd = sourceEnd;
        OnUnchanged();
        if (result == GapCheckResult.Contradicted)
        {
            // The source's cleaner may have changed the batch meanwhile, so this does not fail the topic.
            _corruptEnd = _end;
            Retry(CorruptBatchError);
        }

        return false;
    }

    private long GetStartToFollow(in FetchResponseCursor response, long end)
    {
        if (_replica.State.Config.Schedule is null)
        {
            return _owner.Config.HasOwnRetention ? 0 : response.LogStartOffset;
        }

        // A schedule topic has no retention. Its source trims it after copying the waiting records to the end of the log.
        return end >= response.HighWatermark ? response.LogStartOffset : _sourceStart;
    }

    private void OnAppended()
    {
        var fetcher = _appendingFetcher!;
        _appendingFetcher = null;
        if (_task.Error == ErrorCode.None)
        {
            Check.That(_task.EndOffset >= _task.ExpectedEnd);
            _awaitedEnd = _appending.Length >= LargeResponseBytes ? _end : 0;
            _end = _task.EndOffset;
            _errorCount = 0;
            _offset = Math.Max(_offset, _end);
            if (_appending.Last is { } last)
            {
                _lastEpoch = last.PartitionLeaderEpoch;
                Progress.OnAppended(_appending.Length, last.MaxTimestamp);
                ReportUnexpectedGap();
            }

            OnUnchanged();
            ContinueIfReplicated();
        }
        else if (_fetcher is not null)
        {
            _corruptEnd = _task.Error == ErrorCode.CorruptMessage ? _end : null;
            Retry(CorruptBatchError ?? _replica.Mirror!.FindWriteObstacle());
        }

        fetcher.OnAppendDone();
    }

    // A topic that was compacted earlier has many valid gaps, so a gap stops nothing, and only the first one is reported.
    private void ReportUnexpectedGap()
    {
        if (!_hasReportedGap && !IsCompacted && _appending.FirstGap is var (first, last))
        {
            _hasReportedGap = true;
            _owner.Warn(
                $"The source of the mirror '{_owner.Config.Name}' did not send the offsets {first} to {last} of {_replica.Partition}. "
                    + "Unless the topic was compacted earlier, the source's log is corrupt. In that case, repair it and resync the topic."
            );
        }
    }

    private void ContinueIfReplicated()
    {
        if (_fetcher is null)
        {
            return;
        }

        _isBusy = _replica.View.HighWatermark < _awaitedEnd;
        if (_isBusy)
        {
            _followersTimer.Set(ShortRetryMs);
        }
        else
        {
            _fetcher.FetchNext();
        }
    }

    private async Procedure RequestLogStartAsync()
    {
        var fetcher = _fetcher!;
        var request = OffsetQueries.Create([(Topic, Key.Partition, _leaderEpoch)], Earliest);
        Leave();
        var (response, error) = await _owner.Source.SendAsync<ListOffsetsResponse>(fetcher.Address, request, _owner.Loop);
        if (IsStopped)
        {
            return;
        }

        if (response?.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None, Offset: >= 0 } found] }])
        {
            OnLogStart(found.Offset);
        }
        else
        {
            Retry(error);
        }
    }

    private void OnLogStart(long start)
    {
        var isNewCopy = _end == 0 && Progress.CaughtUpUs < 0 && _replica.State.Config.Mirror is { CaughtUpMs: 0 };
        if ((start == _end && (IsVerifying || _lastEpoch >= 0)) || (isNewCopy && start > _offset))
        {
            // The source no longer has a batch to compare, and no record is missing.
            _offset = start;
            _lastEpoch = -1;
            _owner.Place(this);
        }
        else if (start > _end)
        {
            OnMismatch($"the source has deleted the offsets {_end} to {start - 1} of partition {Key.Partition} before they were mirrored");
        }
        else
        {
            OnMismatch($"partition {Key.Partition} differs from the source, whose log ends before offset {_end}");
        }
    }

    private void OnDiverged(long offset) => OnMismatch($"partition {Key.Partition} differs from the source at offset {offset}");

    private void OnMismatch(string reason)
    {
        if (++_mismatchCount < AttemptsBeforeFailure)
        {
            Retry(reason);
        }
        else if (_confirmedEpoch != _leaderEpoch)
        {
            // The only broker that responds may be a deposed leader, whose log is outdated.
            Retry($"{reason}, but no other broker of the source confirms that leader");
        }
        else
        {
            Fail(reason);
        }
    }

    private void Fail(string reason)
    {
        Progress.Failure = reason;
        _mismatchCount = 0;
        Retry(null);
    }

    private long GetBehindMs()
    {
        var loop = _owner.Loop;
        var stored = _replica.State.Config.Mirror?.CaughtUpMs ?? 0;
        var caughtUpUs = Progress.CaughtUpUs;
        return _end == 0 ? 0
            : caughtUpUs >= 0 ? (loop.NowUs - caughtUpUs) / 1000
            : loop.NowWallMs - (stored > 0 ? stored : _copyStartMs);
    }

    private void BackOff()
    {
        if (!IsStopped)
        {
            _retryTimer.Set(new RetryBackoff(InitialBackoffMs, MaxBackoffMs).GetDelayMs(_errorCount++));
        }
    }

    private void Leave()
    {
        Gap = null;
        _followersTimer.Cancel();
        _replica.Mirror?.Progress.IsFetching = false;
        var fetcher = _fetcher;
        _fetcher = null;
        fetcher?.Remove(this);
    }

    // Runs on the background loop.
    private bool TryReadLastBatch(long end, out RecordBatchHeader? last)
    {
        var view = _replica.View;
        try
        {
            last = BatchLookup.FindHeader(() => _replica.View, end - 1);
            if (last is not null || !PartitionReader.IsRemote(_replica.View, end - 1))
            {
                return true;
            }

            var read = PartitionReader.Copy(_replica, new ReadRange(end - 1, MaxBytes: 0, ReadLimit.LogEnd), out var bytes);
            last = RecordBatchHeader.TryRead(bytes, out var header) ? header : null;
            return !read.ShouldRetry;
        }
        catch (IOException error)
        {
            _replica.ReadFailed(error, view);
            last = null;
            return false;
        }
    }
}
