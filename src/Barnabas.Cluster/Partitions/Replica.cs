using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Replication;
using Barnabas.Log;
using Barnabas.Log.Flushing;
using Barnabas.Log.Producers;
using Barnabas.Log.Retention;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// This node's copy of one partition. Owned by its shard's loop, which alone may call its methods; any thread may read
/// <see cref="View"/> and <see cref="State"/>, and nobody but this class may assume that high watermark and log end are equal.
/// </summary>
public sealed class Replica
{
    private const string DiskIsFull = "The disk is full up to its reserve (barnabas.disk.reserve.bytes); try again later.";

    private readonly ParkedAppends _parked = new();
    private readonly ParkedDeletions _deletions;
    private readonly PartitionLog _log;
    private readonly int _nodeId;
    private ReplicaState _state;
    private ReplicaFailure? _failure;
    private LogView _shown;
    private long _highWatermark;
    private bool _touched;
    private bool _handsOver;
    private (long End, Action Tell)? _uncopied;

    /// <summary>Takes over an open log that nobody else uses; runs before any other thread can see the replica.</summary>
    /// <param name="shard">Its owner from now on.</param>
    /// <param name="topicId">Id of its topic.</param>
    /// <param name="log">Open and recovered.</param>
    /// <param name="highWatermark">The last one that was kept.</param>
    /// <param name="nodeId">This node.</param>
    /// <param name="state">What the metadata says.</param>
    internal Replica(PartitionShard shard, Uuid topicId, PartitionLog log, long highWatermark, int nodeId, ReplicaState state)
    {
        Shard = shard;
        TopicId = topicId;
        Followers = new FollowerProgress(this);
        Following = new Following(this);
        Flushes = new ReplicaFlushes(this);
        OnReadFailed = ReadFailed;
        _deletions = new ParkedDeletions(this);
        _log = log;
        _nodeId = nodeId;
        _state = state;
        _log.Config = state.Config;
        StartEpoch(state);
        _highWatermark = Math.Clamp(highWatermark, log.View.LogStartOffset, log.LogEndOffset);
        _highWatermark = NextHighWatermark();
        _shown = _log.Publish(_highWatermark);
    }

    /// <summary>The loop that owns this replica.</summary>
    public PartitionShard Shard { get; }

    public TopicPartition Partition => _log.Partition;

    public Uuid TopicId { get; }

    /// <summary>What readers may see of the log. Any thread.</summary>
    public LogView View => _log.View;

    /// <summary>What the metadata says. Any thread.</summary>
    public ReplicaState State => Volatile.Read(ref _state);

    /// <summary>Why the log cannot be used any more, or null. Any thread.</summary>
    public ReplicaFailure? Failure => Volatile.Read(ref _failure);

    /// <summary>The log itself, for the owner's turns and for closed, immutable inputs of slow work.</summary>
    internal PartitionLog Log => _log;

    internal FetchWaiters Waiters { get; } = new();

    /// <summary>What the others have, while this node leads. Owner's turn.</summary>
    internal FollowerProgress Followers { get; }

    /// <summary>What comes from the leader, while another node leads. Owner's turn.</summary>
    internal Following Following { get; }

    /// <summary>Which jobs have the log's files. Owner's turn.</summary>
    internal ReplicaFlushes Flushes { get; }

    /// <summary>Who lives on this partition, or null. Owner's turn.</summary>
    public ReplicaMachine? Machine { get; private set; }

    /// <summary>True when acks=1 waits for more than the write. Owner's turn.</summary>
    internal bool DelaysAcks => _handsOver || _state.Config.UnflushedMax != long.MaxValue;

    // Not the high watermark alone, which stands still while too few are in sync.
    private long AckedEnd => _handsOver
        ? Math.Max(_highWatermark, Followers.CommittedEnd(_nodeId, Flushes.KeptEnd, _state.InSyncReplicas))
        : Flushes.KeptEnd;

    /// <summary>
    /// NotLeaderOrFollower, KafkaStorageError, FencedLeaderEpoch, UnknownLeaderEpoch or None, for a reader or writer. Any thread.
    /// </summary>
    /// <param name="leaderEpoch">The epoch that the client believes in, or -1 for any.</param>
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

