using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The untyped state of a consumer: its assignment, positions and read loop. Owned by the client's loop, which is the only caller unless a
/// member documents otherwise.
/// </summary>
internal sealed class ConsumerCore : IPartitionKeeper, IFetchTarget
{
    private readonly ClientCore _core;
    private readonly IRebalanceListener? _listener;
    private readonly Dictionary<TopicPartition, AssignedPartition> _assigned = [];
    private readonly Fetcher _fetcher;
    private readonly PositionFinder _positions;
    private readonly List<Departure> _departures = [];
    private readonly RecordCursor _cursor;
    private readonly TopicWatch _topics;
    private readonly LoopTimer _batchDeadline, _fetchSoon;
    private volatile ReadMode _mode;
    private (FetchedPart Part, long ReadTo, int ReadEpoch)? _last;

    // The end offsets of a batch that the last read loop delivered but did not complete. A commit completes the batch; a new loop reads it
    // again.
    private DoneOffset[] _lastBatch = [];
    private bool _isClosed, _isReading, _hasWarnedOfNoTopics;

    public ConsumerCore(ClientCore core, ConsumerSettings settings, IRebalanceListener? listener)
    {
        (_core, Settings, _listener) = (core, settings, listener);
        _fetcher = new Fetcher(core, settings, _assigned, this);
        Parts = new PartQueue(_fetcher);
        Commits = new Commits(core, settings, () => Group?.Member, FailOnce);
        Errors = new ReadErrors(Parts);
        _topics = new TopicWatch(core, _assigned.Keys, FailOnce);
        _batchDeadline = new LoopTimer(core.Loop, FlushBatch);
        _positions = new PositionFinder(core, settings, Commits);
        _fetchSoon = new LoopTimer(core.Loop, _fetcher.GoOn);
        _cursor = new RecordCursor(settings);
        Taker = new PartTaker(Serve);
        core.Metadata.Changed = () =>
        {
            _positions.Look(core.Metadata.View);
            _topics.Check(core.Metadata.View);
            Group?.TopicsChanged();
            _fetcher.GoOn();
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
    public PartTaker Taker { get; }

    public PartQueue Parts { get; }

    public Commits Commits { get; }

    public ReadErrors Errors { get; }

    public TransactionLedger Transactions { get; } = new();

    /// <summary>The current batch of a read loop in <see cref="ReadMode.Batches"/>. Safe on any thread.</summary>
    public OpenBatch Batch { get; } = new();

    /// <summary>The mode of the current read loop. Safe on any thread.</summary>
    public ReadMode Mode => _mode;

    /// <summary>The group membership, or null with manually assigned partitions.</summary>
    public GroupSeat? Group { get; private set; }

    public IReadOnlyDictionary<TopicPartition, AssignedPartition> Assigned => _assigned;

    /// <summary>The number of prefetched bytes.</summary>
    public long BufferedBytes => _fetcher.BufferedBytes;

    /// <summary>When the application last requested a record, by <see cref="Environment.TickCount64"/>. Written by the read loop.</summary>
    public long AskedMs;

    /// <summary>Claims the cursor for a read loop, from any thread. Throws if another loop is reading.</summary>
    public RecordCursor BeginReading(ReadMode mode) => Interlocked.CompareExchange(ref _mode, mode, ReadMode.None) == ReadMode.None
        ? _cursor
        : throw new InvalidOperationException("Another loop is already reading from this consumer. End it first, or use a separate consumer for each loop.");

    /// <summary>Releases the cursor. Called by the read loop that claimed it.</summary>
    public void EndReading() => _mode = ReadMode.None;

    /// <summary>
    /// Marks the current record as processed without requesting the next. Called by the read loop, or after it has ended.
    /// </summary>
    public void FinishRecord()
    {
        // Handlers complete their own records, because the cursor is ahead of them.
        switch (_mode)
        {
            case ReadMode.Records:
                _cursor.Done();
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
    public void CommitProcessed(Action<CallFault?> done)
    {
        var held = Batch.Describe().Ends.Concat(_lastBatch).Select(end => end.Run).Append(_last?.Part.Run)
            .Append(_mode == ReadMode.Records ? Parts.InHand?.Run : null);
        var gone = held.FirstOrDefault(run => run is { IsUnassigned: true, HasUncommittedRecords: true });
        (_last, _lastBatch) = (null, Array.FindAll(_lastBatch, end => !end.Run.IsVoid && end.Offset > end.Run.DoneTo));
        Commits.Commit(
            Commits.Ledger.Open(), Settings.CallTimeoutMs,
            fault => done(fault ?? (gone is null ? null : Commits.CreateUnassignedFault(gone.At))));
    }

    /// <summary>Commits offsets that the application chose.</summary>
    public void Commit(Dictionary<TopicPartition, long> offsets, Action<CallFault?> done) => Commits.Commit(
        [.. offsets.Select(each => _assigned.GetValueOrDefault(each.Key)?.Run is { } run
            ? new DoneOffset(run, each.Value, each.Value == run.DoneTo ? run.DoneEpoch : -1)
            : new DoneOffset(new PartitionRun(each.Key, each.Value, -1), each.Value, -1))],
        Settings.CallTimeoutMs, done);

    /// <summary>Returns each partition to its last commit, after a transaction was aborted.</summary>
    public void RewindUncommitted()
    {
        var hasDelivered = Transactions.Unassigned is not null;
        foreach (var assigned in _assigned.Values)
        {
            if (assigned.Run is { } run)
            {
                hasDelivered |= run.HasUncommittedRecords;
                Begin(assigned, run.SettledTo, -1, run.TopicId).HasInheritedRecords = false;
            }
        }

        Transactions.Clear();
        Transactions.AwaitsReread |= hasDelivered && !Parts.IsWaitedFor;
        _fetcher.GoOn();
    }

    /// <summary>Signals that a handler has finished a record of a partition that is being revoked. Safe on any thread.</summary>
    public void EndedWork() => Loop.Post(new ActionTask(DepartIfFree));

    /// <summary>Restarts a run at its first unprocessed record.</summary>
    public void Rewind(PartitionRun run)
    {
        if (_assigned.TryGetValue(run.At, out var assigned) && ReferenceEquals(assigned.Run, run) && !assigned.IsLeaving)
        {
            Begin(assigned, run.DoneTo, run.DoneEpoch, run.TopicId).SettledTo = run.SettledTo;
            _fetcher.GoOn();
        }
    }

    /// <summary>Sets the subscription. The consumer joins the group when the application first requests records.</summary>
    public void Subscribe(string[] topics, string? pattern)
    {
        Group ??= new GroupSeat(
            _core, Settings, this, LookAtReader,
            then => Commits.CommitBeforeLeaving([.. _assigned.Keys], Settings.CloseTimeoutMs, then));
        Group.Subscribe(topics, pattern);
        _topics.Topics = topics;
        if (_isReading)
        {
            _topics.Request();
        }

        if (Parts.IsWaitedFor)
        {
            Group.Enter();
        }
    }

    /// <summary>Replaces the assignment manually, without a group.</summary>
    public void AssignByHand(IReadOnlyCollection<TopicPartition> partitions)
    {
        Lose([.. _assigned.Keys.Except(partitions)]);
        Assign([.. partitions.Except(_assigned.Keys)]);
    }

    public void Seek(TopicPartition at, long offset)
    {
        var assigned = Find(at);
        var before = assigned.Run;

        // While fetched records remain, the offset refers to their topic ID, even if that topic has since been deleted.
        var isInFetched = before is not null && Parts.Has(before);
        var run = Begin(assigned, offset, -1, isInFetched ? before!.TopicId : FindTopicId(at));
        assigned.Source = isInFetched ? assigned.Source : PositionSource.Seek;

        // An abort must not lose the records that were delivered before a seek in the transaction, or before a skipped unreadable record.
        if (before is { HasUncommittedRecords: true } && (Transactions.IsOpen || offset == before.UnreadableTo))
        {
            run.SettledTo = Math.Min(before.SettledTo, offset);
        }

        Transactions.AwaitsReread = false;
        _fetcher.GoOn();
    }

    /// <summary>Stops delivering after the current record, and drops fetched records so that a paused partition holds no memory.</summary>
    public void Pause(TopicPartition at)
    {
        var assigned = Find(at);
        assigned.IsPaused = true;
        Hold(assigned, assigned.IsLeaving ? RunState.Leaving : RunState.Held);
    }

    public void Resume(TopicPartition at)
    {
        var assigned = Find(at);
        assigned.IsPaused = false;
        if (assigned is { Run: { } run, IsLeaving: false })
        {
            run.State = RunState.Wanted;
            _fetcher.GoOn();
        }

        ThrowDueError();
    }

    /// <summary>Revokes all partitions within the close timeout, then leaves the group.</summary>
    public void Close(Action closed)
    {
        _isClosed = true;
        Parts.End(null);
        Revoke([.. _assigned.Keys], () =>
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
        });
    }

    public void Assign(IReadOnlyCollection<TopicPartition> partitions)
    {
        foreach (var at in partitions)
        {
            _assigned[at] = new AssignedPartition(at);
            _core.Metadata.Use(at.Topic);
        }

        Tell(listener => listener.AssignedAsync(partitions), () => FindPositions(partitions));
    }

    public void Revoke(IReadOnlyCollection<TopicPartition> partitions, Action released)
    {
        AssignedPartition[] leaving = [.. partitions.Select(at => _assigned.GetValueOrDefault(at)).OfType<AssignedPartition>()];
        foreach (var assigned in leaving)
        {
            assigned.IsLeaving = true;
            Hold(assigned, RunState.Leaving);
        }

        // Give the application time to finish its current record.
        var departure = new Departure(leaving, released);
        departure.Limit = new LoopTimer(Loop, () => Depart(departure));
        departure.Limit.Set(_isClosed ? Settings.CloseTimeoutMs / 2 : (Settings.Member?.RebalanceTimeoutMs ?? 0) / 2);
        _departures.Add(departure);
        DepartIfFree();
        if (_departures.Count > 0)
        {
            FlushBatch();
        }
    }

    public void Lose(IReadOnlyCollection<TopicPartition> partitions)
    {
        foreach (var at in partitions)
        {
            _assigned.GetValueOrDefault(at)?.Run?.IsLost = true;
            Drop(at);
        }

        if (partitions.Count > 0 && Group is not null)
        {
            Tell(listener => listener.LostAsync(partitions), () => { });
        }
    }

    public void Fail(CallFault fault)
    {
        Errors.AddFatal(fault);
        ThrowDueError();
    }

    void IFetchTarget.Take(FetchedPart part) => Parts.Add(part);

    void IFetchTarget.Missed(AssignedPartition assigned, long cutAt)
    {
        if (PostponeUntilProcessed(assigned))
        {
            return;
        }

        var run = assigned.Run!;
        assigned.RestsUntilUs = long.MaxValue;
        _positions.FindAgain(assigned.At, assigned.FetchOffset, cutAt, (offset, fault) =>
        {
            if (!ReferenceEquals(assigned.Run, run))
            {
                return;
            }

            _fetcher.Rest(assigned);
            if (fault is not null)
            {
                FailIfFinal(assigned, fault);
            }
            else if (offset == assigned.FetchOffset)
            {
                assigned.FetchEpoch = -1;
            }
            else
            {
                Begin(assigned, offset, -1, run.TopicId);
            }

            _fetcher.GoOn();
        });
    }

    void IFetchTarget.Recreated(AssignedPartition assigned, Uuid topicId)
    {
        var run = assigned.Run!;
        if (assigned.Source == PositionSource.Seek)
        {
            // Nothing was fetched under the old topic ID, which may have come from stale metadata.
            run.TopicId = topicId;
        }
        else if (assigned.Source == PositionSource.Lookup)
        {
            Commits.Ledger.End(assigned.At);
            assigned.End();
            FindPositions([assigned.At]);
        }
        else if (PostponeUntilProcessed(assigned))
        {
            return;
        }
        else if (Settings.Reset == OffsetReset.None)
        {
            Fail(assigned, PositionFinder.CreateNoPolicyFault(assigned.At, "the topic was deleted and created again"));
        }
        else
        {
            var offset = assigned.Replaced is { } replaced && replaced.TopicId == topicId ? replaced.DoneTo : 0;
            OnWarning($"{assigned.At}: the topic was deleted and created again. Reading continues at offset {offset}");
            Begin(assigned, offset, -1, topicId);
            assigned.Replaced = run;
        }

        _fetcher.GoOn();
    }

    void IFetchTarget.Failed(AssignedPartition assigned, CallFault fault) => Fail(assigned, fault);

    /// <summary>Backs off and returns true while the partition has unprocessed records, which a new position would discard.</summary>
    private bool PostponeUntilProcessed(AssignedPartition assigned)
    {
        var isBusy = Parts.Has(assigned.Run!) || assigned.Run!.DoneTo < assigned.FetchOffset;
        if (isBusy)
        {
            _fetcher.Rest(assigned);
        }

        return isBusy;
    }

    /// <summary>Handles the read loop's request for more data, or its end.</summary>
    private void Serve(PartTaker taker)
    {
        _last = null;
        if (taker.Returned is { } returned)
        {
            _last = taker.IsLast ? (returned, _cursor.ReadTo, _cursor.ReadEpoch) : null;
            Parts.Return(returned);
            if (returned.Run.State == RunState.Held && returned.Position < returned.EndOffset
                && _assigned.TryGetValue(returned.Run.At, out var assigned) && ReferenceEquals(assigned.Run, returned.Run))
            {
                (assigned.FetchOffset, assigned.FetchEpoch) = (returned.Position, returned.PositionEpoch);
            }
        }

        _batchDeadline.Cancel();
        if (taker.IsLast)
        {
            EndBatch();
        }

        DepartIfFree();
        if (taker.IsLast || _isClosed || (taker.BatchWaitMs is not null && (_departures.Count > 0 || Errors.HasDue)))
        {
            taker.Answer(null);
            return;
        }

        if (taker.Cancel.IsCancellationRequested)
        {
            taker.Fail(new OperationCanceledException(taker.Cancel));
            return;
        }

        if (!_isReading)
        {
            BeginLoop();
        }

        Transactions.AwaitsReread = false;
        if (Errors.HasDue)
        {
            taker.Fail(Errors.Take());
            return;
        }

        Parts.Ask(taker);
        if (Parts.IsWaitedFor && taker.BatchWaitMs is { } waitMs)
        {
            _batchDeadline.Set(waitMs);
        }

        Group?.Enter();
        Commits.Begin();
        _fetcher.GoOn();
    }

    /// <summary>Handles the first request of a read loop.</summary>
    private void BeginLoop()
    {
        _isReading = true;
        RewindBatch(_lastBatch);
        _lastBatch = [];
        FindPositions(Errors.ClearReported());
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

    /// <summary>Handles the end of a read loop, which may leave a batch that is not completed.</summary>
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

    private void RewindBatch(DoneOffset[] ends)
    {
        foreach (var end in ends.Where(end => end.Offset > end.Run.DoneTo))
        {
            Rewind(end.Run);
        }
    }

    /// <summary>Makes a read loop that is waiting to fill a batch deliver it now.</summary>
    private void FlushBatch()
    {
        if (Parts.IsWaitedFor && Taker.BatchWaitMs is not null)
        {
            Parts.End(null);
        }
    }

    /// <summary>Marks as processed the record or batch at which the last read loop ended.</summary>
    private void FinishLast()
    {
        foreach (var end in _lastBatch.Where(end => end.Offset > end.Run.DoneTo))
        {
            end.Run.Done(end.Offset, end.LeaderEpoch);
        }

        if (_last is not var (part, readTo, epoch) || part.Run.IsVoid || readTo <= part.Position)
        {
            return;
        }

        var assigned = _assigned[part.Run.At];
        if (assigned.FetchOffset == part.Position)
        {
            (assigned.FetchOffset, assigned.FetchEpoch) = (readTo, epoch); // The partition is paused, so its fetched data was dropped.
        }

        (part.Position, part.PositionEpoch) = (readTo, epoch);
        part.Run.Done(readTo, epoch);
    }

    private void FindPositions(IReadOnlyCollection<TopicPartition> partitions)
    {
        // Partitions for which the rebalance listener called Seek already have a position.
        var unknown = partitions.Select(at => _assigned.GetValueOrDefault(at)).OfType<AssignedPartition>().Where(LacksPosition)
            .ToDictionary(assigned => assigned.At);
        _positions.Find(
            [.. unknown.Keys],
            (at, position) =>
            {
                if (unknown.TryGetValue(at, out var assigned) && LacksPosition(assigned))
                {
                    Begin(assigned, position.Offset, position.LeaderEpoch, FindTopicId(at), position.IsCommitted ? position.Offset : -1);
                    assigned.Source = PositionSource.Lookup;

                    // Positions arrive in bulk, so defer the fetch until one request can cover all of them.
                    _fetchSoon.Set(0);
                }
            },
            fault =>
            {
                AssignedPartition[] left = [.. unknown.Values.Where(LacksPosition)];
                if (fault is not null && !fault.Error.IsRetriable())
                {
                    Array.ForEach(left, assigned => Errors.Add(assigned, fault));
                    ThrowDueError();
                }
                else if (left.Length > 0)
                {
                    new LoopTimer(Loop, () => FindPositions([.. left.Select(assigned => assigned.At)])).Set(_core.Settings.RetryBackoffMs);
                }

                _fetcher.GoOn();
            });
    }

    private bool LacksPosition(AssignedPartition assigned) => assigned is { Run: null, IsLeaving: false } && IsAssigned(assigned);

    private Uuid FindTopicId(TopicPartition at) => _core.Metadata.View.Topics.GetValueOrDefault(at.Topic)?.Id ?? Uuid.Zero;

    private PartitionRun Begin(AssignedPartition assigned, long offset, int epoch, Uuid topicId, long committed = -1)
    {
        var before = assigned.Run;
        if (before is not null)
        {
            Parts.Drop(before);
        }

        var run = assigned.Begin(offset, epoch, topicId);
        run.HasInheritedRecords = before is { HasUncommittedRecords: true };
        Commits.Ledger.Begin(run, committed);
        return run;
    }

    /// <summary>Stops delivering after the current record.</summary>
    private void Hold(AssignedPartition assigned, RunState state)
    {
        if (assigned.Run is { } run)
        {
            run.State = state;
            if (Parts.Drop(run) is { } first)
            {
                (assigned.FetchOffset, assigned.FetchEpoch) = (first.Position, first.PositionEpoch);
            }
        }
    }

    private void Drop(TopicPartition at)
    {
        if (_assigned.Remove(at, out var assigned))
        {
            Commits.Ledger.End(at);
            if (assigned.Run is { } run)
            {
                run.IsUnassigned = true;
                Transactions.Add(run, Parts.InHand?.Run);
                Parts.Drop(run);
            }

            assigned.End();
        }
    }

    /// <summary>Completes the revocations whose partitions have no record in progress.</summary>
    private void DepartIfFree()
    {
        foreach (var departure in _departures.ToArray())
        {
            if (!departure.Partitions.Any(each => Parts.InHand?.Run.At == each.At || each.Run is { IsAtWork: true }))
            {
                Depart(departure);
            }
        }
    }

    /// <summary>Commits the processed records, notifies the rebalance listener and releases the partitions.</summary>
    private void Depart(Departure departure)
    {
        if (!_departures.Remove(departure))
        {
            return;
        }

        departure.Limit!.Cancel();
        Commits.CommitBeforeLeaving(FindRemaining(departure), Settings.CloseTimeoutMs / 2, () =>
        {
            var mine = FindRemaining(departure);
            foreach (var at in mine)
            {
                Drop(at);
            }

            if (mine.Length == 0 || Group is null)
            {
                departure.Released();
            }
            else
            {
                Tell(listener => listener.RevokedAsync(mine), departure.Released);
            }
        });
    }

    /// <summary>A partition may have been lost during its revocation, and even assigned again.</summary>
    private TopicPartition[] FindRemaining(Departure departure) => [.. departure.Partitions.Where(IsAssigned).Select(each => each.At)];

    private bool IsAssigned(AssignedPartition assigned) => ReferenceEquals(_assigned.GetValueOrDefault(assigned.At), assigned);

    private (long SilentMs, string WorksOn) LookAtReader() => (
        Parts.IsWaitedFor ? 0 : Environment.TickCount64 - Math.Max(Volatile.Read(ref AskedMs), Taker.WaitEndMs),
        Parts.InHand is { Run: var run } ? $"{run.At} at offset {run.DoneTo}: a record has been in progress" : "no record was requested");

    private void FailIfFinal(AssignedPartition assigned, CallFault fault)
    {
        if (!fault.Error.IsRetriable())
        {
            Fail(assigned, fault);
        }
    }

    private void Fail(AssignedPartition assigned, CallFault fault)
    {
        Errors.Add(assigned, fault);
        ThrowDueError();
    }

    private void FailOnce(CallFault fault)
    {
        Errors.Add(fault);
        ThrowDueError();
    }

    /// <summary>Ends a waiting read loop with the next error. An incomplete batch is delivered first.</summary>
    private void ThrowDueError()
    {
        if (Parts.IsWaitedFor && Errors.HasDue)
        {
            Parts.End(Taker.BatchWaitMs is null ? Errors.Take() : null);
        }
    }

    private AssignedPartition Find(TopicPartition at) => _assigned.GetValueOrDefault(at)
        ?? throw new InvalidOperationException($"{at} is not currently assigned to this consumer.");

    /// <summary>Calls the rebalance listener on the thread pool, where it may block, then continues on the loop.</summary>
    private void Tell(Func<IRebalanceListener, ValueTask> call, Action then)
    {
        if (_listener is null)
        {
            then();
            return;
        }

        Task.Run(async () =>
        {
            try
            {
                await call(_listener).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                _core.Settings.OnWarning($"the rebalance listener failed: {error}");
            }

            Loop.Post(new ActionTask(then));
        });
    }

    /// <summary>A revocation that is waiting for records in progress.</summary>
    private sealed class Departure(AssignedPartition[] partitions, Action released)
    {
        public AssignedPartition[] Partitions => partitions;

        public Action Released => released;

        public LoopTimer? Limit { get; set; }
    }
}
