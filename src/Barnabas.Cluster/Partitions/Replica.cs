using System.Diagnostics.CodeAnalysis;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Replication;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Log;
using Barnabas.Log.Flushing;
using Barnabas.Log.Producers;
using Barnabas.Log.Retention;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// This node's replica of one partition. Other code must not assume that the high watermark equals the log end offset, even with a single
/// replica. Owned by its shard's loop; any thread may read <see cref="View"/> and <see cref="State"/>.
/// </summary>
public sealed class Replica
{
    /// <summary>The number of steps of <see cref="Prefetch"/>.</summary>
    internal const int PrefetchSteps = 6;

    // The ranges to prefetch: a replica's references, which precede its other fields; the replica with the objects that its constructor
    // creates; and its state.
    private const int ReferenceBytes = 128;
    private const int BytesWithParts = 832;
    private const int StateBytes = 64;

    private const string DiskIsFull = "Free disk space is below the reserve (barnabas.disk.reserve.bytes); try again later.";

    private readonly ParkedAppends _parked = new();
    private readonly ParkedDeletions _deletions;
    private readonly PartitionLog _log;
    private readonly LeaderState _leader;
    private readonly int _nodeId;
    private ReplicaState _state;
    private ReplicaFailure? _failure;
    private ReplicaSwitch? _switch;
    private LogView _publishedView;
    private long _highWatermark;
    private long _writtenEnd;
    private int _changePeriod;
    private bool _touched;
    private bool _hasEnded;
    private bool _awaitsDrain;
    private volatile int _suspensions;
    private volatile RepairOutlook _repairOutlook;
    private (long End, Action Notify)? _pendingHandOver;

    /// <summary>
    /// Takes ownership of an open, recovered log, starting from its checkpointed high watermark. Runs before the replica is visible to
    /// other threads. A move passes the suspended replica that this one replaces.
    /// </summary>
    internal Replica(
        PartitionShard shard,
        Uuid topicId,
        PartitionLog log,
        long highWatermark,
        int nodeId,
        ReplicaState state,
        Replica? replaced = null
    )
    {
        Shard = shard;
        TopicId = topicId;
        Followers = new FollowerProgress(this);
        Following = new FollowerAppender(this);

        // The checkpoint in the destination of a move may lack the log start offset.
        Flushes = new ReplicaFlushes(this, openedLogStart: replaced is null ? log.View.LogStartOffset : 0);
        Syncs = new ReplicaSyncs(this);
        _deletions = new ParkedDeletions(this);
        _leader = replaced?._leader ?? new LeaderState();
        _log = log;
        _nodeId = nodeId;
        _state = state;
        _log.Config = state.Config;
        _highWatermark = highWatermark;
        var beginsTerm = Open();
        if (replaced is not null && state.IsLeader && !beginsTerm && log.LogEndOffset >= replaced._writtenEnd)
        {
            HasInheritedAppends = true;
            _parked.Inherit(replaced._parked, replaced.Shard.Loop, replaced._writtenEnd);
        }
    }

    /// <summary>The shard that owns this replica.</summary>
    public PartitionShard Shard { get; }

    public TopicPartition Partition => _log.Partition;

    public Uuid TopicId { get; }

    /// <summary>The published view of the log. Thread-safe.</summary>
    public LogView View => _log.View;

    /// <summary>The partition's state in the metadata. Thread-safe.</summary>
    public ReplicaState State => Volatile.Read(ref _state);

    /// <summary>Whether this replica is in the ISR of <see cref="State"/>. Any thread may read it.</summary>
    internal bool IsInIsr => State.Isr.AsSpan().Contains(_nodeId);

    /// <summary>The latest term of leadership. While the replica is online, any thread may read it after <see cref="State"/>.</summary>
    public LeaderTerm Term => _leader.Term;

    /// <summary>Whether this leader serves nothing yet, because an extension is restoring its log. Thread-safe.</summary>
    public bool IsRecovering => State.IsLeader && _leader.IsRecovering;

    /// <summary>Whether the log is known to be the one that this replica has last used. Thread-safe.</summary>
    public bool HasKeptFiles => _log.Origin == LogOrigin.Kept;

    /// <summary>Whether the log has <see cref="PartitionLog.Missing"/> records. Thread-safe.</summary>
    public bool IsIncomplete => _log.Missing is not null;

    /// <summary>Whether the log has a <see cref="PartitionLog.HoleOffset"/>. Thread-safe.</summary>
    public bool HasHole => _log.HoleOffset >= 0;

    /// <summary>Whether this follower appends nothing, because its directory is demoted and the ISR can spare it. Thread-safe.</summary>
    public bool IsSidelined =>
        Shard.Health.Demotion.Affects(Partition.Topic)
        && State is var state
        && state.Isr.Length >= state.SafeIsrSize
        && Array.IndexOf(state.Isr, _nodeId) < 0;

