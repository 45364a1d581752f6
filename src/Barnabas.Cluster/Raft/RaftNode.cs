using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft.Elections;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// One node of the KRaft quorum as a pure state machine: calls go in, and <see cref="RaftEffect"/>s come out. Its <see cref="RaftRole"/>
/// determines what it may do in an epoch. It needs only a monotonic clock. Owned by the metadata loop.
/// </summary>
public sealed class RaftNode
{
    private readonly Queue<RaftEffect> _effects = new();
    private readonly Randomness _randomness;
    private readonly UnattachedRole _first;
    private QuorumState? _storing;
    private RaftRole _role;

    /// <summary>Creates a node from its persisted state. Call <see cref="Start"/> to activate it.</summary>
    public RaftNode(RaftSettings settings, RaftStart start)
    {
        Settings = settings;
        State = start.State.Epoch >= start.LastEpoch ? start.State : new QuorumState(start.LastEpoch, -1, null);
        EndOffset = start.EndOffset;
        HighWatermark = start.HighWatermark;
        LastEpoch = start.LastEpoch;
        Quorum = start.Quorum;
        _randomness = new Randomness(settings.Seed);
        _role = _first = new UnattachedRole(this, State);
    }

    /// <summary>This node's identity and settings.</summary>
    public RaftSettings Settings { get; }

    /// <summary>The latest epoch, its leader, and this node's vote. A change has no external effect until it is persisted.</summary>
    public QuorumState State { get; private set; }

    /// <summary>The voter sets in the log. The caller that appends fetched batches also adds their voter records here.</summary>
    public VoterHistory Quorum { get; }

    /// <summary>The voters from the latest voters record, or from the configuration.</summary>
    public VoterSet Voters => Quorum.Voters.Voters.Length > 0 ? Quorum.Voters : Settings.StaticVoters;

    /// <summary>The kraft.version. From version 1, the voter set is stored in the log.</summary>
    public short KRaftVersion => Quorum.KRaftVersion;

    /// <summary>The offset of the next record.</summary>
    public long EndOffset { get; private set; }

    /// <summary>The epoch of the last record.</summary>
    public int LastEpoch { get; private set; }

    /// <summary>The offset below which this node's log is durable. 0 before the first flush.</summary>
    public long StoredOffset { get; private set; }

    /// <summary>The offset below which records are known to be committed. Starts at the latest snapshot's end offset.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>
    /// The high watermark reported to other nodes. It is -1 until a new leader commits a record, because other nodes may have seen a higher
    /// value from the previous leader.
    /// </summary>
    public long ReportedHighWatermark => _role is LeaderRole { HasCommitted: false } ? -1 : HighWatermark;

    /// <summary>The followers' progress, or null unless this node leads.</summary>
    public FollowerLogs? Followers => (_role as LeaderRole)?.Followers;

    /// <summary>Handles voter set changes, or null unless this node leads.</summary>
    public VoterChanges? VoterChanges => (_role as LeaderRole)?.VoterChanges;

    /// <summary>Whether the latest voters record, which is already in effect, is not known to be committed.</summary>
    public bool HasUncommittedVoterChange => Quorum.VotersOffset >= HighWatermark;

    /// <summary>The role's name, for DescribeQuorum, metrics and logs.</summary>
    public string Role => _role.Name;

    /// <summary>Whether this node leads, or the leader responds to its fetches.</summary>
    public bool HasLiveLeader => _role.HasLiveLeader;

    /// <summary>Whether this node may append.</summary>
    public bool IsLeader => _role is LeaderRole;

    /// <summary>The epoch that this node leads, or -1.</summary>
    public int LeaderEpoch => IsLeader ? State.Epoch : -1;

    /// <summary>Whether no write is pending, so that a follower may fetch again.</summary>
    public bool IsIdle => _storing is null && _effects.Count == 0 && StoredOffset == EndOffset;

    /// <summary>The time of the next <see cref="Tick"/>, or <see cref="long.MaxValue"/> for never.</summary>
    public long NextDueMs => _role.DueMs;

    internal int SelfId => Settings.Self.Key.Id;

    /// <summary>
    /// Whether the log was discarded, and may lack records that this node has acknowledged. It then neither votes nor stands for election.
    /// </summary>
    public bool IsCatchingUp { get; set; }

    public bool IsVoter => Voters.Find(Settings.Self.Key) is not null;

    /// <summary>
    /// Whether this node may be elected: it is a voter, or its removal from the voter set may not be committed yet. In the latter case, it
    /// may have the only complete log, and must be able to lead until other voters have replicated the removal.
    /// </summary>
    internal bool MayLead =>
        !IsCatchingUp
        && (IsVoter || (HasUncommittedVoterChange && Quorum.GetBefore(Quorum.VotersOffset).Voters.Find(Settings.Self.Key) is not null));

