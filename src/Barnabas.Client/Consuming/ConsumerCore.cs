using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Handling;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The untyped state of a consumer: its assignment, positions and read loop. Owned by the client's loop, which is the only caller unless a
/// member documents otherwise.
/// </summary>
internal sealed class ConsumerCore : IAssignmentListener, IFetchListener
{
    private readonly ClientCore _core;
    private readonly ListenerCalls _listenerCalls;
    private readonly Dictionary<TopicPartition, AssignedPartition> _assigned = [];
    private readonly Fetcher _fetcher;
    private readonly ParkedFetches _parked;
    private readonly PositionFinder _positions;
    private readonly List<PendingRevocation> _revocations = [];

    // The partitions that are no longer assigned, but that the group cannot reassign until the listener's RevokedAsync has returned.
    private readonly List<TopicPartition[]> _unreleased = [];
    private readonly RecordCursor _cursor;
    private readonly TopicWatch _topics;
    private readonly FetchWatch _fetches;
    private readonly LagMonitor _lag;
    private readonly PartitionEnds? _ends;
    private readonly LoopTimer _batchDeadline,
        _fetchSoon;
    private volatile ReadMode _mode;
    private (CompletedFetch Part, long ReadTo, int ReadEpoch)? _last;

    // The end offsets of a batch that the last read loop delivered but did not mark as processed. A commit marks the batch as processed;
    // otherwise, the next loop reads the batch again.
    private ProcessedOffset[] _lastBatch = [];
    private bool _isClosed,
        _isReading,
        _hasWarnedOfNoTopics;

    public ConsumerCore(ClientCore core, ConsumerSettings settings, IRebalanceListener? listener)
    {
        _core = core;
        Settings = settings;
        _listenerCalls = new ListenerCalls(core, listener);
        _fetcher = new Fetcher(core, settings, _assigned, this);
        _parked = new ParkedFetches(_fetcher, _assigned, settings.MaxBufferedBytes);
        Buffer = new FetchBuffer(_fetcher, _parked);
        Commits = new CommitManager(core, settings, () => Group?.Member, FailOnce);
        Errors = new ReadErrors(Buffer);
        _topics = new TopicWatch(core, _assigned.Keys, FailOnce);
        _fetches = new FetchWatch(core, settings, FindObstacles);
        core.FindFetchOutage = _fetches.FindOutage;
        _lag = new LagMonitor(core, settings, _assigned);
        _ends = settings.OnPartitionEnd is { } onEnd ? new PartitionEnds(core, onEnd) : null;
        _batchDeadline = new LoopTimer(core.Loop, FlushBatch);
        _positions = new PositionFinder(core, settings, Commits);
        _fetchSoon = new LoopTimer(core.Loop, _fetcher.SendFetches);
        _cursor = new RecordCursor(settings);
        Waiter = new FetchWaiter(OnReadRequest);
        core.Metadata.Changed = () =>
        {
            _positions.OnMetadata(core.Metadata.View);
            _topics.Check(core.Metadata.View);
            Group?.OnTopicsChanged();
            _fetcher.SendFetches();
        };
    }

    /// <summary>Safe on any thread.</summary>
    public ConsumerSettings Settings { get; }

    /// <summary>Safe on any thread.</summary>
    public string ClientId => _core.Settings.ClientId;

    /// <summary>Safe on any thread.</summary>
    public Loop Loop => _core.Loop;

    public Action<string> OnWarning => _core.Settings.OnWarning;

    /// <inheritdoc cref="ClientCore.CallAsync"/>
    public Task<T> CallAsync<T>(Func<T> call) => _core.CallAsync(call);

    /// <summary>The object through which the read loop requests fetched data.</summary>
    public FetchWaiter Waiter { get; }

    public FetchBuffer Buffer { get; }

    public CommitManager Commits { get; }

    public ReadErrors Errors { get; }

    public TransactionLedger Transactions { get; } = new();

    /// <summary>The current batch of a read loop in <see cref="ReadMode.Batches"/>. Safe on any thread.</summary>
    public PendingBatch Batch { get; } = new();

    /// <summary>The mode of the current read loop. Safe on any thread.</summary>
    public ReadMode Mode => _mode;