    /// <summary>The reason that the replica is offline, or null. Thread-safe.</summary>
    public ReplicaFailure? Failure => Volatile.Read(ref _failure);

    /// <summary>Whether the replica is offline for good, as opposed to online or suspended. Thread-safe.</summary>
    public bool HasEnded => Volatile.Read(ref _hasEnded);

    /// <summary>How often the replica has been suspended, for a reader that could miss a short suspension. Thread-safe.</summary>
    public int Suspensions => _suspensions;

    /// <summary>The latest switch of a move, or null. It is set before <see cref="Failure"/>. Thread-safe.</summary>
    public ReplicaSwitch? Switch => Volatile.Read(ref _switch);

    /// <summary>Whether this replica completes the parked appends of the one that it has replaced.</summary>
    internal bool HasInheritedAppends { get; }

    /// <summary>Whether a change to the log was interrupted, so that it cannot be closed. Read it after <see cref="Fail"/>.</summary>
    public bool NeedsRecovery => _log.IsFailed;

    /// <summary>The log. Use it only on the shard, or to create immutable inputs for background jobs.</summary>
    internal PartitionLog Log => _log;

    /// <summary>What outlasts a move. Use only on the shard, and change it only while the replica is online.</summary>
    internal LeaderState Leader => _leader;

    /// <summary>The prospects of the log, if it is damaged. Thread-safe.</summary>
    internal RepairOutlook RepairOutlook
    {
        get => _repairOutlook;
        set => _repairOutlook = value;
    }

    /// <summary>The parked fetches that have no session.</summary>
    internal FetchWaiters Waiters { get; } = new();

    /// <summary>The sessions that await this replica's next change.</summary>
    internal ArmedWatches Watches { get; } = new();

    /// <summary>The followers' progress, while this node leads. Use only on the shard.</summary>
    internal FollowerProgress Followers { get; }

    /// <summary>Applies the leader's fetch responses, while this node follows. Use only on the shard.</summary>
    internal FollowerAppender Following { get; }

    /// <summary>Schedules flushes and tracks jobs that use the log's files. Use only on the shard.</summary>
    internal ReplicaFlushes Flushes { get; }

    /// <summary>Decides which records are stored. Use only on the shard.</summary>
    internal ReplicaSyncs Syncs { get; }

    /// <summary>What features have attached to this replica. Any thread may look an extension up.</summary>
    public ReplicaExtensions Extensions { get; private set; } = ReplicaExtensions.None;

    /// <summary>Whether every ISR member is known to have exactly this leader's log. Use only on the shard.</summary>
    internal bool IsReplicated =>
        _highWatermark == _log.LogEndOffset && Followers.GetCommittedEnd(_nodeId, _highWatermark, _state.Isr) == _highWatermark;

    /// <summary>Whether the shard will call <see cref="EndTurn"/> in its current turn. Use only on the shard.</summary>
    internal bool IsInTurn { get; set; }

    /// <summary>Whether acks=1 must wait for a flush or for the followers. Use only on the shard.</summary>
    internal bool DelaysAcks => _leader.IsHandingOver || _state.Config.MaxUnflushedRecords != long.MaxValue;

    // The offset below which acks=1 appends may be acknowledged. During a handover, the high watermark alone is not enough, because it does
    // not advance while the ISR is smaller than min.insync.replicas.
    private long AckedEnd =>
        _leader.IsHandingOver
            ? Math.Max(_highWatermark, Followers.GetCommittedEnd(_nodeId, Syncs.StoredEndOffset, _state.Isr))
            : Syncs.StoredEndOffset;

