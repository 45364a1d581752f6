using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// One share group's view of a partition that this broker leads. It applies acknowledgements and lock timeouts, and stores the changes with
/// one write at a time, so that concurrent acknowledgements share a write. It is closed, and loaded again on demand, when leadership or the
/// stored state has changed elsewhere. Owned by its shard's loop.
/// </summary>
internal sealed class SharePartition
{
    private const int WriteRetryMs = 500;
    private const int JitterPercent = 20;

    private readonly int _suspensions;
    private readonly LocalShareGroup _group;
    private readonly ActionTimer _timer;
    private readonly LoopTimer _writeRetry;
    private readonly RecordAcquirer _acquirer;

    // The acknowledgements that wait for the next write, and for the write that is under way.
    private List<ShareCallPart> _queued = [],
        _writing = [];
    private InFlightRecords? _records;
    private DeliveryCounts _counts;
    private int _stateEpoch,
        _latestLeaderEpoch;
    private bool _hasChanges,
        _isWriting,
        _isWritingDeadLetters,
        _mustStoreStart,
        _hasStoredStart;
    private volatile bool _isClosed;

    // Whether dead letters have kept this object loaded without a session, so that an administrator may have reset or deleted the group.
    private bool _mayBeReset;

    public SharePartition(LocalShareGroup group, Replica replica)
    {
        _group = group;
        Replica = replica;
        Key = new SharePartitionKey(group.Id, replica.TopicId, replica.Partition.Partition);
        LeaderEpoch = _latestLeaderEpoch = replica.State.LeaderEpoch;
        _suspensions = replica.Suspensions;
        Readers = new SharePartitionReaders(this, group.Waiters);
        _acquirer = new RecordAcquirer(this, group);
        _timer = new ActionTimer(() => Advance(isTimerDue: true));
        _writeRetry = new LoopTimer(Loop, () => Advance());
    }

    public SharePartitionKey Key { get; }

    public Replica Replica { get; }

    /// <summary>The leader epoch with which the state was last read, and is written.</summary>
    public int LeaderEpoch { get; private set; }

    public SharePartitionReaders Readers { get; }

    /// <summary>The error for requests that still refer to this object after it was closed; null until then.</summary>
    public ShareError? Failure { get; private set; }

    private bool WasSuspended => Replica.Failure is not null || Replica.Suspensions != _suspensions;

    private Loop Loop => _group.Shard.Loop;

    private ShareDependencies Dependencies => _group.Shard.Dependencies;

    /// <summary>Maps a share coordinator's error to the one that Kafka returns to a share consumer.</summary>
    public static ShareError Translate(ShareStateResult result) =>
        new(
            result.IsUnavailable
                ? ErrorCode.CoordinatorNotAvailable
                : result.Error switch
                {
                    ErrorCode.FencedLeaderEpoch or ErrorCode.FencedStateEpoch => ErrorCode.NotLeaderOrFollower,
                    ErrorCode.UnknownTopicOrPartition or ErrorCode.GroupIdNotFound => result.Error,
                    _ => ErrorCode.UnknownServerError,
                },
            result.ErrorMessage
        );

    public void Load() => new SharePartitionLoader(this, _group).Start();

    /// <summary>Installs the loaded state.</summary>
    /// <param name="state">The stored state.</param>
    /// <param name="startOffset">Its start offset, or the one that the reset policy has selected.</param>
    /// <param name="mustStoreStart">Whether another load could skip records unless this leader has stored the start offset. It is then
    /// stored immediately, and nothing is delivered before that.</param>
    public void OnLoaded(ShareStateResult state, long startOffset, bool mustStoreStart)
    {
        _stateEpoch = state.StateEpoch;
        _mustStoreStart = mustStoreStart;
        _hasStoredStart = state.StartOffset >= 0;
        _records = new InFlightRecords(startOffset, state.Ranges, _group.Settings.DeliveryCountLimit);

        // The stored count, from which tools compute the lag, misses records whose write seemed to fail but was stored.
        _hasChanges =
            mustStoreStart
            || (state.Ranges.Count > 0 && _records.StartOffset + _records.CountFinished() != startOffset + state.DeliveryCompleteCount);
        WriteDeadLetters();
        Readers.Notify();
        Advance();
    }