        return state.IsLeader ? ErrorCode.None : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>
    /// Takes in a new state of the metadata; waits that it ends are answered. Of one that was made from older metadata only the configuration
    /// is new.
    /// </summary>
    internal void Become(ReplicaState state)
    {
        Shard.Loop.CheckOwned();
        var before = _state;
        if (state.PartitionEpoch < before.PartitionEpoch)
        {
            state = before with { Config = state.Config };
        }

        Volatile.Write(ref _state, state);
        _log.Config = state.Config;
        if (state.LeaderEpoch != before.LeaderEpoch)
        {
            StartEpoch(state);
            Followers.StartEpoch();
            Following.StartEpoch();
            if (!state.IsLeader || !before.IsLeader || state.LeaderEpoch != before.LeaderEpoch + 1)
            {
                // Somebody else leads, or did in between. An epoch that begins because the partition has lost a replica changes no record.
                _parked.Fail(ErrorCode.NotLeaderOrFollower);
                _deletions.Fail(ErrorCode.NotLeaderOrFollower);
            }

            Waiters.WakeAll();
        }

        if (state.PartitionEpoch != before.PartitionEpoch)
        {
            // What was proposed is in this state, or is refused for its older partition epoch.
            Followers.EndJoining();
        }

        Machine?.Changed(state);
        Touch();
    }

    /// <summary>What a crash left above the recovery point is flushed at once: it shows, and may be compacted. Owner's turn.</summary>
    internal void Begin()
    {
        Shard.Loop.CheckOwned();
        if (_highWatermark < _log.LogEndOffset || _log.HasFlushWork)
        {
            Touch();
        }
    }

    /// <summary>Someone moves in, and is told what there is. Owner's turn.</summary>
    public void Attach(ReplicaMachine machine)
    {
        Shard.Loop.CheckOwned();
        Machine = machine;
        machine.Changed(_state);
    }

    /// <summary>Puts one batch into the log, or its refusal into the part. The bytes are written at the end of the turn.</summary>
    internal void Append(PartitionAppend part)
    {
        Shard.Loop.CheckOwned();
        part.LeaderEpoch = _state.LeaderEpoch;
        if (!MayAppend(part) || !MayJoinTransaction(part))
        {
            return;
        }

        var result = _log.AppendAsLeader(part.Batch, _state.LeaderEpoch, Shard.Loop.NowWallMs, part.Origin);
        part.Take(result);
        if (part.Error == ErrorCode.None)
        {
            Touch();
            if (part.Origin is AppendOrigin.TransactionEnd or AppendOrigin.TransactionEndV2)
            {
                Machine?.TransactionEnded(result.ProducerId, part.IsCommit, result.BaseOffset);
            }
        }
    }

    /// <summary>True when the part has to wait: for the high watermark, or where it is not to be committed for what <see cref="DelaysAcks"/>.</summary>
    internal bool Park(PartitionAppend part)
    {
        Shard.Loop.CheckOwned();
        // What is done before the failure is done: the turn wrote it and then retired the replica.
        var doneEnd = part.Committed ? _highWatermark : AckedEnd;
        if (_failure is { } failure && part.LastOffset >= doneEnd)
        {
            part.Error = failure.Error;
            return false;
        }

        return _parked.TryAdd(part, _state, doneEnd);
    }

    /// <summary>Gives up a wait; false when it has been answered.</summary>
    internal bool Unpark(PartitionAppend part) => _parked.Remove(part);