    /// <summary>
    /// Returns None if this replica is the leader; otherwise NotLeaderOrFollower, KafkaStorageError, FencedLeaderEpoch or
    /// UnknownLeaderEpoch. Thread-safe.
    /// </summary>
    /// <param name="leaderEpoch">The client's current leader epoch, or -1 to skip the epoch check.</param>
    public ErrorCode CheckLeader(int leaderEpoch)
    {
        var failure = Failure?.Error ?? (Shard.Health.Failure is null ? ErrorCode.None : ErrorCode.KafkaStorageError);
        if (failure != ErrorCode.None)
        {
            return failure;
        }

        var state = State;
        if (leaderEpoch >= 0 && leaderEpoch != state.LeaderEpoch)
        {
            return leaderEpoch < state.LeaderEpoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.UnknownLeaderEpoch;
        }

        return state.IsLeader && !_leader.IsRecovering ? ErrorCode.None : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>
    /// Applies a new partition state, and fails the parked requests if leadership has changed. If the state has an older partition epoch,
    /// only its configuration is applied.
    /// </summary>
    internal void UpdateState(ReplicaState state)
    {
        Shard.Loop.CheckOwned();
        var before = _state;
        if (state.PartitionEpoch < before.PartitionEpoch)
        {
            state = before with { Config = state.Config };
        }

        // The log of an offline replica belongs to the thread that rewinds, copies or closes it.
        var isOnline = _failure is null;
        if (isOnline && _leader.Apply(state, _log.LogEndOffset))
        {
            _leader.IsRecovering = Extensions.MustRecover(state);
        }

        Volatile.Write(ref _state, state);
        _log.Config = state.Config;
        if (isOnline)
        {
            ApplyStateToLog(startsEpoch: state.LeaderEpoch != before.LeaderEpoch);
        }

        if (state.LeaderEpoch != before.LeaderEpoch)
        {
            Followers.StartEpoch();
            Following.StartEpoch();
            if (!state.IsLeader || !before.IsLeader || state.LeaderEpoch != before.LeaderEpoch + 1)
            {
                // Another broker is the leader, or was the leader in an intervening epoch. An epoch bump that only removes a replica does
                // not affect parked appends.
                _parked.Fail(ErrorCode.NotLeaderOrFollower);
                _deletions.Fail(ErrorCode.NotLeaderOrFollower);
            }
        }

        // The replicas and the ISR decide who may fetch, and where a consumer is redirected.
        if (state.LeaderEpoch != before.LeaderEpoch || state.PartitionEpoch != before.PartitionEpoch)
        {
            WakeReaders();
        }

        Extensions = Extensions.WithConfigured(this);
        Extensions.OnStateChanged(state);
        Touch();
    }

    /// <summary>
    /// Starts the extensions, and schedules a flush of the sealed segments that a crash left above the recovery point, because they cannot
    /// be compacted until then. Call on the shard.
    /// </summary>
    internal void Begin()
    {
        Shard.Loop.CheckOwned();
        Extensions.OnStateChanged(_state);
        if (_highWatermark < _log.LogEndOffset || _log.HasFlushWork || HasInheritedAppends)
        {
            Touch();
        }
    }

    /// <summary>Lets a recovering leader serve requests. Call on the shard.</summary>
    internal void EndRecovery()
    {
        PublishStaged();
        if (_failure is null)
        {
            _leader.Term = new LeaderTerm(Term.FirstEpoch, _log.LogEndOffset);
            _leader.IsRecovering = false;
            Extensions.OnStateChanged(_state);
            WakeReaders();
        }
    }

    /// <summary>Attaches an extension that does not depend on the configuration, such as a coordinator. Call on the shard.</summary>
    public void Attach(ReplicaExtension extension)
    {
        Shard.Loop.CheckOwned();
        Extensions = Extensions.With(extension);
        extension.OnStateChanged(_state);
    }

    /// <summary>
    /// Starts loading what an append uses into the processor's cache. Each of the <see cref="PrefetchSteps"/> follows the references that
    /// the previous one has loaded. Steps 0 and 1 load what validation reads, and are thread-safe.
    /// </summary>
    public void Prefetch(int step)
    {
        switch (step)
        {
            case 0:
                CpuCache.Prefetch(this, ReferenceBytes);
                break;
            case 1:
                CpuCache.Prefetch(_state, StateBytes);
                CpuCache.Prefetch(_leader, StateBytes);
                CpuCache.Prefetch(_log, PartitionLog.PrefetchBytes);
                break;
            case 2:
                CpuCache.Prefetch(this, BytesWithParts);
                CpuCache.Prefetch(_state.Isr, 0);
                _log.Prefetch(0);
                break;
            default:
                _log.Prefetch(step - 2);
                break;
        }
    }

    /// <summary>Appends one batch, or stores the error in the part. The bytes are written at the end of the turn.</summary>
    internal void Append(PartitionAppend part)
    {
        Shard.Loop.CheckOwned();
        part.LeaderEpoch = _state.LeaderEpoch;
        if (!CanAppend(part) || !CanJoinTransaction(part) || !AdmitsProducer(part) || !Extensions.Admit(part))
        {
            return;
        }

        if (part.Condition is { } condition && (condition.LeaderEpoch != _state.LeaderEpoch || condition.BaseOffset != _log.LogEndOffset))
        {
            part.Reject(ErrorCode.OffsetOutOfRange);
            return;
        }

        if (part.NeedsFinalRejection && !_leader.FinalRejections.Admit(part, _log))
        {
            return;
        }

        var result = _log.AppendAsLeader(part.Batch, _state.LeaderEpoch, Shard.Loop.NowWallMs, part.Origin);
        part.SetResult(result);
        if (part.Error == ErrorCode.None)
        {
            Touch();
            _leader.OnAppended(part);
            Extensions.OnAppended(part, result);
        }
    }

    /// <summary>
    /// Parks the part if it must wait for the high watermark or for <see cref="DelaysAcks"/>. Returns whether it was parked.
    /// </summary>
    internal bool Park(PartitionAppend part)
    {
        Shard.Loop.CheckOwned();
        if (SurvivesFailure(part))
        {
            // The log belongs to the thread that rewinds it.
            return _parked.TryAdd(part, _state, _highWatermark);
        }

        // An append that completed before the failure still succeeds: the turn wrote it and then retired the replica.
        var doneEnd = part.Committed ? _highWatermark : AckedEnd;
        if (_failure is { } failure && part.LastOffset >= doneEnd)
        {
            part.Error = failure.Error;
            return false;
        }

        return _parked.TryAdd(part, _state, doneEnd);
    }

    /// <summary>Returns whether the replica is suspended and has written the part's batch, which can still be acknowledged.</summary>
    internal bool SurvivesFailure(PartitionAppend part) =>
        _failure is not null && !_hasEnded && part.LastOffset >= 0 && part.LastOffset < _writtenEnd;

    /// <summary>Cancels a wait. Returns false if the part has already completed.</summary>
    internal bool Unpark(PartitionAppend part) => _parked.Remove(part);

    /// <summary>
    /// Advances the log start offset to <paramref name="offset"/>, or to the high watermark if it is -1, and publishes the new view. Call
    /// on the shard. Besides the errors of <see cref="CheckLeader"/>, returns NOT_LEADER_OR_FOLLOWER if a new leader's high watermark may
    /// be too low, POLICY_VIOLATION if an extension forbids it or the cleanup policy lacks delete, OFFSET_OUT_OF_RANGE, or
    /// KAFKA_STORAGE_ERROR.
    /// </summary>
    public (ErrorCode Error, long LowWatermark) DeleteRecords(long offset)
    {
        Shard.Loop.CheckOwned();
        PublishStaged();
        var error = CheckLeader(-1);
        if (error == ErrorCode.None && (!_state.Config.Cleanup.HasFlag(CleanupPolicy.Delete) || Extensions.ForbidsDeletion))
        {
            error = ErrorCode.PolicyViolation;
        }
        else if (error == ErrorCode.None && (offset == -1 || offset > _highWatermark) && !View.HasHighWatermarkInEpoch(_state.LeaderEpoch))
        {
            // This leader's high watermark may still be below the committed offset. Clients retry on this error. A lower offset must not
            // wait, because the followers may be unable to pass a corrupt batch until it is deleted.
            error = ErrorCode.NotLeaderOrFollower;
        }

        var target = offset == -1 ? _highWatermark : offset;
        if (error == ErrorCode.None && (target < 0 || target > _highWatermark))
        {
            error = ErrorCode.OffsetOutOfRange;
        }

        if (error == ErrorCode.None && target > _log.View.LogStartOffset)
        {
            error = _log.AdvanceLogStart(target);
            Touch();
        }

        return (error, error == ErrorCode.None ? _log.View.LogStartOffset : -1);
    }

    /// <summary>
    /// Like <see cref="DeleteRecords(long)"/>, but also waits for the live followers to advance, or returns RequestTimedOut. Call on the
    /// shard.
    /// </summary>
    /// <param name="offset">The new log start offset.</param>
    /// <param name="getLiveFollowers">Returns the other live brokers that have a replica.</param>
    /// <param name="timeoutMs">The maximum wait for the followers.</param>
    /// <param name="respond">Receives the result and the low watermark, in this turn or a later turn.</param>
    public void DeleteRecords(long offset, Func<IEnumerable<int>> getLiveFollowers, int timeoutMs, Action<ErrorCode, long> respond)
    {
        var (error, start) = DeleteRecords(offset);
        if (error != ErrorCode.None)
        {
            respond(error, start);
            return;
        }

        // An earlier deletion may have left its log start offset unstored.
        Touch();
        _deletions.Add(new ParkedDeletion(offset == -1 ? _highWatermark : offset, getLiveFollowers, respond), timeoutMs);
    }

    /// <summary>Returns the ISR change to propose, or null if none is needed or this node does not lead. Call on the shard.</summary>
    /// <param name="silentFollowers">The brokers that have stopped fetching, and leave the ISR early if it can spare them.</param>
    public IsrProposal? ProposeIsr(int[]? silentFollowers = null)
    {
        Shard.Loop.CheckOwned();
        if (IsRecovering || _failure is not null)
        {
            return null;
        }

        // Every proposal also reports the end of a recovery, which the next leader would otherwise repeat.
        var hasRecovered = _state is { IsUncleanlyElected: true, IsLeader: true, Isr: [_] } && Extensions.MustRecover(_state);
        return Followers.Propose(_nodeId, silentFollowers)
            ?? (hasRecovered ? new(_state.LeaderEpoch, _state.PartitionEpoch, [(_nodeId, -1)]) : null);
    }

    /// <summary>Called on the shard when the controller has rejected the proposed ISR. An offline leader proposes it again later.</summary>
    public void EndProposal()
    {
        Shard.Loop.CheckOwned();
        if (_failure is null)
        {
            _leader.Joining = [];
            Touch();
        }
    }

    /// <inheritdoc cref="MissingRecords.AcceptIfShared"/>
    internal void AcceptSharedGap(int[] followerIds, Action onConflict) =>
        TryRun(() => MissingRecords.AcceptIfShared(this, followerIds, onConflict));

    /// <summary>Prepares for shutdown: acks=1 now waits for the ISR, from which the next leader is elected. Call on the shard.</summary>
    /// <param name="replicated">Runs when the ISR has all acknowledged records, or this replica has failed or lost leadership.</param>
    public void HandOver(Action replicated)
    {
        Shard.Loop.CheckOwned();
        _leader.BeginHandOver();
        if (_failure is not null)
        {
            replicated();
            return;
        }

        _pendingHandOver = (_log.LogEndOffset, replicated);
        Touch();
    }

    /// <summary>Returns the log's producer state. Call on the shard.</summary>
    public IReadOnlyList<ProducerDescription> DescribeProducers()
    {
        Shard.Loop.CheckOwned();
        return _log.DescribeProducers();
    }

    /// <summary>
    /// Reports the failed reads of slices that are sent later. It is a cached delegate, which each truncation replaces. Thread-safe.
    /// </summary>
    public Action<IOException> OnReadFailed { get; private set; }

    /// <summary>
    /// Reports a failed read. An I/O error of the operating system takes the directory offline. Anything else is counted and logged, and
    /// the replica stays online. Thread-safe.
    /// </summary>
    /// <param name="error">The exception.</param>
    /// <param name="view">
    /// The view that was read, if the reader retries. The error is ignored if that view is outdated, because a truncation shortens the file
    /// under its readers.
    /// </param>
    /// <param name="offset">The offset that was read, near which the log is then checked, or -1 to check all of it.</param>
    public void ReadFailed(Exception error, LogView? view = null, long offset = -1) =>
        Shard.Loop.Post(
            new ActionTask(() =>
            {
                if (error is ResourceExhaustedException exhaustion)
                {
                    Shard.Health.OnResourceExhausted(exhaustion);
                }
                else if (_failure is null && (view is null || View.ContainsAllSegments(view.Value)))
                {
                    Shard.OnReadFailure(this, error);
                    if (error is CorruptLogException or MalformedException or FileNotFoundException)
                    {
                        Suspect(offset);
                    }
                }
            })
        );

    /// <summary>Has the log checked near an offset at which a reader has found invalid bytes, or entirely for -1. Thread-safe.</summary>
    public void Suspect(long offset) => Shard.Health.Suspected?.Invoke(this, offset);

    /// <summary>
    /// Runs an action that uses the log, and returns false if it throws. The replica is then offline. Call on the shard.
    /// </summary>
    public bool TryRun(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            Shard.OnWriteFailure(this, e);
            return false;
        }
    }