    /// <summary>Activates the node. A sole voter elects itself immediately. Messages from other nodes may have arrived already.</summary>
    public void Start(long nowMs)
    {
        if (_role == _first)
        {
            _role.Enter(nowMs);
        }
        else
        {
            // A message has already replaced the initial role, so request the flush that this role requests on entry. Until the flush
            // completes, the node is not idle and does not fetch.
            Emit(RaftEffectKind.Sync);
        }
    }

    /// <summary>Handles any timeout that is due.</summary>
    public void Tick(long nowMs)
    {
        if (nowMs >= _role.DueMs)
        {
            _role.OnTimeout(nowMs);
        }
    }

    /// <summary>
    /// Returns the next effect, or null if there is none. Also returns null between a <see cref="RaftEffectKind.StoreState"/> and
    /// <see cref="OnStateStored"/>, so that no other node sees a vote that a power failure could undo.
    /// </summary>
    public RaftEffect? Next()
    {
        if (_storing is not null || !_effects.TryDequeue(out var effect))
        {
            return null;
        }

        _storing = effect.State;
        return effect;
    }

    /// <summary>Called when the last <see cref="RaftEffectKind.StoreState"/> is durable.</summary>
    public void OnStateStored(long nowMs)
    {
        Check.That(_storing is not null);
        var isNewest = _storing == State;
        _storing = null;
        if (isNewest)
        {
            _role.OnStateStored(nowMs);
        }
    }

    /// <summary>
    /// Processes an epoch and leader (-1 if unknown) that another node reported. A newer epoch ends this node's current role. Returns false
    /// if this node knows a different leader for the same epoch.
    /// </summary>
    public bool OnEpochSeen(int epoch, int leaderId, long nowMs)
    {
        if (_role is ResignedRole || epoch < State.Epoch)
        {
            return true;
        }

        if (epoch == State.Epoch && State.LeaderId >= 0 && leaderId >= 0 && leaderId != State.LeaderId)
        {
            return false;
        }

        // A node that has lost contact with its leader follows that leader again only after hearing from it directly, even if other nodes
        // still report it as the leader.
        if (leaderId >= 0 && leaderId != SelfId && (epoch > State.Epoch || State.LeaderId < 0 || _role is UnattachedRole))
        {
            var isKnown = epoch == State.Epoch && leaderId == State.LeaderId;
            TransitionTo(new FollowerRole(this, isKnown ? State : new QuorumState(epoch, leaderId, null)), nowMs);
        }
        else if (epoch > State.Epoch)
        {
            TransitionTo(new UnattachedRole(this, new QuorumState(epoch, -1, null)), nowMs);
        }

        return true;
    }

    /// <summary>
    /// Called when a leader responds to a fetch. Returns false if this node no longer follows that leader, in which case the response must
    /// be discarded.
    /// </summary>
    public bool OnLeaderResponse(int epoch, int leaderId, long nowMs)
    {
        if (!Follow(epoch, leaderId, nowMs))
        {
            return false;
        }

        ((FollowerRole)_role).OnLeaderResponse(nowMs);
        return true;
    }

    /// <summary>
    /// Called when the leader's address refuses connections. The leader's process has ended, so there is no need to wait for the fetch
    /// timeout.
    /// </summary>
    public void OnConnectionRefused(int epoch, int leaderId, long nowMs)
    {
        if (_role is FollowerRole follower && epoch == State.Epoch && leaderId == State.LeaderId)
        {
            follower.OnConnectionRefused(nowMs);
        }
    }

    /// <summary>
    /// Records a fetch that this node received as the leader. The fetcher has persisted exactly the records below
    /// <paramref name="offset"/>.
    /// </summary>
    public void OnFetch(ReplicaKey key, long offset, long nowMs)
    {
        Check.That(offset <= EndOffset);
        ((LeaderRole)_role).OnFetch(key, offset, nowMs);
    }

    /// <summary>Returns whether this node leads only because it has yet to handle its check-quorum timeout.</summary>
    public bool HasLostQuorum(long nowMs) => _role is LeaderRole leader && leader.HasLostQuorum(nowMs);