    /// <summary>
    /// Moves the log's start forward for a client; -1 stands for the high watermark. The view that shows it is published when this returns.
    /// In a turn of the shard. Errors: those of <see cref="CheckLeader"/>, NOT_LEADER_OR_FOLLOWER too while a new leader does not know what
    /// was committed before it, POLICY_VIOLATION where the topic's policy does not delete, OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR.
    /// </summary>
    public (ErrorCode Error, long LowWatermark) DeleteRecords(long offset)
    {
        Shard.Loop.CheckOwned();
        PublishStaged();
        var error = CheckLeader(-1);
        if (error == ErrorCode.None && !_state.Config.Cleanup.HasFlag(CleanupPolicy.Delete))
        {
            error = ErrorCode.PolicyViolation;
        }
        else if (error == ErrorCode.None && !View.KnowsWhatWasCommittedBefore(_state.LeaderEpoch))
        {
            // All that is committed is more than what this node knows of yet. Clients ask again at this code.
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
    /// As <see cref="DeleteRecords(long)"/>, and waits until the other replicas that are alive have moved their start too; RequestTimedOut where that
    /// takes too long. In a turn of the shard.
    /// </summary>
    /// <param name="offset">Where the log is to begin.</param>
    /// <param name="others">Tells the other brokers with a replica that are alive.</param>
    /// <param name="timeoutMs">How long to wait for them.</param>
    /// <param name="answer">Gets the outcome and the least log start, in this turn or a later one.</param>
    public void DeleteRecords(long offset, Func<IEnumerable<int>> others, int timeoutMs, Action<ErrorCode, long> answer)
    {
        var (error, start) = DeleteRecords(offset);
        if (error != ErrorCode.None)
        {
            answer(error, start);
            return;
        }

        _deletions.Add(new ParkedDeletion(offset == -1 ? _highWatermark : offset, others, answer), timeoutMs);
    }

    /// <summary>What the metadata should say of the replicas in sync; null where it says so, or another node leads. In a turn of the shard.</summary>
    /// <param name="mayJoin">False for a broker, by its id and the epoch of its start, that would be refused.</param>
    public InSyncProposal? ProposeInSync(Func<int, long, bool> mayJoin)
    {
        Shard.Loop.CheckOwned();
        return Followers.Propose(_nodeId, mayJoin);
    }

    /// <summary>The metadata has refused what was proposed. In a turn of the shard.</summary>
    public void EndProposal()
    {
        Shard.Loop.CheckOwned();
        Followers.EndJoining();
        Touch();
    }

    /// <summary>
    /// This node is about to stop: from now on acks=1 waits for the followers in sync, one of which will lead. In a turn of the shard.
    /// </summary>
    /// <param name="copied">Runs when they have all that was acknowledged before, or this replica can do no more for that.</param>
    public void HandOver(Action copied)
    {
        Shard.Loop.CheckOwned();
        if (_failure is not null)
        {
            copied();
            return;
        }

        (_handsOver, _uncopied) = (true, (_log.LogEndOffset, copied));
        Touch();
    }

    /// <summary>The producers that the log remembers. In a turn of the shard.</summary>
    public IReadOnlyList<ProducerDescription> DescribeProducers()
    {
        Shard.Loop.CheckOwned();
        return _log.DescribeProducers();
    }

    /// <summary><see cref="ReadFailed"/> for those who keep it beside what they are yet to read. Any thread.</summary>
    public Action<IOException> OnReadFailed { get; }

    /// <summary>
    /// A reader on another thread could not read a file of the log: its owner takes it out of service, unless the reader only has to try
    /// again. Any thread.
    /// </summary>
    public void ReadFailed(IOException error)
    {
        if (error is ShortageException shortage)
        {
            Shard.Health.Lacks(shortage);
            return;
        }

        Shard.Loop.Post(new ActionTask(() => Shard.DiskFailed(this, error)));
    }

    /// <summary>The end of a turn that touched this replica: write, move the high watermark, publish, acknowledge, wake.</summary>
    internal void EndTurn()
    {
        Shard.Loop.CheckOwned();
        _touched = false;
        if (_failure is not null)
        {
            return;
        }

        var before = _shown;
        try
        {
            Shard.Health.Write(_log, Shard.Loop);
            var highWatermark = NextHighWatermark();
            Check.That(highWatermark >= _highWatermark || !_state.IsLeader);
            Check.That(highWatermark <= Math.Max(_highWatermark, _log.LogEndOffset));
            _highWatermark = highWatermark;
            _shown = _log.Publish(highWatermark, Following.LogStartOffset);
        }
        catch (IOException e)
        {
            Shard.WriteFailed(this, e);
            return;
        }

        var view = _shown;
        if (view.HighWatermark != before.HighWatermark)
        {
            _parked.Commit(_highWatermark);
            Machine?.HighWatermarkAdvanced();
        }

        if (!_state.HasEnoughInSync)
        {
            _parked.GiveUpCommit();
        }

        _parked.Flush(AckedEnd);
        TellIfCopied();
        _deletions.Look();
        if (view.HighWatermark != before.HighWatermark || view.LastStableOffset != before.LastStableOffset
            || view.LogStartOffset != before.LogStartOffset)
        {
            Waiters.WakeAll();
        }
        else if (view.LogEndOffset != before.LogEndOffset)
        {
            Waiters.WakeFollowers();
        }

        Flushes.FlushIfNeeded();
    }

    /// <summary>A flush has come back: acknowledgements that waited for the disk go on.</summary>
    internal void Flushed(FlushJob job)
    {
        Shard.Loop.CheckOwned();
        Flushes.Ended();
        if (_failure is null)
        {
            _log.CompleteFlush(job);
            Touch();
        }
    }

    /// <summary>Takes old segments out of the log; their files are the caller's to remove.</summary>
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
            return Flushes.DeleteBegins(_log.Delete(plan, Shard.Loop.NowWallMs));
        }
        catch (IOException e)
        {
            Shard.WriteFailed(this, e);
            return null;
        }
        finally
        {
            Touch();
        }
    }

    /// <summary>Forgets producers that were silent too long at a time by which ages are judged.</summary>
    internal void ExpireProducers(long nowMs)
    {
        Shard.Loop.CheckOwned();
        if (_failure is null)
        {
            _log.ExpireProducers(nowMs);
        }
    }

    /// <summary>
    /// Closes the log cleanly. Blocks; on a background thread, after <see cref="Fail"/> has taken the shard's hands off it.
    /// </summary>
    public void CloseLog()
    {
        Check.That(_failure is not null);
        _log.Close();
    }