    /// <summary>
    /// Ends a turn that touched this replica: writes, advances the high watermark, publishes, wakes fetches, and acknowledges.
    /// </summary>
    internal void EndTurn()
    {
        Shard.Loop.CheckOwned();
        _touched = false;
        if (_failure is not null)
        {
            return;
        }

        var before = _publishedView;
        try
        {
            Shard.Write(this);
            _writtenEnd = _log.LogEndOffset;
            Syncs.Publish();
            _log.ApplyProducerReset(Shard.Loop.NowWallMs);
            var highWatermark = NextHighWatermark();
            Check.That(highWatermark >= _highWatermark || !_state.IsLeader);
            _highWatermark = highWatermark;
            _publishedView = _log.Publish(highWatermark, Math.Max(Following.LogStartOffset, Extensions.GetStartOffset(highWatermark)));
        }
        catch (IOException e)
        {
            Shard.OnWriteFailure(this, e);
            return;
        }

        // A fetch that follows an acknowledgement must find the partition among the changes of its session.
        var view = _publishedView;
        NotifyReaders(before, view);
        if (view.HighWatermark != before.HighWatermark)
        {
            _parked.Commit(_highWatermark);
            Extensions.OnHighWatermarkAdvanced();
        }

        _parked.Complete(_highWatermark, AckedEnd, _state.HasMinIsr);
        CompleteHandOverIfReplicated();
        _deletions.CompleteReady();
        Flushes.FlushIfNeeded();
        Syncs.EndTurn();
    }