    /// <summary>The group membership, or null with manually assigned partitions.</summary>
    public MembershipManager? Group { get; private set; }

    public IReadOnlyDictionary<TopicPartition, AssignedPartition> Assigned => _assigned;

    /// <summary>The number of assigned partitions. Safe on any thread, where it may be outdated.</summary>
    public int AssignedCount => _assigned.Count;

    /// <summary>The scheduler of a read loop in <see cref="ReadMode.Handlers"/>, or null.</summary>
    public HandlerScheduler? Handlers { get; set; }

    /// <summary>The number of prefetched bytes.</summary>
    public long BufferedBytes => _fetcher.BufferedBytes + _parked.Bytes;

    /// <inheritdoc cref="Fetcher.VisitCount"/>
    public long FetchVisitCount => _fetcher.VisitCount;

    /// <summary>When the application last requested a record, by <see cref="ClientPlatform.NowMs"/>. Written by the read loop.</summary>
    public long LastReadMs;

    /// <summary>Claims the cursor for a read loop, from any thread. Throws if another loop is reading.</summary>
    public RecordCursor BeginReading(ReadMode mode) =>
        Interlocked.CompareExchange(ref _mode, mode, ReadMode.None) == ReadMode.None
            ? _cursor
            : throw new InvalidOperationException(
                "Another loop is already reading from this consumer. End it first, or use a separate consumer for each loop."
            );

    /// <summary>Releases the cursor. Called by the read loop that claimed it.</summary>
    public void EndReading() => _mode = ReadMode.None;

    /// <summary>
    /// Marks the current record as processed without requesting the next. Called by the read loop, or after it has ended.
    /// </summary>
    public void FinishRecord()
    {
        // ReadMode.Handlers is omitted: the cursor reads ahead of the handlers, so each handler marks its own record.
        switch (_mode)
        {
            case ReadMode.Records:
                _cursor.MarkProcessed();
                break;
            case ReadMode.Batches:
                Batch.Complete();
                break;
            case ReadMode.None:
                Loop.PostOrRun(new ActionTask(FinishLast));
                break;
        }
    }

    /// <summary>
    /// Commits the processed records. Fails if the application's current records belong to a partition that is no longer assigned.
    /// </summary>
    public void CommitProcessed(Action<CallFailure?> done)
    {
        var held = Batch
            .Describe()
            .Ends.Concat(_lastBatch)
            .Select(end => end.Run)
            .Append(_last?.Part.Run)
            .Append(_mode == ReadMode.Records ? Buffer.Current?.Run : null);
        var unassigned = held.FirstOrDefault(run => run is { IsUnassigned: true, HasUncommittedRecords: true });
        _last = null;
        _lastBatch = Array.FindAll(_lastBatch, end => !end.Run.IsInvalid && end.Offset > end.Run.ProcessedTo);
        Commits.Commit(Commits.Ledger.GetUncommitted(), Settings.CallTimeoutMs, failure =>
            done(failure ?? (unassigned is null ? null : CommitManager.CreateUnassignedFailure(unassigned.TopicPartition)))
        );
    }

    /// <summary>Commits offsets that the application chose.</summary>
    public void Commit(Dictionary<TopicPartition, long> offsets, Action<CallFailure?> done) =>
        Commits.Commit([.. offsets.Select(each => Commits.Ledger.Attribute(each.Key, each.Value))], Settings.CallTimeoutMs, done);

    /// <summary>Rewinds each partition to its last committed offset, after a transaction was aborted.</summary>
    public void RewindUncommitted()
    {
        var hasDelivered = Transactions.Unassigned is not null;
        foreach (var assigned in _assigned.Values)
        {
            if (assigned.Run is { } run)
            {
                hasDelivered |= run.HasUncommittedRecords;
                StartRun(assigned, run.SettledTo, -1, run.TopicId).HasInheritedRecords = false;
            }
        }

        Transactions.Clear();
        Transactions.AwaitsReread |= hasDelivered && !Buffer.HasWaiter;
        _fetcher.SendFetches();
    }

    /// <summary>Signals that a partition that is being revoked has no record in progress. Safe on any thread.</summary>
    public void OnHandlerFinished() => Loop.Post(new ActionTask(CompleteIdleRevocations));