    /// <summary>Handles a request from another node. The reply is an effect, issued once the state that it reports is durable.</summary>
    /// <param name="message">The request.</param>
    /// <param name="to">The addressee. A negative ID or zero directory matches any node.</param>
    /// <param name="respond">Receives the reply.</param>
    /// <param name="nowMs">The current time.</param>
    public void HandleRequest(RaftMessage message, ReplicaKey to, Action<RaftReply> respond, long nowMs)
    {
        var isGranted = false;
        var error = ValidateRequest(message, to);
        if (error == ErrorCode.None && _role is not ResignedRole)
        {
            if (message is VoteMessage vote)
            {
                isGranted = vote.IsPreVote ? HandlePreVote(vote, nowMs) : HandleVote(vote, nowMs);
            }
            else if (!HandleEpochMessage(message, nowMs))
            {
                error = ErrorCode.InvalidRequest;
            }
        }

        var reply = new RaftReply(error, State.Epoch, State.LeaderId, isGranted);
        _effects.Enqueue(new RaftEffect(RaftEffectKind.Reply) { Reply = reply, Respond = respond });
    }

    /// <summary>Handles the reply to a request from this node.</summary>
    public void HandleReply(RaftMessage message, ReplicaKey from, RaftReply reply, long nowMs)
    {
        if (OnEpochSeen(reply.Epoch, reply.LeaderId, nowMs) && message is VoteMessage vote && vote.Epoch == State.Epoch)
        {
            _role.OnVoteResponse(vote, from, reply.IsGranted, nowMs);
        }
    }

    /// <summary>Called after fetched batches were appended up to <paramref name="endOffset"/>, with the leader's high watermark.</summary>
    public void OnReplicated(long endOffset, int lastEpoch, long highWatermark)
    {
        Check.That(_role is FollowerRole && endOffset >= EndOffset);
        if (endOffset > EndOffset)
        {
            EndOffset = endOffset;
            LastEpoch = lastEpoch;
            Emit(RaftEffectKind.Sync);
        }

        Commit(Math.Min(highWatermark, endOffset));
    }

    /// <summary>Called after the leader's snapshot has replaced the log.</summary>
    public void OnSnapshotLoaded(SnapshotId snapshot)
    {
        Check.That(!IsLeader && snapshot.EndOffset > HighWatermark);
        EndOffset = StoredOffset = snapshot.EndOffset;
        LastEpoch = snapshot.Epoch;
        Commit(snapshot.EndOffset);
    }

    /// <summary>Called when the log is durable up to <paramref name="endOffset"/>.</summary>
    public void OnLogStored(long endOffset, long nowMs)
    {
        Check.That(endOffset >= StoredOffset && endOffset <= EndOffset);
        StoredOffset = endOffset;
        _role.OnLogStored(nowMs);
    }

    /// <summary>
    /// Called after the log was truncated to <paramref name="endOffset"/>, where the last record has <paramref name="lastEpoch"/>. Never
    /// happens on the leader or below the high watermark.
    /// </summary>
    public void OnLogTruncated(long endOffset, int lastEpoch)
    {
        Check.That(!IsLeader && endOffset >= HighWatermark && endOffset <= EndOffset);
        EndOffset = endOffset;
        LastEpoch = lastEpoch;
        Quorum.TruncateTo(endOffset);
        StoredOffset = Math.Min(StoredOffset, endOffset);
        if (StoredOffset < endOffset)
        {
            // The truncation invalidates any flush in progress.
            Emit(RaftEffectKind.Sync);
        }
    }

    /// <summary>
    /// Called on the leader after it appended a batch of <paramref name="count"/> records at <see cref="EndOffset"/> in its epoch.
    /// </summary>
    public void OnAppended(int count)
    {
        Check.That(IsLeader && count > 0);
        Grow(count);
    }

    /// <summary>Ends this node's leadership, if it has it and another voter could take it.</summary>
    public void StepDown(long nowMs)
    {
        if (_role is LeaderRole leader && Voters.Voters.Any(voter => voter.Key.Id != SelfId))
        {
            leader.StepDown(nowMs);
        }
    }

    /// <summary>Leaves the quorum permanently, at shutdown or after a disk failure.</summary>
    public void Resign(long nowMs)
    {
        (_role as LeaderRole)?.Resign();
        TransitionTo(new ResignedRole(this), nowMs);
    }

    internal void TransitionTo(RaftRole role, long nowMs)
    {
        _role.Leave();
        _role = role;
        role.Enter(nowMs);
    }

    internal void Store(QuorumState state)
    {
        Check.That(state.Epoch > State.Epoch || (state.Epoch == State.Epoch && State.LeaderId < 0));

        // A node never changes its vote within an epoch, and leads only a new epoch or an epoch in which it voted for itself.
        Check.That(state.Epoch > State.Epoch || state.Voted is null || State.Voted is null);
        Check.That(state.LeaderId != SelfId || state.Epoch > State.Epoch || State.Voted == Settings.Self.Key);
        State = state;
        _effects.Enqueue(new RaftEffect(RaftEffectKind.StoreState) { State = state });
    }

