using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Delivery;

namespace Barnabas.Cluster.Shares.Sessions;

/// <summary>
/// A ShareFetch or ShareAcknowledge request. It updates the session, applies the acknowledgements, acquires records or waits for them, and
/// responds when the acknowledgements are stored and the fetch has ended. Filled in on any thread, then owned by its shard's loop.
/// </summary>
public abstract class ShareCall(ShareShard shard, string groupId, string memberId, int epoch) : LoopTask
{
    /// <summary>The session epochs that open and close a session.</summary>
    public const int OpeningEpoch = 0,
        ClosingEpoch = -1;

    private readonly Dictionary<(Uuid TopicId, int Partition), ShareCallPart> _parts = [];
    private ShareSession? _session;
    private LoopTimer? _timeout;
    private FetchBudget _budget;
    private int _pendingSteps = 1;
    private bool _hasFetchError;

    public ShareShard Shard => shard;

    /// <summary>The limits of a ShareFetch; null for ShareAcknowledge. With a limit of no records, it only updates the session.</summary>
    public FetchBudget? Budget { get; init; }

    public int MaxWaitMs { get; init; }

    public int MinBytes { get; init; }

    /// <summary>The partitions that a ShareFetch adds to its session, and those that it removes.</summary>
    public (
        IReadOnlyList<(Uuid TopicId, int Partition)> Added,
        IReadOnlyList<(Uuid TopicId, int Partition)> Forgotten
    ) Changes { get; init; }

    /// <summary>The client, for a request that opens a session.</summary>
    public ClientIdentity Client { get; init; } = ClientIdentity.Broker;

    /// <summary>The place of a parked fetch among those of its group. Lower values are served first.</summary>
    internal long ArrivalOrder { get; private set; }

    /// <summary>The partitions of the response.</summary>
    protected IReadOnlyCollection<ShareCallPart> Parts => _parts.Values;

    /// <summary>The error of the whole request.</summary>
    protected ErrorCode Error { get; private set; }

    /// <summary>The group's lock duration in milliseconds.</summary>
    protected int LockDurationMs { get; private set; }

    /// <summary>Identifies the client's connection.</summary>
    protected abstract object Connection { get; }

    /// <summary>Whether the connection has closed, so that acquired records would reach no consumer.</summary>
    protected abstract bool IsCancelled { get; }

    /// <summary>Returns the part for a partition, and adds it to the response if necessary.</summary>
    public ShareCallPart GetPart(Uuid topicId, int partition) =>
        _parts.TryGetValue((topicId, partition), out var part)
            ? part
            : _parts[(topicId, partition)] = new ShareCallPart(this, topicId, partition);

    /// <inheritdoc/>
    public sealed override void Run()
    {
        Error = EnterSession();
        if (Error == ErrorCode.None)
        {
            Execute(_session!);
        }
        else if (Error == ErrorCode.ShareSessionLimitReached)
        {
            // Clients retry this error immediately, so the wait is what keeps them from spinning.
            _pendingSteps++;
            (_timeout = new LoopTimer(shard.Loop, StopWaiting)).Set(MaxWaitMs);
        }

        OnStepCompleted();
    }

    /// <summary>Ends the wait for records, if there is one, with the records that are available. Call on the shard.</summary>
    public void StopWaiting()
    {
        if (_session?.WaitingFetch == this)
        {
            _session.Group.Waiters.CollectChanges();
            TryAcquire(minBytes: 0);
            EndFetch();
        }
        else if (_session is null && _timeout is { } timeout)
        {
            timeout.Cancel();
            _timeout = null;
            OnStepCompleted();
        }
    }

    /// <summary>Called when a partition that the parked fetch waits for has records or has been closed.</summary>
    internal void Retry()
    {
        if (TryAcquire(MinBytes))
        {
            EndFetch();
        }
    }

    /// <summary>Ends the parked fetch with what it has.</summary>
    internal void EndFetch()
    {
        var session = _session!;
        session.WaitingFetch = null;
        _timeout!.Cancel();
        session.Group.Waiters.RemoveFetch();
        OnStepCompleted();
    }

    internal void OnStepCompleted()
    {
        if (--_pendingSteps == 0)
        {
            Respond();
        }
    }