    /// <summary>Signals that the handlers need more records of a run that was throttled. Safe on any thread.</summary>
    public void OnThrottleEnded(PartitionRun run) =>
        Loop.Post(
            new ActionTask(() =>
            {
                Buffer.Resume(run);
                ThrowDueError();
                _fetcher.SendFetches();
            })
        );

    /// <summary>Fetches what fits, and notes that the application wants records, unless all its handlers are busy.</summary>
    public void OnDemand()
    {
        var hasIdleHandler = Handlers is not { HasIdleHandler: false };
        if (hasIdleHandler)
        {
            Group?.OnRead();
        }

        _parked.EvictIfStalled(hasIdleHandler);
        _fetcher.SendFetches();
    }

    /// <summary>
    /// Restarts reading a partition at the first unprocessed record of this run, unless the run was replaced or is being revoked.
    /// </summary>
    /// <param name="run">The run.</param>
    /// <param name="delayMs">The time before the partition is fetched again.</param>
    public void Rewind(PartitionRun run, long delayMs = 0)
    {
        if (_assigned.TryGetValue(run.TopicPartition, out var assigned) && ReferenceEquals(assigned.Run, run) && !assigned.IsRevoking)
        {
            run.Successor = StartRun(assigned, run.ProcessedTo, run.ProcessedEpoch, run.TopicId);
            run.Successor.SettledTo = run.SettledTo;
            assigned.BackoffUntilUs = Loop.DueIn(delayMs);
            _fetcher.SendFetches();
        }
    }

    /// <summary>Describes why a subscribed consumer has been unable to work for at least this time, or returns null.</summary>
    public string? FindOutage(long minMs, bool needsTopics) =>
        Group?.FindOutage(minMs) ?? Commits.FindOutage(minMs) ?? (needsTopics ? _topics.Missing : null);

    /// <summary>Sets the subscription. The consumer joins the group when the application first requests records.</summary>
    public void Subscribe(string[] topics, string? pattern)
    {
        Group ??= new MembershipManager(_core, Settings, this, FailOnce, GetReaderStatus, next =>
            Commits.CommitBeforeRevocation([.. _assigned.Keys], Settings.CloseTimeoutMs, next)
        );
        Group.Subscribe(topics, pattern);
        _topics.Topics = topics;
        if (_isReading)
        {
            _topics.Request();
        }

        if (Buffer.HasWaiter)
        {
            Group.OnRead();
        }
    }

    /// <summary>Replaces the assignment manually, without a group.</summary>
    public void AssignManually(IReadOnlyCollection<TopicPartition> partitions)
    {
        Lose([.. _assigned.Keys.Except(partitions)]);
        Assign([.. partitions.Except(_assigned.Keys)]);
    }

    public void Seek(TopicPartition partition, long offset)
    {
        var assigned = GetAssigned(partition);
        var before = assigned.Run;

        // If fetched records remain, the application chose the offset from those records. The new run therefore keeps their topic ID, even
        // if that topic has since been deleted.
        var isInFetched = before is not null && Buffer.Has(before);
        var run = StartRun(assigned, offset, -1, isInFetched ? before!.TopicId : FindTopicId(partition));
        assigned.Source = isInFetched ? assigned.Source : PositionSource.Seek;

        // Keep the earlier rewind offset for a seek within a transaction or past an unreadable record. An abort must still redeliver the
        // uncommitted records before the seek.
        if (before is { HasUncommittedRecords: true } && (Transactions.IsOpen || offset == before.UnreadableTo))
        {
            run.SettledTo = Math.Min(before.SettledTo, offset);
        }

        Transactions.AwaitsReread = false;
        _fetcher.SendFetches();
    }

    /// <summary>Stops delivering after the current record, and drops fetched records so that a paused partition holds no memory.</summary>
    public void Pause(TopicPartition partition)
    {
        var assigned = GetAssigned(partition);
        assigned.IsPaused = true;
        Suspend(assigned, assigned.IsRevoking ? RunState.Revoking : RunState.Paused);
    }

    public void Resume(TopicPartition partition)
    {
        var assigned = GetAssigned(partition);
        assigned.IsPaused = false;
        if (assigned is { Run: { } run, IsRevoking: false })
        {
            run.State = RunState.Active;
            Handlers?.OnStateChanged(run);
            _fetcher.SendFetches();
        }

        ThrowDueError();
    }