    internal void Write(ReadOnlyMemory<byte> batch, int count)
    {
        Check.That(IsLeader && count > 0);
        _effects.Enqueue(new RaftEffect(RaftEffectKind.Append) { Batch = batch, Offset = EndOffset });
        Grow(count);
    }

    private void Grow(int count)
    {
        EndOffset += count;
        LastEpoch = State.Epoch;
        _effects.Enqueue(new RaftEffect(RaftEffectKind.Sync) { Offset = EndOffset });
    }

    internal void Commit(long highWatermark)
    {
        if (highWatermark > HighWatermark)
        {
            Check.That(highWatermark <= EndOffset);
            HighWatermark = highWatermark;
            _effects.Enqueue(new RaftEffect(RaftEffectKind.Commit) { Offset = highWatermark });
        }
    }

    internal void Emit(RaftEffectKind kind) => _effects.Enqueue(new RaftEffect(kind) { Offset = EndOffset });

    /// <summary>Sends a message to the other voters that match the filter.</summary>
    internal void Broadcast(RaftMessage message, Func<Voter, bool>? filter = null)
    {
        foreach (var voter in Voters.Voters)
        {
            if (voter.Key.Id != SelfId && filter?.Invoke(voter) != false)
            {
                _effects.Enqueue(new RaftEffect(RaftEffectKind.Send) { Message = message, To = voter });
            }
        }
    }

    /// <summary>Returns a randomized election timeout, so that two nodes do not keep colliding.</summary>
    internal long NextElectionTimeoutMs() => Settings.Timeouts.ElectionMs + NextRandom(Settings.Timeouts.ElectionMs);

    /// <summary>Returns a random number from 1 to <paramref name="max"/>.</summary>
    internal long NextRandom(long max) => 1 + _randomness.Next((int)Math.Clamp(max, 1, int.MaxValue));

    private bool IsLogUpToDate(VoteMessage vote) =>
        !IsCatchingUp && (vote.LastEpoch, vote.EndOffset).CompareTo((LastEpoch, EndOffset)) >= 0;

    private bool HandlePreVote(VoteMessage vote, long nowMs)
    {
        OnEpochSeen(vote.Epoch, -1, nowMs);
        return IsLogUpToDate(vote) && !_role.HasLiveLeader;
    }

    // Grant one vote per epoch, and none to a candidate whose log is behind, because the missing records may be committed.
    private bool HandleVote(VoteMessage vote, long nowMs)
    {
        if (IsLogUpToDate(vote) && (vote.Epoch > State.Epoch || (State.LeaderId < 0 && State.Voted is null)))
        {
            TransitionTo(new UnattachedRole(this, new QuorumState(vote.Epoch, -1, vote.From)), nowMs);
        }
        else
        {
            OnEpochSeen(vote.Epoch, -1, nowMs);
        }

        return State.Epoch == vote.Epoch && State.Voted == vote.From;
    }

    // Handles BeginQuorumEpoch and EndQuorumEpoch. Returns false if another node leads the epoch.
    private bool HandleEpochMessage(RaftMessage message, long nowMs)
    {
        if (message.From.Id == SelfId)
        {
            return message.Epoch == State.Epoch && State.LeaderId == SelfId;
        }

        if (!OnEpochSeen(message.Epoch, message.From.Id, nowMs) || !Follow(message.Epoch, message.From.Id, nowMs))
        {
            return false;
        }

        var follower = (FollowerRole)_role;
        if (message is EndEpochMessage end)
        {
            follower.OnLeaderResigned(end.Successors is [var first, ..] && first.Matches(Settings.Self.Key), nowMs);
        }
        else
        {
            follower.ResetFetchTimeout(nowMs);
        }

        return true;
    }

    // Returns whether this node now follows that leader.
    private bool Follow(int epoch, int leaderId, long nowMs)
    {
        if (_role is ResignedRole || epoch != State.Epoch || leaderId != State.LeaderId || leaderId < 0 || leaderId == SelfId)
        {
            return false;
        }

        if (_role is not FollowerRole)
        {
            TransitionTo(new FollowerRole(this, State), nowMs);
        }

        return true;
    }

    private ErrorCode ValidateRequest(RaftMessage message, ReplicaKey to)
    {
        if (!message.IsValid)
        {
            return ErrorCode.InvalidRequest;
        }

        if (message.Epoch < State.Epoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        return !(to with { Id = to.Id < 0 ? SelfId : to.Id }).Matches(Settings.Self.Key) ? ErrorCode.InvalidVoterKey : ErrorCode.None;
    }
}