    /// <summary>
    /// Returns whether this broker has led the partition without interruption since the load. Otherwise closes this object.
    /// </summary>
    public bool VerifyLeadership()
    {
        if (Failure is not null)
        {
            return false;
        }

        // No other leader fits between two consecutive epochs.
        var epoch = Replica.State.LeaderEpoch;
        var error = epoch - _latestLeaderEpoch > 1 ? ErrorCode.NotLeaderOrFollower : Replica.CheckLeader(epoch);
        _latestLeaderEpoch = epoch;

        // The dead-letter writer gives up during a suspension, which can end before this loop sees it.
        error = error == ErrorCode.None && WasSuspended ? ErrorCode.NotLeaderOrFollower : error;
        if (error != ErrorCode.None)
        {
            Close(new ShareError(error == ErrorCode.KafkaStorageError ? error : ErrorCode.NotLeaderOrFollower));
        }

        return error == ErrorCode.None;
    }

    /// <summary>Drops the state in memory and fails the waiting requests. A write that is under way still reports its result.</summary>
    public void Close(ShareError error)
    {
        Check.That(Failure is null);
        Failure = error;
        _records = null;
        _isClosed = true;
        Loop.Timers.Cancel(_timer);
        _writeRetry.Cancel();
        _group.OnClosed(this);
        Complete(_queued, error);
        Readers.Notify();
    }

    /// <summary>Returns roughly how many bytes a fetch could read now; at least 1 if it could make any progress.</summary>
    public long GetAvailableBytes() => _records is null || _mustStoreStart ? 0 : _acquirer.GetAvailableBytes(_records);

    /// <summary>Locks available records for a member. Returns null, possibly with an error, if there are none.</summary>
    public Acquisition? Acquire(ShareSession member, ref FetchBudget budget, out ErrorCode error)
    {
        error = ErrorCode.None;
        if (GetAvailableBytes() == 0)
        {
            return null;
        }

        var before = budget.Records;
        var dueUs = Loop.DueIn(_group.Settings.RecordLockDurationMs);
        var acquisition = _acquirer.Acquire(_records!, member, dueUs, ref budget, out error);
        if (acquisition is not null)
        {
            _counts.Delivered += before - budget.Records;
            SetTimer(dueUs);
        }

        if (_acquirer.HasSkipped)
        {
            _hasChanges = true;
            Advance();
        }

        return acquisition;
    }

    /// <summary>Applies all of a part's acknowledgements or none, and completes the part once they are stored.</summary>
    public void Acknowledge(ShareSession member, ShareCallPart part)
    {
        var settings = _group.Settings;
        var error = _records is null
            ? new ShareError(ErrorCode.InvalidRecordState, "The share partition is loading, so the member holds none of its records.")
            : Acknowledgements.Validate(_records, member, part.Acknowledgements!, settings.AllowsRenew);
        if (error.Code != ErrorCode.None || !Apply(_records!, part.Acknowledgements!, settings))
        {
            part.CompleteAcknowledgement(error);
            return;
        }

        _queued.Add(part);
        _hasChanges = true;
        Advance();
    }

    /// <summary>Ends the locks of a closed session, including those that return to it if their acknowledgement cannot be stored.</summary>
    public void Release(ShareSession member)
    {
        foreach (ref var range in _records is null ? [] : _records.Ranges)
        {
            range.DueUs = range.Owner == member ? 0 : range.DueUs;
        }

        Advance(isTimerDue: true);
    }

    /// <summary>Called when the group has a session again. If the state may have been reset, delivery waits for a write.</summary>
    public void Revalidate()
    {
        if (_mayBeReset)
        {
            _hasChanges = true;
            _mustStoreStart = true;
            Advance();
        }
    }

    /// <summary>Returns null unless the partition is loaded.</summary>
    public SharePartitionStatus? GetStatus()
    {
        if (_records is null || Replica.CheckLeader(-1) != ErrorCode.None)
        {
            return null;
        }

        var acquired = 0L;
        foreach (ref readonly var range in _records.Ranges)
        {
            acquired += range.State == DeliveryState.Acquired ? range.Count : 0;
        }

        return new SharePartitionStatus(Key.GroupId, Replica.Partition, _records.EndOffset - _records.StartOffset, acquired, _counts);
    }

    private static void Complete(List<ShareCallPart> parts, ShareError error)
    {
        foreach (var part in parts)
        {
            part.CompleteAcknowledgement(error);
        }

        parts.Clear();
    }

    private static DeliveryState GetArchiveState(ShareGroupSettings settings) =>
        settings.DeadLetterTopic is null ? DeliveryState.Archived : DeliveryState.Archiving;

    /// <summary>Returns whether any of the acknowledgements must be stored.</summary>
    private bool Apply(InFlightRecords records, List<AcknowledgedRange> acknowledgements, ShareGroupSettings settings)
    {
        var hasChanges = false;
        foreach (var (first, last, type) in acknowledgements)
        {
            // A deletion may have moved the start offset past these records. Until that is stored, the next leader could deliver them.
            hasChanges |= type != AcknowledgeType.Renew && (last >= records.StartOffset || _hasChanges || _isWriting || !_hasStoredStart);
            foreach (ref var range in last < records.StartOffset ? [] : records.Isolate(Math.Max(first, records.StartOffset), last))
            {
                Apply(ref range, type, settings);
            }
        }

        return hasChanges;
    }