    /// <summary>Lets go of the files as they are, for a directory that has failed. As <see cref="CloseLog"/>.</summary>
    public void AbandonLog()
    {
        Check.That(_failure is not null);
        _log.Abandon();
    }

    /// <summary>
    /// Takes the partition out of service, for good or until it is opened again: every wait is answered with the error. In a turn of the
    /// shard.
    /// </summary>
    public void Fail(ReplicaFailure failure)
    {
        Shard.Loop.CheckOwned();
        if (_failure is not null)
        {
            return;
        }

        if (_touched)
        {
            Shard.FailAppends(this, failure.Error);
        }

        Volatile.Write(ref _failure, failure);
        _parked.Fail(failure.Error);
        _deletions.Fail(failure.Error);
        Flushes.Stop();
        TellIfCopied();
        Machine?.Failed(failure.Error);
        Waiters.WakeAll();
    }

    /// <summary>
    /// The log was cut as a leader told: of committed records only where that leader was elected without them. Owner's turn.
    /// </summary>
    internal void LogWasCut()
    {
        Shard.Loop.CheckOwned();
        _highWatermark = Math.Clamp(_highWatermark, _log.View.LogStartOffset, _log.LogEndOffset);
        if (_log.RecoveryPoint >= _log.LogEndOffset)
        {
            // The last checkpoint may trust more than is left: a power cut would have recovery trust what comes in its place. It is not trusted
            // without index files, and those come with the next flush, which is behind this.
            Shard.Upkeep.WriteRecoveryPoints();
        }

        Touch();
    }

    /// <summary>
    /// As <see cref="Fail"/>, but what the turn has staged is written first: somebody else goes on with the log. In a turn of the shard.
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
            Shard.Touched(this);
        }
    }

    /// <summary>Before the log itself is changed: what earlier tasks of this turn have staged is written and shown.</summary>
    internal void PublishStaged()
    {
        if (_touched)
        {
            EndTurn();
        }
    }

    /// <summary>Else the refusal is in the part.</summary>
    private bool MayAppend(PartitionAppend part)
    {
        part.Error = CheckLeader(-1);
        if (part.Error == ErrorCode.None && part.Committed && !_state.HasEnoughInSync)
        {
            part.Error = ErrorCode.NotEnoughReplicas;
        }
        else if (part.Error == ErrorCode.None && part.Origin == AppendOrigin.Client && !Shard.Health.Room.IsThere)
        {
            // What coordinators write is little, and the groups go on reading.
            (part.Error, part.ErrorMessage) = (ErrorCode.KafkaStorageError, DiskIsFull);
        }

        return part.Error == ErrorCode.None;
    }

    /// <summary>
    /// True when the batch may go into the log as far as its transaction is concerned; else it is held, or refused with NOT_ENOUGH_REPLICAS
    /// where a marker has come since the coordinator was asked: it may be that of the transaction before, and clients send again at that
    /// code, so that the coordinator is asked again too.
    /// </summary>
    private bool MayJoinTransaction(PartitionAppend part)
    {
        part.IsHeld = false;
        if (part.Check == TransactionCheck.None
            || TransactionGuard.Of(this, part.Header.ProducerId, part.Header.ProducerEpoch) is not { } guard)
        {
            return true;
        }

        if (part.Check == TransactionCheck.Passed)
        {
            if (part.Guard.Holds(this, part.Header.ProducerId))
            {
                return true;
            }

            part.Refuse(ErrorCode.NotEnoughReplicas);
            return false;
        }

        part.Guard = guard;
        part.IsHeld = true;
        return false;
    }

    private void TellIfCopied()
    {
        if (_uncopied is var (end, tell) && (_failure is not null || !_state.IsLeader || AckedEnd >= end))
        {
            _uncopied = null;
            tell();
        }
    }

    private void StartEpoch(ReplicaState state)
    {
        if (state.IsLeader)
        {
            _log.StartEpoch(state.LeaderEpoch);
        }
    }

    // The leader's high watermark is what all in sync have; where one of them has not told yet it cannot move. A follower's is the
    // leader's, as far as its log goes.
    private long NextHighWatermark()
    {
        if (!_state.IsLeader)
        {
            return Math.Max(_highWatermark, Math.Min(Following.HighWatermark, _log.LogEndOffset));
        }

        if (!_state.HasEnoughInSync)
        {
            // What so few have may be lost, and nobody is to see it before.
            return _highWatermark;
        }

        return Math.Max(_highWatermark, Followers.CommittedEnd(_nodeId, Flushes.KeptEnd, _state.InSyncReplicas));
    }
}