    /// <summary>Returns whether the client may read a topic.</summary>
    protected abstract bool CanRead(string topic);

    /// <summary>Returns an object that identifies the client's permissions: <paramref name="previous"/> if they are the same.</summary>
    protected abstract object? IdentifyPermissions(object? previous);

    /// <summary>Sends the response, and takes over the slices of all acquisitions. Called once, on the shard.</summary>
    protected abstract void Respond();

    private ErrorCode EnterSession()
    {
        var session = shard.Find(groupId)?.FindSession(memberId);
        var error = epoch == OpeningEpoch ? AdmitOpening(session) : ValidateEpoch(session);
        if (error == ErrorCode.None)
        {
            _session = session ?? shard.GetOrAdd(groupId).AddSession(memberId);
            if (epoch == OpeningEpoch)
            {
                _session.Open(Connection, Client);
            }

            _session.AdvanceEpoch();
        }

        return error;
    }

    /// <summary>Validates a request that opens a session, and takes a slot if the session is new.</summary>
    private ErrorCode AdmitOpening(ShareSession? session)
    {
        if (Budget is null)
        {
            return ErrorCode.InvalidShareSessionEpoch;
        }

        if (_parts.Count > 0)
        {
            return ErrorCode.InvalidRequest;
        }

        return FitsBudget(session) && (session is not null || shard.Dependencies.SessionSlots.TryTake())
            ? ErrorCode.None
            : ErrorCode.ShareSessionLimitReached;
    }

    private bool FitsBudget(ShareSession? session)
    {
        if (Budget is null || epoch == ClosingEpoch || shard.Dependencies.SessionBudget is not { } memory)
        {
            return true;
        }

        var bytes = session?.MeasureMissing(Changes.Added) ?? ShareSession.Measure(groupId, memberId, Changes.Added.Count);
        return bytes == 0 || memory.Admit(bytes, isNew: session is null, session?.Client ?? Client, shard.Loop.NowUs);
    }

    private ErrorCode ValidateEpoch(ShareSession? session)
    {
        if (session is null)
        {
            return ErrorCode.ShareSessionNotFound;
        }

        return epoch != ClosingEpoch && epoch != session.Epoch ? ErrorCode.InvalidShareSessionEpoch
            : FitsBudget(session) ? ErrorCode.None
            : ErrorCode.ShareSessionLimitReached;
    }

    private void Execute(ShareSession session)
    {
        LockDurationMs = session.Group.Settings.RecordLockDurationMs;
        foreach (var part in _parts.Values)
        {
            Acknowledge(session, part);
        }

        if (epoch == ClosingEpoch)
        {
            session.Group.Close(session);
        }
        else if (Budget is { } budget)
        {
            session.WaitingFetch?.EndFetch();
            UpdateSession(session);
            session.Charge();
            session.SetPermissions(IdentifyPermissions(session.Permissions));
            session.Group.Waiters.CollectChanges();
            _budget = budget;
            if (budget.Records > 0 && !TryAcquire(MaxWaitMs > 0 ? MinBytes : 0, isFirstAttempt: true) && MaxWaitMs > 0)
            {
                Park(session);
            }
        }
    }

    private void Acknowledge(ShareSession session, ShareCallPart part)
    {
        var error = FindLeader(part.TopicId, part.Partition, out _);
        if (part.AcknowledgeError.Code != ErrorCode.None && error != ErrorCode.UnknownTopicId)
        {
            return;
        }

        if (error == ErrorCode.None && session.Group.FindPartition(part.TopicId, part.Partition) is { } partition)
        {
            _pendingSteps++;
            partition.Acknowledge(session, part);
        }
        else
        {
            part.AcknowledgeError = new ShareError(error == ErrorCode.None ? ErrorCode.UnknownTopicOrPartition : error);
        }
    }

    private void UpdateSession(ShareSession session)
    {
        foreach (var (topicId, partition) in Changes.Added)
        {
            session.Add(topicId, partition);
            if (epoch == OpeningEpoch)
            {
                GetPart(topicId, partition);
            }
        }

        foreach (var (topicId, partition) in epoch == OpeningEpoch ? [] : Changes.Forgotten)
        {
            session.Forget(topicId, partition);
        }
    }