    private void Apply(ref InFlightRange range, AcknowledgeType type, ShareGroupSettings settings)
    {
        Check.That(range.IsLocked);
        switch (type)
        {
            case AcknowledgeType.Accept:
                _counts.Accepted += range.Count;
                range.BeginChange(DeliveryState.Acknowledged, isAcknowledgement: true);
                break;
            case AcknowledgeType.Release:
                _counts.Released += range.Count;
                Unlock(ref range, settings, isAcknowledgement: true);
                range.BackoffMs = range.NextState == DeliveryState.Available ? GetBackoffMs(range.DeliveryCount, settings) : 0;
                break;
            case AcknowledgeType.Reject:
                _counts.Rejected += range.Count;
                range.BeginChange(GetArchiveState(settings), isAcknowledgement: true);
                range.IsRejected = true;
                break;
            case AcknowledgeType.Renew:
                _counts.Renewed += range.Count;
                range.DueUs = Loop.DueIn(settings.RecordLockDurationMs);
                SetTimer(range.DueUs);
                break;
            default:
                range.BeginChange(DeliveryState.Archived, isAcknowledgement: true);
                break;
        }
    }

    private void Unlock(ref InFlightRange range, ShareGroupSettings settings, bool isAcknowledgement)
    {
        var isOverLimit = range.DeliveryCount >= settings.DeliveryCountLimit;
        _counts.OverLimit += isOverLimit ? range.Count : 0;
        range.BeginChange(isOverLimit ? GetArchiveState(settings) : DeliveryState.Available, isAcknowledgement);
    }

    private int GetBackoffMs(short deliveryCount, ShareGroupSettings settings)
    {
        if (settings.ReleaseBackoffMode == ReleaseBackoffMode.Off)
        {
            return 0;
        }

        var doublings = settings.ReleaseBackoffMode == ReleaseBackoffMode.Exponential ? Math.Clamp(deliveryCount - 1, 0, 30) : 0;
        var delayMs = new RetryBackoff(settings.ReleaseBackoffMs, settings.MaxReleaseBackoffMs).GetDelayMs(doublings);
        var percent = 100 - JitterPercent + _group.Shard.Random.Next((2 * JitterPercent) + 1);
        return (int)Math.Min(delayMs * percent / 100, settings.MaxReleaseBackoffMs);
    }

    /// <summary>
    /// Does what is due after any event: ends locks and back-offs, starts the next write, and unloads an unused partition.
    /// </summary>
    private void Advance(bool isTimerDue = false)
    {
        if (!VerifyLeadership())
        {
            return;
        }

        if (isTimerDue && _records is not null)
        {
            EndDueRanges(_records);
        }

        if (_hasChanges && !_isWriting && !_writeRetry.IsSet)
        {
            Write(_records!);
        }

        _mayBeReset |= _group.Sessions.Count == 0 && _isWritingDeadLetters;

        // A load is completed even without a session, because it may have to store the start offset of the group's first fetch.
        if (_group.Sessions.Count == 0 && _records is not null && !_hasChanges && !_isWriting && !_isWritingDeadLetters)
        {
            Close(new ShareError(ErrorCode.NotLeaderOrFollower));
        }
    }

    private void EndDueRanges(InFlightRecords records)
    {
        var settings = _group.Settings;
        foreach (ref var range in records.Ranges)
        {
            if (range.Phase != ChangePhase.None)
            {
                continue;
            }

            if (range.DueUs > Loop.NowUs)
            {
                SetTimer(range.DueUs);
            }
            else if (range.State == DeliveryState.Acquired)
            {
                _counts.TimedOut += range.DueUs == 0 ? 0 : range.Count;
                _hasChanges = true;
                Unlock(ref range, settings, isAcknowledgement: false);
            }
            else if (range.DueUs != 0)
            {
                range.DueUs = 0;
                Readers.Notify();
            }
        }
    }

    private void SetTimer(long dueUs)
    {
        if (!_timer.IsSet || dueUs < _timer.DueUs)
        {
            Loop.Timers.Set(_timer, dueUs);
        }
    }