    /// <summary>Revokes all partitions within the disposal timeout, then leaves the group.</summary>
    public void Close(Action closed)
    {
        _isClosed = true;
        _lag.Close();
        _fetches.Close();
        Buffer.End(null);

        // A blocked call would use up the disposal timeout, so that the listener could not commit and the member would not leave.
        _listenerCalls.LimitWait(Settings.CloseTimeoutMs / 4);

        // A rebalance may have revoked all partitions already, and its call of the listener may still be committing them.
        Revoke([.. _assigned.Keys], () => _listenerCalls.Add(_ => default, _ => Leave()));

        void Leave()
        {
            _fetcher.Close();
            Commits.Close();
            _topics.Close();
            if (Group is null)
            {
                closed();
            }
            else
            {
                Group.Leave(closed);
            }
        }
    }

    public void Assign(IReadOnlyCollection<TopicPartition> partitions)
    {
        // A rebalance can end during the disposal, after which nothing would revoke these partitions.
        if (_isClosed)
        {
            return;
        }

        _lag.Start();
        _fetches.Start();
        foreach (var partition in partitions)
        {
            _fetcher.Add(new AssignedPartition(partition));
            _core.Metadata.AddTopic(partition.Topic);
        }

        NotifyAssigned([.. partitions.Select(GetAssigned)], Loop.DueIn(Settings.CallTimeoutMs));
    }

    public void Revoke(IReadOnlyCollection<TopicPartition> partitions, Action released)
    {
        AssignedPartition[] leaving =
        [
            .. partitions.Select(partition => _assigned.GetValueOrDefault(partition)).OfType<AssignedPartition>(),
        ];
        foreach (var assigned in leaving)
        {
            assigned.IsRevoking = true;
            Suspend(assigned, RunState.Revoking);
        }

        // Give the application time to finish its current record.
        var revocation = new PendingRevocation(leaving, released);
        var isDisposal = _isClosed;
        var waitMs = (isDisposal ? Settings.CloseTimeoutMs : Settings.Member?.RebalanceTimeoutMs ?? 0) / 2;
        revocation.TimeoutTimer = new LoopTimer(Loop, () =>
        {
            WarnOfRecordsInProgress(leaving, waitMs, isDisposal);
            CompleteRevocation(revocation);
        });
        revocation.TimeoutTimer.Set(waitMs);
        _revocations.Add(revocation);
        CompleteIdleRevocations();
        if (_revocations.Count > 0)
        {
            FlushBatch();
        }
    }

    public void Lose(IReadOnlyCollection<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _assigned.GetValueOrDefault(partition)?.Run?.IsLost = true;
            Drop(partition);
        }

