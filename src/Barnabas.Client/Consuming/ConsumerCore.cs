using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// A consumer without its types: which partitions it has, from where on, and who reads them. Owned by the client's loop; what is public is for
/// that loop too, unless it says otherwise.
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
    private int _isRead;
    private (FetchedPart Part, long ReadTo, int ReadEpoch)? _last;
    private Exception? _failure;
    private bool _isClosed;

    /// <summary>A consumer that reads nothing yet.</summary>
    public ConsumerCore(ClientCore core, ConsumerSettings settings, IRebalanceListener? listener)
    {
        (_core, Settings, _listener) = (core, settings, listener);
        _fetcher = new Fetcher(core, settings, _assigned, this);
        Parts = new PartQueue(_fetcher);
        Commits = new Commits(core, settings, () => Group?.Member);
        _positions = new PositionFinder(core, settings, Commits);
        _cursor = new RecordCursor(settings);
        Taker = new PartTaker(Serve);
        core.Metadata.Changed = () =>
        {
            _positions.Look(core.Metadata.View);
            Group?.TopicsChanged();
            _fetcher.GoOn();
        };
    }

    /// <summary>Any thread.</summary>
    public ConsumerSettings Settings { get; }

    /// <summary>Any thread.</summary>
    public string ClientId => _core.Settings.ClientId;

    /// <summary>Any thread.</summary>
    public Loop Loop => _core.Loop;

    /// <summary>Tells the operator.</summary>
    public Action<string> Notice => _core.Settings.Notice;

    /// <inheritdoc cref="ClientCore.CallAsync"/>
    public Task<T> CallAsync<T>(Func<T> call) => _core.CallAsync(call);

    /// <summary>The one that reads uses it.</summary>
    public PartTaker Taker { get; }

    public PartQueue Parts { get; }

    public Commits Commits { get; }

    /// <summary>Null for a consumer that was told its partitions.</summary>
    public GroupSeat? Group { get; private set; }

    public IReadOnlyDictionary<TopicPartition, AssignedPartition> Assigned => _assigned;

    /// <summary>Bytes that are fetched ahead.</summary>
    public long BufferedBytes => _fetcher.BufferedBytes;

    /// <summary>When the reader last asked for a record, by <see cref="Environment.TickCount64"/>. Written by the reader.</summary>
    public long AskedMs;

    /// <summary>The place of the one that reads. Any thread; refused while another one has it.</summary>
    public RecordCursor BeginReading() => Interlocked.Exchange(ref _isRead, 1) == 0
        ? _cursor
        : throw new InvalidOperationException("Another loop reads this consumer's records: end it first, or use a consumer for each.");

    /// <summary>The place is free again. By the one that had it.</summary>
    public void EndReading() => Volatile.Write(ref _isRead, 0);

    /// <summary>The record in hand is done, though no further one is asked for. By the one that reads, or has ended to read.</summary>
    public void FinishRecord()
    {
        if (Volatile.Read(ref _isRead) == 1)
        {
            _cursor.Done();
        }
        else
        {
            Loop.PostOrRun(new ActionTask(FinishLast));
        }
    }

    /// <summary>Somebody has ended his work on a record of a partition that is to go. Any thread.</summary>
    public void EndedWork() => Loop.Post(new ActionTask(DepartIfFree));

    /// <summary>Reads a run again from the first record that is not done.</summary>
    public void Rewind(PartitionRun run)
    {
        if (_assigned.TryGetValue(run.At, out var assigned) && ReferenceEquals(assigned.Run, run) && !assigned.IsLeaving)
        {
            Begin(assigned, run.DoneTo, run.DoneEpoch, -1);
            _fetcher.GoOn();
        }
    }

    /// <summary>Reads as a member of the group, from the first question for records on.</summary>
    public void Subscribe(string[] topics, string? pattern)
    {
        Group ??= new GroupSeat(
            _core, Settings, this, LookAtReader,
            then => Commits.CommitBeforeLeaving([.. _assigned.Keys], Settings.CloseTimeoutMs, then));
        Group.Subscribe(topics, pattern);
        foreach (var topic in topics)
        {
            _core.Metadata.Use(topic);
        }

        if (Parts.IsWaitedFor)
        {
            Group.Enter();
        }
    }

    /// <summary>Reads these partitions and no others, without a group's say.</summary>
    public void AssignByHand(IReadOnlyCollection<TopicPartition> partitions)
    {
        Lose([.. _assigned.Keys.Except(partitions)]);
        Assign([.. partitions.Except(_assigned.Keys)]);
    }

    public void Seek(TopicPartition at, long offset)
    {
        Begin(Find(at), offset, -1, -1);
        _fetcher.GoOn();
    }

    /// <summary>The record in hand gets to its end, and no further one comes. Fetched records are dropped: a paused partition holds no memory.</summary>
    public void Pause(TopicPartition at)
    {
        var assigned = Find(at);
        assigned.IsPaused = true;
        Hold(assigned, RunState.Held);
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
    }

    /// <summary>Lets go of everything, within the limit, and leaves the group.</summary>
    public void Close(Action closed)
    {
        _isClosed = true;
        Parts.End(null);
        Revoke([.. _assigned.Keys], () =>
        {
            _fetcher.Close();
            Commits.Close();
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
        foreach (var at in partitions)
        {
            if (_assigned.TryGetValue(at, out var assigned))
            {
                assigned.IsLeaving = true;
                Hold(assigned, RunState.Leaving);
            }
        }

        // A reader that is in the middle of a record gets the time to end it.
        var departure = new Departure(partitions, released);
        departure.Limit = new LoopTimer(Loop, () => Depart(departure));
        departure.Limit.Set(_isClosed ? Settings.CloseTimeoutMs / 2 : (Settings.Member?.RebalanceTimeoutMs ?? 0) / 2);
        _departures.Add(departure);
        DepartIfFree();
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

    public void Fail(CallFault fault) => Fail(new BarnabasException(fault));

    void IFetchTarget.Take(FetchedPart part) => Parts.Add(part);

    void IFetchTarget.Missed(AssignedPartition assigned, long cutAt)
    {
        // What was fetched before is read first.
        var run = assigned.Run!;
        if (Parts.Has(run))
        {
            assigned.RestsUntilUs = Loop.DueIn(_core.Settings.RetryBackoffMs);
            return;
        }

        assigned.RestsUntilUs = long.MaxValue;
        _positions.FindAgain(assigned.At, assigned.FetchOffset, cutAt, (position, fault) =>
        {
            if (!ReferenceEquals(assigned.Run, run))
            {
                return;
            }

            if (fault is null)
            {
                Begin(assigned, position.Offset, position.LeaderEpoch, -1);
            }
            else if (fault.Error.IsRetriable())
            {
                assigned.RestsUntilUs = Loop.DueIn(_core.Settings.RetryBackoffMs);
            }
            else
            {
                Fail(fault);
            }

            _fetcher.GoOn();
        });
    }

    void IFetchTarget.Failed(AssignedPartition assigned, ErrorCode error) =>
        Fail(new CallFault(error, $"Fetch of {assigned.At} at offset {assigned.FetchOffset}: {error.ProtocolName()}"));

    /// <summary>The reader has come back for more.</summary>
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

        DepartIfFree();
        if (taker.IsLast || _isClosed)
        {
            taker.Answer(null);
            return;
        }

        if (taker.Cancel.IsCancellationRequested)
        {
            taker.Fail(new OperationCanceledException(taker.Cancel));
            return;
        }

        if (_failure is { } failure)
        {
            taker.Fail(failure);
            return;
        }

        Group?.Enter();
        Commits.Begin();
        Parts.Ask(taker);
        _fetcher.GoOn();
    }

    /// <summary>A loop has ended with a record that was not done, and now it is.</summary>
    private void FinishLast()
    {
        if (_last is not var (part, readTo, epoch) || part.Run.IsVoid || readTo <= part.Position)
        {
            return;
        }

        var assigned = _assigned[part.Run.At];
        if (assigned.FetchOffset == part.Position)
        {
            (assigned.FetchOffset, assigned.FetchEpoch) = (readTo, epoch); // paused: the part is not kept
        }

        (part.Position, part.PositionEpoch) = (readTo, epoch);
        part.Run.Done(readTo, epoch);
    }

    private void FindPositions(IReadOnlyCollection<TopicPartition> partitions)
    {
        // A seek of the listener's counts.
        AssignedPartition[] unknown = [.. partitions.Select(at => _assigned.GetValueOrDefault(at)).OfType<AssignedPartition>()
            .Where(assigned => assigned.Run is null && !assigned.IsLeaving)];
        _positions.Find([.. unknown.Select(assigned => assigned.At)], (found, fault) =>
        {
            foreach (var assigned in unknown)
            {
                if (found.TryGetValue(assigned.At, out var position) && assigned.Run is null
                    && _assigned.TryGetValue(assigned.At, out var current) && ReferenceEquals(current, assigned))
                {
                    Begin(assigned, position.Offset, position.LeaderEpoch, position.IsCommitted ? position.Offset : -1);
                }
            }

            if (fault is { Error: var error } && error.IsRetriable())
            {
                new LoopTimer(Loop, () => FindPositions([.. unknown.Select(assigned => assigned.At)])).Set(_core.Settings.RetryBackoffMs);
            }
            else if (fault is not null)
            {
                Fail(fault);
            }

            _fetcher.GoOn();
        });
    }

    private void Begin(AssignedPartition assigned, long offset, int epoch, long committed)
    {
        if (assigned.Run is { } before)
        {
            Parts.Drop(before);
        }

        Commits.Ledger.Begin(assigned.Begin(offset, epoch), committed);
    }

    /// <summary>Stops reading behind the record in hand.</summary>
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
                assigned.End();
                Parts.Drop(run);
            }
        }
    }

    /// <summary>Lets go of what nobody works on any more.</summary>
    private void DepartIfFree()
    {
        foreach (var departure in _departures.ToArray())
        {
            if (!departure.Partitions.Any(at => Parts.InHand?.Run.At == at || _assigned.GetValueOrDefault(at)?.Run is { IsAtWork: true }))
            {
                Depart(departure);
            }
        }
    }

    /// <summary>What is done of the partitions is committed, the user hears of it, and others may have them.</summary>
    private void Depart(Departure departure)
    {
        if (!_departures.Remove(departure))
        {
            return;
        }

        departure.Limit!.Cancel();
        Commits.CommitBeforeLeaving(departure.Partitions, Settings.CloseTimeoutMs / 2, () =>
        {
            TopicPartition[] mine = [.. departure.Partitions.Where(_assigned.ContainsKey)];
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

    private (long SilentMs, string WorksOn) LookAtReader() => (
        Parts.IsWaitedFor ? 0 : Environment.TickCount64 - Volatile.Read(ref AskedMs),
        Parts.InHand is { Run: var run } ? $"{run.At} at offset {run.DoneTo}: a record is worked on" : "no record was asked for");

    private void Fail(Exception failure)
    {
        _failure ??= failure;
        Parts.End(_failure);
    }

    private AssignedPartition Find(TopicPartition at) => _assigned.GetValueOrDefault(at)
        ?? throw new InvalidOperationException($"{at} is not assigned to this consumer now.");

    /// <summary>Calls the user's code where it may block, and goes on behind it.</summary>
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
                _core.Settings.Notice($"the rebalance listener failed: {error}");
            }

            Loop.Post(new ActionTask(then));
        });
    }

    /// <summary>Partitions that are let go, while the reader may have a record of one in hand.</summary>
    private sealed class Departure(IReadOnlyCollection<TopicPartition> partitions, Action released)
    {
        public IReadOnlyCollection<TopicPartition> Partitions => partitions;

        public Action Released => released;

        public LoopTimer? Limit { get; set; }
    }
}