    /// <summary>Completes a flush, which advances the recovery point.</summary>
    internal void OnFlushed(FlushJob job)
    {
        Shard.Loop.CheckOwned();
        Flushes.OnFlushEnded();
        if (_failure is null)
        {
            _log.CompleteFlush(job);
            Touch();
        }
    }

    /// <summary>Removes old segments from the log. The caller deletes their files.</summary>
    internal DeleteJob? Delete(RetentionPlan plan)
    {
        Shard.Loop.CheckOwned();
        PublishStaged();
        if (_failure is not null)
        {
            return null;
        }

        try
        {
            return Flushes.OnDeleteStarted(_log.Delete(plan, Shard.Loop.NowWallMs));
        }
        catch (IOException e)
        {
            Shard.OnWriteFailure(this, e);
            return null;
        }
        finally
        {
            Touch();
        }
    }

    /// <summary>
    /// Expires idle producer state. <paramref name="nowMs"/> is wall-clock time from an <c>AgeClock</c>, which guards against clock jumps.
    /// </summary>
    internal void ExpireProducers(long nowMs)
    {
        Shard.Loop.CheckOwned();
        if (_failure is null)
        {
            _log.ExpireProducers(nowMs);
        }
    }

    /// <summary>
    /// Closes the logs of replicas cleanly, with <see cref="PartitionLog.CloseAll"/>. Blocks; call on a background thread after
    /// <see cref="Fail"/>.
    /// </summary>
    public static void CloseLogs(IReadOnlyList<Replica> replicas, bool omitsSmallIndexes = false)
    {
        Check.That(replicas.All(replica => replica._failure is not null));
        PartitionLog.CloseAll([.. replicas.Select(replica => replica._log)], omitsSmallIndexes);
    }