        if (partitions.Count > 0 && Group is not null)
        {
            _listenerCalls.Add(listener => listener.LostAsync(partitions), _ => { });
        }
    }

    public void Fail(CallFailure failure)
    {
        Errors.AddFatal(failure);
        ThrowDueError();
    }

    long IFetchListener.RetainedBytes => Handlers is { IsFull: true } ? Settings.MaxBufferedBytes : _parked.Bytes;

    void IFetchListener.OnFetched(CompletedFetch fetched) => Buffer.Add(fetched);

    void IFetchListener.OnEndFetched(AssignedPartition assigned) => _ends?.Add(assigned.Run!, assigned.FetchOffset);

    void IFetchListener.OnPositionInvalid(AssignedPartition assigned, long divergingOffset)
    {
        if (PostponeUntilProcessed(assigned))
        {
            return;
        }

        var run = assigned.Run!;
        assigned.IsRevalidating = true;
        _positions.Revalidate(assigned.TopicPartition, assigned.FetchOffset, divergingOffset, (offset, failure) =>
        {
            if (!ReferenceEquals(assigned.Run, run))
            {
                return;
            }

            assigned.IsRevalidating = false;
            _fetcher.BackOff(assigned);
            if (failure is not null)
            {
                FailIfFinal(assigned, failure);
            }
            else if (offset == assigned.FetchOffset)
            {
                assigned.FetchEpoch = -1;
            }
            else
            {
                StartRun(assigned, offset, -1, run.TopicId);
            }

            _fetcher.SendFetches();
        });
    }

    void IFetchListener.OnTopicRecreated(AssignedPartition assigned, Uuid topicId)
    {
        var run = assigned.Run!;
        if (assigned.Source == PositionSource.Seek)
        {
            // Nothing was fetched under the old topic ID, which may have come from stale metadata.
            run.TopicId = topicId;
        }
        else if (assigned.Source == PositionSource.Lookup)
        {
            Commits.Ledger.End(assigned.TopicPartition);
            assigned.EndRun();
            FindPositions([assigned.TopicPartition]);
        }
        else if (PostponeUntilProcessed(assigned))
        {
            return;
        }
        else if (Settings.Reset == OffsetReset.None)
        {
            Fail(assigned, PositionFinder.CreateNoPolicyFailure(assigned.TopicPartition, "the topic was deleted and created again"));
        }
        else
        {
            var offset = assigned.Replaced is { } replaced && replaced.TopicId == topicId ? replaced.ProcessedTo : 0;
            OnWarning($"{assigned.TopicPartition}: the topic was deleted and created again. Reading continues at offset {offset}");
            StartRun(assigned, offset, -1, topicId);
            assigned.Replaced = run;
        }

        _fetcher.SendFetches();
    }

    void IFetchListener.OnFetchFailed(AssignedPartition assigned, CallFailure failure) => Fail(assigned, failure);

    /// <summary>
    /// Backs off and returns true if the partition still has unprocessed records, which a change of position would discard.
    /// </summary>
    private bool PostponeUntilProcessed(AssignedPartition assigned)
    {
        var isBusy = Buffer.Has(assigned.Run!) || assigned.Run!.ProcessedTo < assigned.FetchOffset;
        if (isBusy)
        {
            _fetcher.BackOff(assigned);
        }

        return isBusy;
    }

    /// <summary>Handles the read loop's request for more data, or its end.</summary>
    private void OnReadRequest(FetchWaiter waiter)
    {
        _last = null;
        if (waiter.Returned is { } returned)
        {
            _last = waiter.IsLast ? (returned, _cursor.ReadTo, _cursor.ReadEpoch) : null;
            Buffer.Return(returned);
            if (
                returned.Run.State == RunState.Paused
                && returned.Position < returned.EndOffset
                && _assigned.TryGetValue(returned.Run.TopicPartition, out var assigned)
                && ReferenceEquals(assigned.Run, returned.Run)
            )
            {
                assigned.FetchAgain(returned);
            }
        }

        _batchDeadline.Cancel();
        if (waiter.IsLast)
        {
            EndBatch();
        }

        CompleteIdleRevocations();
        if (waiter.IsLast || _isClosed || (waiter.BatchWaitMs is not null && (_revocations.Count > 0 || Errors.HasPending)))
        {
            waiter.Complete(null);
            return;
        }

        if (waiter.CancellationToken.IsCancellationRequested)
        {
            waiter.Fail(new OperationCanceledException(waiter.CancellationToken));
            return;
        }

        if (!_isReading)
        {
            BeginLoop();
        }

        Transactions.AwaitsReread = false;
        if (Errors.HasPending)
        {
            waiter.Fail(Errors.Take());
            return;
        }

        Buffer.Wait(waiter);
        if (Buffer.HasWaiter && waiter.BatchWaitMs is { } waitMs)
        {
            _batchDeadline.Set(waitMs);
        }

        Commits.StartAutoCommit();
        OnDemand();
    }

    /// <summary>Handles the first request of a read loop.</summary>
    private void BeginLoop()
    {
        _isReading = true;
        RewindBatch(_lastBatch);
        _lastBatch = [];
        var retried = Errors.ClearReported();
        FindPositions([.. retried.Select(assigned => assigned.TopicPartition)]);
        RetryAssigned(retried, Loop.DueIn(Settings.CallTimeoutMs), attempt: 1);
        if (_topics.NeedsMetadata)
        {
            _topics.Request();
        }

        if (Group is null && _assigned.Count == 0 && !_hasWarnedOfNoTopics)
        {
            _hasWarnedOfNoTopics = true;
            OnWarning("The consumer has no subscription and no assignment, so it receives no records. Call Subscribe or Assign");
        }
    }

    /// <summary>
    /// Handles the end of a read loop. A delivered batch is remembered for a later commit, and an undelivered batch is rewound.
    /// </summary>
    private void EndBatch()
    {
        _isReading = false;
        var (ends, isDelivered) = Batch.Describe();
        Batch.Release();
        if (isDelivered)
        {
            _lastBatch = ends;
        }
        else
        {
            RewindBatch(ends);
        }
    }

    private void RewindBatch(ProcessedOffset[] ends)
    {
        foreach (var end in ends.Where(end => end.Offset > end.Run.ProcessedTo))
        {
            Rewind(end.Run);
        }
    }

    /// <summary>Makes a read loop that is waiting to fill a batch deliver it now.</summary>
    private void FlushBatch()
    {
        if (Buffer.HasWaiter && Waiter.BatchWaitMs is not null)
        {
            Buffer.End(null);
        }
    }

    /// <summary>Marks as processed the record or batch at which the last read loop ended.</summary>
    private void FinishLast()
    {
        foreach (var end in _lastBatch.Where(end => end.Offset > end.Run.ProcessedTo))
        {
            end.Run.MarkProcessed(end.Offset, end.LeaderEpoch);
        }

        if (_last is not var (part, readTo, epoch) || part.Run.IsInvalid || readTo <= part.Position)
        {
            return;
        }

        var assigned = _assigned[part.Run.TopicPartition];
        if (assigned.FetchOffset == part.Position)
        {
            assigned.FetchOffset = readTo;
            assigned.FetchEpoch = epoch; // The partition is paused, so its fetched data was dropped.
        }

        part.Position = readTo;
        part.PositionEpoch = epoch;
        part.Run.MarkProcessed(readTo, epoch);
    }

    private void FindPositions(IReadOnlyCollection<TopicPartition> partitions)
    {
        // Partitions for which the rebalance listener called Seek already have a position.
        var unknown = partitions
            .Select(partition => _assigned.GetValueOrDefault(partition))
            .OfType<AssignedPartition>()
            .Where(assigned => LacksPosition(assigned) && !assigned.AwaitsListener)
            .ToDictionary(assigned => assigned.TopicPartition);
        _positions.Find(
            [.. unknown.Keys],
            (partition, position) =>
            {
                if (unknown.TryGetValue(partition, out var assigned) && LacksPosition(assigned))
                {
                    StartRun(
                        assigned,
                        position.Offset,
                        position.LeaderEpoch,
                        FindTopicId(partition),
                        position.IsCommitted ? position.Offset : -1
                    );
                    assigned.Source = PositionSource.Lookup;

                    // Positions arrive in bulk, so defer the fetch until one request can cover all of them.
                    _fetchSoon.Set(0);
                }
            },
            failure =>
            {
                AssignedPartition[] remaining = [.. unknown.Values.Where(LacksPosition)];
                if (failure is not null && !failure.Error.IsRetriable())
                {
                    Array.ForEach(remaining, assigned => Errors.Add(assigned, failure));
                    ThrowDueError();
                }
                else if (remaining.Length > 0)
                {
                    new LoopTimer(Loop, () => FindPositions([.. remaining.Select(assigned => assigned.TopicPartition)])).Set(
                        _core.Settings.RetryBackoffMs
                    );
                }

                _fetcher.SendFetches();
            }
        );
    }

    private IEnumerable<(TopicPartition, FetchObstacle)> FindObstacles(FetchWatch watch)
    {
        var blocked = new FetchObstacle("a call of the rebalance listener has not returned");
        foreach (var partition in _unreleased.SelectMany(revoked => revoked).Except(_assigned.Keys))
        {
            yield return (partition, blocked);
        }

        foreach (var assigned in _assigned.Values)
        {
            if (_listenerCalls.IsBusy && assigned.AwaitsListener)
            {
                yield return (assigned.TopicPartition, blocked);
            }
            else if (_fetcher.FindObstacle(assigned, watch) is { } obstacle)
            {
                yield return (assigned.TopicPartition, obstacle);
            }
        }
    }

    private bool LacksPosition(AssignedPartition assigned) => assigned is { Run: null, IsRevoking: false } && IsAssigned(assigned);

    private Uuid FindTopicId(TopicPartition partition) => _core.Metadata.View.Topics.GetValueOrDefault(partition.Topic)?.Id ?? Uuid.Zero;

    private PartitionRun StartRun(AssignedPartition assigned, long offset, int epoch, Uuid topicId, long committed = -1)
    {
        var before = assigned.Run;
        var run = assigned.StartRun(offset, epoch, topicId);
        if (before is not null)
        {
            Buffer.Drop(before);
            Handlers?.OnStateChanged(before);
        }

        run.HasInheritedRecords = before is { HasUncommittedRecords: true };
        Commits.Ledger.Begin(run, committed);
        return run;
    }

    /// <summary>Stops delivering after the current record.</summary>
    private void Suspend(AssignedPartition assigned, RunState state)
    {
        if (assigned.Run is { } run)
        {
            run.State = state;
            Handlers?.OnStateChanged(run);
            if (Buffer.Drop(run) is { } first)
            {
                assigned.FetchAgain(first);
            }
        }
    }

    private void Drop(TopicPartition partition)
    {
        if (_assigned.Remove(partition, out var assigned))
        {
            Commits.Ledger.End(partition);
            if (assigned.Run is { } run)
            {
                run.IsUnassigned = true;
                Transactions.Add(run, Buffer.Current?.Run);
                Buffer.Drop(run);
                run.State = RunState.Invalid;
                Handlers?.OnStateChanged(run);
            }

            assigned.EndRun();
        }
    }

    /// <summary>Completes the revocations whose partitions have no record in progress.</summary>
    private void CompleteIdleRevocations()
    {
        foreach (var revocation in _revocations.ToArray())
        {
            if (!revocation.Partitions.Any(IsInProgress))
            {
                CompleteRevocation(revocation);
            }
        }
    }

    private bool IsInProgress(AssignedPartition assigned) =>
        Buffer.Current?.Run.TopicPartition == assigned.TopicPartition
        || assigned.Run is { HasActiveWork: true }
        || Handlers?.IsBusy(assigned.TopicPartition) == true;

    /// <summary>Reports the records for which a revocation has waited in vain. Without a group, no commit depends on them.</summary>
    private void WarnOfRecordsInProgress(AssignedPartition[] partitions, long waitedMs, bool isDisposal)
    {
        foreach (var assigned in partitions.Where(each => Settings.Member is not null && IsAssigned(each) && IsInProgress(each)))
        {
            if (assigned.Run is { } run && run.DeliveredTo > run.ProcessedTo)
            {
                OnWarning(
                    $"{run.TopicPartition}: the record at offset {run.ProcessedTo} will be delivered again, because it was still in "
                        + $"progress after the {(isDisposal ? "disposal" : "rebalance")} had waited {waitedMs} ms. "
                        + (isDisposal ? "End the read loop before the disposal, or raise DisposeTimeout" : "Raise max.poll.interval.ms")
                );
            }
        }
    }

    /// <summary>Commits the processed records, notifies the rebalance listener and releases the partitions.</summary>
    private void CompleteRevocation(PendingRevocation revocation)
    {
        if (!_revocations.Remove(revocation))
        {
            return;
        }

        revocation.TimeoutTimer!.Cancel();
        Commits.CommitBeforeRevocation(FindRemaining(revocation), Settings.CloseTimeoutMs / 2, () =>
        {
            var owned = FindRemaining(revocation);
            foreach (var partition in owned)
            {
                // A handler that has outlasted the revocation would overlap with the partition's next owner.
                _assigned[partition].Run?.IsLost = !_isClosed;
                Drop(partition);
            }

            if (owned.Length == 0 || Group is null)
            {
                revocation.Released();
            }
            else
            {
                _unreleased.Add(owned);
                _listenerCalls.Add(
                    listener => listener.RevokedAsync(owned),
                    _ =>
                    {
                        _unreleased.Remove(owned);
                        revocation.Released();
                    }
                );
            }
        });
    }

    /// <summary>
    /// Returns the partitions of a revocation that are still assigned. A partition may have been lost during its revocation, and even
    /// assigned again.
    /// </summary>
    private TopicPartition[] FindRemaining(PendingRevocation revocation) =>
        [.. revocation.Partitions.Where(IsAssigned).Select(each => each.TopicPartition)];

    private bool IsAssigned(AssignedPartition assigned) => ReferenceEquals(_assigned.GetValueOrDefault(assigned.TopicPartition), assigned);

    private (long IdleMs, string Activity) GetReaderStatus()
    {
        if (Handlers is { HasIdleHandler: false })
        {
            // Handlers are canceled after the poll interval. The member leaves only if none of them returns soon afterwards.
            var busyMs = ClientPlatform.NowMs - Handlers.LastAttemptMs;
            return (busyMs >= Settings.MaxPollIntervalMs * 5L / 4 ? busyMs : 0, "all handlers have been busy");
        }

        var idleMs =
            ClientPlatform.NowMs - Math.Max(Math.Max(Volatile.Read(ref LastReadMs), Waiter.WaitEndMs), Handlers?.LastAttemptMs ?? 0);
        return Buffer.Current is { Run: var run }
            ? (idleMs, $"{run.TopicPartition} at offset {run.ProcessedTo}: a record has been in progress")
            : (Buffer.HasWaiter ? 0 : idleMs, "no record was requested");
    }

    private void FailIfFinal(AssignedPartition assigned, CallFailure failure)
    {
        if (!failure.Error.IsRetriable())
        {
            Fail(assigned, failure);
        }
    }

    private void Fail(AssignedPartition assigned, CallFailure failure)
    {
        Errors.Add(assigned, failure);
        ThrowDueError();
    }

    private void FailOnce(CallFailure failure)
    {
        Errors.Add(failure);
        ThrowDueError();
    }

    /// <summary>
    /// Ends a waiting read loop with the next error. If the loop holds a partly filled batch, that batch is delivered first.
    /// </summary>
    private void ThrowDueError()
    {
        if (Buffer.HasWaiter && Errors.HasPending)
        {
            Buffer.End(Waiter.BatchWaitMs is null ? Errors.Take() : null);
        }
    }

    private AssignedPartition GetAssigned(TopicPartition partition) =>
        _assigned.GetValueOrDefault(partition)
        ?? throw new InvalidOperationException($"{partition} is not currently assigned to this consumer.");

    /// <summary>
    /// Calls the rebalance listener, and then looks up the positions that it has not set. A listener that throws may have been about to
    /// seek, so it is retried until the deadline, after which the read loop fails.
    /// </summary>
    private void NotifyAssigned(AssignedPartition[] added, long deadlineUs, int attempt = 1)
    {
        var partitions = Array.ConvertAll(added, assigned => assigned.TopicPartition);
        _listenerCalls.Add(listener => listener.AssignedAsync(partitions), OnCalled);

        void OnCalled(Exception? error)
        {
            if (error is null)
            {
                Array.ForEach(added, assigned => assigned.AwaitsListener = false);
                FindPositions(partitions);
            }
            else if (Loop.NowUs < deadlineUs)
            {
                new LoopTimer(Loop, () => RetryAssigned(added, deadlineUs, attempt + 1)).Set(_core.GetRetryBackoffMs(attempt));
            }
            else
            {
                var message = $"Cannot start reading, because AssignedAsync of the rebalance listener keeps failing: {error.Message}";
                foreach (var assigned in added.Where(LacksPosition))
                {
                    Errors.Add(assigned, new CallFailure(ErrorCode.UnknownServerError, message, error));
                }

                ThrowDueError();
            }
        }
    }

    private void RetryAssigned(AssignedPartition[] partitions, long deadlineUs, int attempt)
    {
        if (Array.FindAll(partitions, assigned => assigned.AwaitsListener && LacksPosition(assigned)) is [_, ..] waiting)
        {
            NotifyAssigned(waiting, deadlineUs, attempt);
        }
    }

    /// <summary>A revocation that is waiting for records in progress.</summary>
    private sealed class PendingRevocation(AssignedPartition[] partitions, Action released)
    {
        public AssignedPartition[] Partitions => partitions;

        public Action Released => released;

        public LoopTimer? TimeoutTimer { get; set; }
    }
}