    private ErrorCode FindLeader(Uuid topicId, int partition, out Replica? replica)
    {
        var topic = shard.Dependencies.Image().Topics.Find(topicId);
        replica = shard.Dependencies.Replicas.Find(topicId, partition);
        if (topic is null)
        {
            return ErrorCode.UnknownTopicId;
        }

        if (!CanRead(topic.Name))
        {
            return ErrorCode.TopicAuthorizationFailed;
        }

        if (topic.Find(partition) is null)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        return replica?.CheckLeader(-1) ?? ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>
    /// Acquires records if at least <paramref name="minBytes"/> are available. Returns whether there is something to report.
    /// </summary>
    private bool TryAcquire(int minBytes, bool isFirstAttempt = false)
    {
        var session = _session!;
        var availableBytes = 0L;
        for (var node = session.Active.First; node is not null; )
        {
            var entry = node.Value;
            node = node.Next;

            // A partition that becomes active during the wait was authorized by the same permissions.
            if (isFirstAttempt)
            {
                Resolve(session.Group, entry);
            }
            else if (entry.Share?.VerifyLeadership() == false)
            {
                Fail(entry, new ShareError(entry.Share.Failure!.Value.Code));
            }

            availableBytes += minBytes > 1 ? MeasureOrDeactivate(entry) : 0;
        }

        if (minBytes <= 1 || availableBytes >= minBytes)
        {
            AcquireInTurn(session);
        }

        return _budget.IsUsed || _hasFetchError;
    }

    private void AcquireInTurn(ShareSession session)
    {
        var node = session.Active.First;
        for (var remaining = session.Active.Count; remaining > 0 && _budget.Records > 0 && !IsCancelled; remaining--)
        {
            var entry = node!.Value;
            node = node.Next;
            var error = ErrorCode.None;
            if (entry.Share?.Acquire(session, ref _budget, out error) is { } acquisition)
            {
                var part = GetPart(entry.TopicId, entry.Partition);
                part.Acquisition = acquisition;
                part.Replica = entry.Share.Replica;

                // A busy partition moves to the end, so that it does not starve the others.
                entry.Deactivate();
                entry.Activate();
            }
            else if (error != ErrorCode.None)
            {
                Fail(entry, new ShareError(error));
            }
            else
            {
                MeasureOrDeactivate(entry);
            }
        }
    }

    /// <summary>Returns the available bytes of a partition, which becomes idle if it has neither records nor an error.</summary>
    private static long MeasureOrDeactivate(SessionPartition entry)
    {
        var bytes = entry.Share?.GetAvailableBytes() ?? 0;
        if (bytes == 0 && entry.Share is { Failure: null })
        {
            entry.Deactivate();
        }

        return bytes;
    }

    private void Resolve(LocalShareGroup group, SessionPartition entry)
    {
        var error = FindLeader(entry.TopicId, entry.Partition, out var replica);
        var partition = entry.Share?.VerifyLeadership() == true ? entry.Share : group.FindPartition(entry.TopicId, entry.Partition);
        entry.Attach(error == ErrorCode.None ? partition ?? group.AddPartition(replica!) : null);
        if (error != ErrorCode.None)
        {
            Fail(entry, new ShareError(error));
        }
        else if (!entry.Share!.VerifyLeadership())
        {
            // The leader has changed since the first check, possibly before the partition was watched.
            Fail(entry, new ShareError(entry.Share.Failure!.Value.Code));
        }
    }

    private void Fail(SessionPartition entry, ShareError error)
    {
        GetPart(entry.TopicId, entry.Partition).FetchError = error;
        _hasFetchError = true;
    }

    private void Park(ShareSession session)
    {
        _pendingSteps++;
        session.WaitingFetch = this;
        (_timeout = new LoopTimer(shard.Loop, StopWaiting)).Set(MaxWaitMs);
        ArrivalOrder = session.Group.Waiters.AddFetch();

        // Changes that were reported before the group waited have caused no wake-up.
        session.Group.Waiters.CollectChanges();
        Retry();
    }
}