    /// <summary>
    /// Releases the log's files without flushing, for a failed directory. Has the same preconditions as <see cref="CloseLogs"/>.
    /// </summary>
    public void AbandonLog()
    {
        Check.That(_failure is not null);
        _log.Abandon();
    }

    /// <summary>Makes Produce requests wait, because a move is about to suspend this replica. Call on the shard.</summary>
    internal ReplicaSwitch BeginSwitch()
    {
        var begun = new ReplicaSwitch(Shard.Loop);
        Volatile.Write(ref _switch, begun);
        return begun;
    }

    /// <summary>
    /// Takes the replica offline, and leaves its log to the caller until <see cref="Resume"/>. Written appends stay parked, and all other
    /// requests fail. Returns false if the replica is already offline. Call on the shard.
    /// </summary>
    internal bool TrySuspend(ReplicaFailure reason)
    {
        Shard.Loop.CheckOwned();
        if (_failure is not null)
        {
            return false;
        }

        Volatile.Write(ref _failure, reason);
        _suspensions++;
        Shard.FailAppends(this, reason.Error);
        StopServing(reason.Error);
        return true;
    }

    /// <summary>Like <see cref="TrySuspend"/>, but first writes and parks the appends of this turn.</summary>
    internal bool TrySuspendAfterTurn(ReplicaFailure reason)
    {
        Shard.EndTurn();
        PublishStaged();
        return TrySuspend(reason);
    }

    /// <summary>Brings a suspended replica back online, unless it has ended meanwhile. Call on the shard.</summary>
    internal void Resume()
    {
        Shard.Loop.CheckOwned();
        Check.That(_failure is not null);
        if (_hasEnded)
        {
            return;
        }

        if (_log.HasFailedPermanently)
        {
            Fail(_failure with { Error = ErrorCode.KafkaStorageError });
            Shard.Health.ReplicaFailed?.Invoke(this);
            return;
        }

        // The failure is cleared last, because other threads must not see a leader that has yet to begin its term.
        try
        {
            Followers.ResetLags();
            Following.StartEpoch();
            Open();
        }
        finally
        {
            Volatile.Write(ref _failure, null);
        }

        Extensions.OnStateChanged(_state);
        WakeReaders();
        Touch();
    }

    /// <summary>Takes the replica offline for good, also if it is suspended, and fails the waiting requests. Call on the shard.</summary>
    /// <param name="failure">The reason.</param>
    /// <param name="successor">The replica that a move has put in its place, or null. It may complete the parked appends.</param>
    public void Fail(ReplicaFailure failure, Replica? successor = null)
    {
        Shard.Loop.CheckOwned();
        if (_hasEnded)
        {
            return;
        }

        Volatile.Write(ref _failure, failure);
        Volatile.Write(ref _hasEnded, true);
        if (_touched)
        {
            Shard.FailAppends(this, failure.Error);
        }

        if (successor is not { HasInheritedAppends: true })
        {
            _parked.Fail(failure.Error);
        }

        StopServing(failure.Error);
    }