    // As in Kafka, the start offset is the one from before these changes.
    private void Write(InFlightRecords records)
    {
        Check.That(!_isWriting && _writing.Count == 0);
        (_hasChanges, _isWriting, _queued, _writing) = (false, true, _writing, _queued);
        var request = new ShareStateRequest(ApiKey.WriteShareGroupState, Key)
        {
            StateEpoch = _stateEpoch,
            LeaderEpoch = _latestLeaderEpoch,
            StartOffset = records.StartOffset,
            Ranges = records.BeginWrite(),
            DeliveryCompleteCount = records.CountFinished(),
        };

        // In the epoch 0, only a range distinguishes a leader's start offset, which a later load checks for lost records, from an
        // administrator's.
        if (request is { LeaderEpoch: 0, StartOffset: > 0 and var start, Ranges.Count: 0 })
        {
            request = request with { Ranges = [new StoredRange(start, start, DeliveryState.Available, 0)] };
        }

        Send(request);
    }

    private void Send(ShareStateRequest write)
    {
        if (write.LeaderEpoch == LeaderEpoch && !_mayBeReset)
        {
            Dependencies.SendState(write, result => Loop.Post(new ActionTask(() => OnWritten(result))));
            return;
        }

        // A later load discards the state of records after the stored epoch, and only a read stores an epoch.
        Dependencies.SendState(ShareStateRequest.Read(Key, write.LeaderEpoch), result => Loop.Post(
                new ActionTask(() =>
                {
                    if (result.Error != ErrorCode.None)
                    {
                        OnWritten(result);
                    }
                    else if (_mayBeReset && result.Ranges.Count == 0)
                    {
                        // The ranges of the dead letters are gone. A recreated group starts its state epochs again, so they cannot fence
                        // the write.
                        OnWritten(new ShareStateResult(ErrorCode.FencedStateEpoch));
                    }
                    else
                    {
                        LeaderEpoch = write.LeaderEpoch;
                        _mayBeReset = false;
                        Send(write);
                    }
                })
            ));
    }

    private void OnWritten(ShareStateResult result)
    {
        _isWriting = false;
        var error = result.Error == ErrorCode.None ? default : Translate(result);

        // After a move or a rewind, another object can load the state in the same leader epoch. Its read does not fence this write, so it
        // may deliver these records again.
        Complete(_writing, WasSuspended ? new ShareError(ErrorCode.NotLeaderOrFollower) : error);
        if (_records is null)
        {
            return;
        }

        if (result.Error == ErrorCode.None)
        {
            _mustStoreStart = false;
            _hasStoredStart = true;
            _records.CommitWrite(Loop.NowUs);
            WriteDeadLetters();
            Readers.Notify();
        }
        else if (result.IsUnavailable)
        {
            Dependencies.Report(
                $"cannot store the state of share group '{Key.GroupId}' for {Replica.Partition}: {result.Error.ProtocolName()}. "
                    + $"Check that the partitions of {SharePartitionKey.StateTopic} have leaders and enough in-sync replicas."
            );
            _records.FailWrite();
            _hasChanges = true;
            _writeRetry.Set(WriteRetryMs);
        }
        else
        {
            Close(error);
        }

        Advance(isTimerDue: true);
    }

    private void WriteDeadLetters()
    {
        List<DeadLetterRange>? letters = null;
        foreach (ref var range in _isWritingDeadLetters ? [] : _records!.Ranges)
        {
            if (range is { State: DeliveryState.Archiving, Phase: ChangePhase.None })
            {
                range.IsInDeadLetterWrite = true;
                (letters ??= []).Add(new DeadLetterRange(range.FirstOffset, range.LastOffset, range.DeliveryCount, range.IsRejected));
            }
        }

        if (letters is not null)
        {
            _isWritingDeadLetters = true;
            var count = letters.Sum(range => range.LastOffset - range.FirstOffset + 1);
            Dependencies.WriteDeadLetters(
                new DeadLetters(Key.GroupId, Replica, _group.Settings, letters, IsAbandoned: () => _isClosed),
                written => Loop.Post(new ActionTask(() => OnDeadLettersWritten(written, count - written)))
            );
        }
    }

    private void OnDeadLettersWritten(long written, long dropped)
    {
        // After a lost leadership, the records stay in the state Archiving, and the next leader writes their letters.
        if (!VerifyLeadership())
        {
            return;
        }

        _counts.DeadLetters += written;
        _counts.DroppedLetters += dropped;
        Dependencies.CountDroppedLetters?.Invoke(dropped);
        foreach (ref var range in _records!.Ranges)
        {
            if (range is { IsInDeadLetterWrite: true, Phase: ChangePhase.None })
            {
                range.BeginChange(DeliveryState.Archived, isAcknowledgement: false);
            }
        }

        _isWritingDeadLetters = false;
        _hasChanges = true;
        Advance();
    }
}