    /// <summary>
    /// Called on the shard after the log was truncated to match the leader. Committed records are lost only after an unclean election.
    /// </summary>
    internal void OnLogTruncated()
    {
        Shard.Loop.CheckOwned();
        Syncs.Publish();
        OnReadFailed = CreateReadListener(_log.View.Generation);
        _highWatermark = Math.Clamp(_highWatermark, _log.View.LocalLogStartOffset, _log.LogEndOffset);
        if (_log.RecoveryPoint >= _log.LogEndOffset)
        {
            // The checkpointed recovery point may be beyond the new log end, so after a power failure recovery would trust unflushed
            // records. Recovery trusts a segment only if it has index files, and the flush that writes them is queued after this
            // checkpoint.
            Shard.Maintenance.WriteRecoveryPoints(this);
        }

        WakeReaders();
        Touch();
    }

    /// <summary>
    /// Returns whether the log can be truncated now. Otherwise, a job or the shared journal uses its files, and the caller retries soon.
    /// </summary>
    internal bool PrepareTruncation()
    {
        if (_log.IsInJournal && !_awaitsDrain)
        {
            // Each further request during the checkpoint would cause another one.
            _awaitsDrain = true;
            Shard.Journal!.Shared.AfterDrain(() => Shard.Loop.Post(new ActionTask(() => _awaitsDrain = false)));
        }

        return !Flushes.HasJobs && !Syncs.IsRunning && !_log.IsInJournal;
    }

    /// <summary>
    /// Like <see cref="Fail"/>, but first writes the staged batches, because the log is about to be closed. Call on the shard.
    /// </summary>
    public void Retire(ReplicaFailure failure)
    {
        PublishStaged();
        Fail(failure);
    }

    internal void Touch()
    {
        Shard.Loop.CheckOwned();
        if (!_touched)
        {
            _touched = true;
            ChangedObjects.Add(ref _changePeriod);
            Shard.OnTouched(this);
        }
    }

    /// <summary>Touches the replica if anything depends on a follower's new position. The faster follower commits nothing.</summary>
    internal void OnFollowerFetched()
    {
        if (_leader.IsHandingOver || !_deletions.IsEmpty || NextHighWatermark() != _highWatermark)
        {
            Touch();
        }
    }

    /// <summary>Writes and publishes what this turn has staged. Call before any other change to the log.</summary>
    internal void PublishStaged()
    {
        if (_touched)
        {
            EndTurn();
        }
    }

    internal void WakeReaders()
    {
        Watches.Notify(concernsConsumers: true, wakesFollowers: true);
        Waiters.WakeAll();
    }

    private void NotifyReaders(LogView before, LogView view)
    {
        var hasNewEnd = view.LogEndOffset != before.LogEndOffset;
        var hasNewStart = view.LogStartOffset != before.LogStartOffset;
        var hasCommitted = view.HighWatermark != before.HighWatermark || view.LastStableOffset != before.LastStableOffset;
        if (hasNewStart || (hasCommitted && (hasNewEnd || !_state.HasSpareIsrMember)))
        {
            // A follower can wait for remote records, and must learn that they are deleted.
            Watches.Notify(concernsConsumers: true, wakesFollowers: hasNewEnd || (hasNewStart && before.HasRemotePrefix));
            Waiters.WakeAll();
        }
        else if (hasCommitted)
        {
            Watches.NotifyConsumers();
            Waiters.WakeAll();
        }
        else if (hasNewEnd)
        {
            Watches.Notify(concernsConsumers: false, wakesFollowers: true);
            Waiters.WakeFollowers();
        }
    }

    /// <summary>Returns whether the append is allowed, and otherwise stores the error in the part.</summary>
    private bool CanAppend(PartitionAppend part)
    {
        part.Error = CheckLeader(-1);
        if (part.Error == ErrorCode.None && !Extensions.CanWrite(part))
        {
            return false;
        }

        if (part.Error == ErrorCode.None && part.Committed && !_state.HasMinIsr)
        {
            part.Error = ErrorCode.NotEnoughReplicas;
        }
        else if (
            part.Error == ErrorCode.None
            && part.Origin == AppendOrigin.Client
            && !Shard.Health.FreeSpace.IsAvailable
            && !part.MayUseDiskReserve
        )
        {
            // Coordinator writes are small and remain allowed, so that consumer groups keep working.
            part.Error = ErrorCode.KafkaStorageError;
            part.ErrorMessage = DiskIsFull;
        }

        return part.Error == ErrorCode.None;
    }

    /// <summary>
    /// Returns whether the batch's transaction allows the append. If not, the part is either held for verification, or rejected with
    /// NOT_ENOUGH_REPLICAS because a marker arrived during verification. That marker may belong to the previous transaction, and the
    /// client's retry triggers a new verification. A verified batch must also satisfy <see cref="FirstSequences"/>.
    /// </summary>
    private bool CanJoinTransaction(PartitionAppend part)
    {
        part.IsHeld = false;
        if (
            part.Check == TransactionCheck.None
            || TransactionGuard.Create(this, part.Header.ProducerId, part.Header.ProducerEpoch) is not { } guard
        )
        {
            return true;
        }

        var firstSequences = _log.HasProducer(part.Header.ProducerId) ? null : _leader.FirstSequences;
        if (part.Check != TransactionCheck.Passed)
        {
            firstSequences?.OnHeld(part);
            part.Guard = guard;
            part.IsHeld = true;
            return false;
        }

        if (!part.Guard.IsValid(this, part.Header.ProducerId))
        {
            part.Reject(ErrorCode.NotEnoughReplicas);
            return false;
        }

        if (firstSequences?.CanStart(part) == false)
        {
            part.Reject(ErrorCode.OutOfOrderSequenceNumber);
            part.LogStartOffset = View.LogStartOffset;
            return false;
        }

        return true;
    }

    // The log accepts any sequence number from a producer that it does not know, and would then reject the retry of an overtaken batch.
    // OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal for librdkafka if the earlier batch is in fact stored.
    private bool AdmitsProducer(PartitionAppend part)
    {
        if (part is not { Header.HasProducerId: true, Pipeline: { } pipeline } || _log.HasProducer(part.Header.ProducerId))
        {
            return true;
        }

        if (!pipeline.TryAdmit(part))
        {
            part.Reject(ErrorCode.NotEnoughReplicas, "An earlier batch of this producer has failed; retry both in order.");
            return false;
        }

        if (!pipeline.TryAddProducer(part))
        {
            part.Reject(ErrorCode.NotEnoughReplicas, "The broker's memory for producer IDs is used up. Reuse producers, and retry later.");
            return false;
        }

        return true;
    }

    private Action<IOException> CreateReadListener(LogGeneration generation) =>
        error =>
        {
            if (error is not CorruptLogException || !generation.HasEnded)
            {
                ReadFailed(error);
            }
        };

    private void CompleteHandOverIfReplicated()
    {
        if (_pendingHandOver is var (end, notify) && (_failure is not null || !_state.IsLeader || AckedEnd >= end))
        {
            _pendingHandOver = null;
            notify();
        }
    }

    // Starts from a log that was opened, copied or rewound. Returns whether the state begins a term.
    [MemberNotNull(nameof(_publishedView), nameof(OnReadFailed))]
    private bool Open()
    {
        var beginsTerm = _leader.Apply(_state, _log.LogEndOffset);
        _leader.Term = _state.IsLeader && !beginsTerm ? Term.Continue(_log.LogEndOffset) : Term;
        ApplyStateToLog(startsEpoch: true);
        var highWatermark = _log.Missing is null ? _highWatermark : Math.Max(_highWatermark, _log.View.HighWatermark);
        _highWatermark = Math.Clamp(highWatermark, _log.View.LocalLogStartOffset, _log.LogEndOffset);
        _highWatermark = NextHighWatermark();
        _writtenEnd = _log.LogEndOffset;
        Syncs.Publish();
        _publishedView = _log.Publish(_highWatermark);
        OnReadFailed = CreateReadListener(_publishedView.Generation);
        Extensions = Extensions.WithConfigured(this);
        _leader.IsRecovering = beginsTerm ? Extensions.MustRecover(_state) : _leader.IsRecovering;
        return beginsTerm;
    }

    private void StopServing(ErrorCode error)
    {
        _deletions.Fail(error);
        Flushes.Stop();
        Syncs.Stop();
        CompleteHandOverIfReplicated();
        Extensions.OnFailed(error);
        WakeReaders();
    }

    private void ApplyStateToLog(bool startsEpoch)
    {
        if (_state.ReplicaCount > 1)
        {
            _log.MarkSegments();
        }

        if (startsEpoch && _state.IsLeader)
        {
            _log.StartEpoch(_state.LeaderEpoch);
            _log.ForgetHole();
        }
    }

    // On the leader, the high watermark is the lowest stored end offset in the ISR, and cannot advance until every ISR member has fetched.
    // On a follower, it is the leader's high watermark, capped at the follower's stored end offset.
    private long NextHighWatermark()
    {
        if (!_state.IsLeader)
        {
            return Math.Max(_highWatermark, Math.Min(Following.HighWatermark, Syncs.StoredEndOffset));
        }

        if (!_state.HasMinIsr)
        {
            // Records on fewer than min.insync.replicas replicas can be lost, so consumers must not see them.
            return _highWatermark;
        }

        return Math.Max(_highWatermark, Followers.GetCommittedEnd(_nodeId, Syncs.StoredEndOffset, _state.Isr));
    }
}
