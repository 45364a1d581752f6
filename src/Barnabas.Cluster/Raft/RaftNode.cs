using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// One node of the KRaft quorum as a state machine: calls go in, <see cref="RaftEffect"/>s come out, nothing is done. Owned by the metadata
/// loop. What it may and may not do in an epoch is the business of its <see cref="RaftRole"/>. Its time only has to go on steadily.
/// </summary>
public sealed class RaftNode
{
    private readonly Queue<RaftEffect> _effects = new();
    private readonly Randomness _randomness;
    private readonly UnattachedRole _first;
    private QuorumState? _storing;
    private RaftRole _role;

    /// <summary>A node as it starts; <see cref="Start"/> sets it going.</summary>
    public RaftNode(RaftSetup setup, RaftStart start)
    {
        Setup = setup;
        State = start.State.Epoch >= start.LastEpoch ? start.State : new QuorumState(start.LastEpoch, -1, null);
        EndOffset = start.EndOffset;
        HighWatermark = start.HighWatermark;
        LastEpoch = start.LastEpoch;
        Quorum = start.Quorum;
        _randomness = new Randomness(setup.Seed);
        _role = _first = new UnattachedRole(this, State);
    }

    /// <summary>Who this node is.</summary>
    public RaftSetup Setup { get; }

    /// <summary>The newest epoch, its leader and this node's vote; on disk, or on its way there with nothing done by it yet.</summary>
    public QuorumState State { get; private set; }

    /// <summary>What the log says of the quorum. Who appends another leader's batches adds what they say.</summary>
    public VoterHistory Quorum { get; }

    /// <summary>The voters, by the last record about them or by the configuration.</summary>
    public VoterSet Voters => Quorum.Voters.Voters.Length > 0 ? Quorum.Voters : Setup.StaticVoters;

    /// <summary>The level of the quorum's own records: from 1 on, voters are in the log.</summary>
    public short KRaftVersion => Quorum.KRaftVersion;

    /// <summary>The offset of the next record.</summary>
    public long EndOffset { get; private set; }

    /// <summary>Epoch of the last record.</summary>
    public int LastEpoch { get; private set; }

    /// <summary>All below is known to be durable on this node; 0 before the first sync.</summary>
    public long StoredOffset { get; private set; }

    /// <summary>All below is known to be committed; at first what the newest snapshot covers.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>
    /// What others are told of it: -1 until a new leader has committed something. They may have heard of more from the leader before.
    /// </summary>
    public long ToldHighWatermark => _role is LeaderRole { HasCommitted: false } ? -1 : HighWatermark;

    /// <summary>Who follows this node's log; null unless it leads.</summary>
    public FollowerLogs? Followers => (_role as LeaderRole)?.Followers;

    /// <summary>Takes wishes to change the voters; null unless this node leads.</summary>
    public VoterChanges? VoterChanges => (_role as LeaderRole)?.VoterChanges;

    /// <summary>True while the newest record about the voters, which counts, is not known to be committed.</summary>
    public bool ChangesVoters => Quorum.VotersOffset >= HighWatermark;

    /// <summary>The role's name: for DescribeQuorum, metrics and logs.</summary>
    public string Role => _role.Name;

    /// <summary>True when this node may append.</summary>
    public bool IsLeader => _role is LeaderRole;

    /// <summary>The epoch that this node leads, or -1.</summary>
    public int LeaderEpoch => IsLeader ? State.Epoch : -1;

    /// <summary>True when nothing is being made durable: a follower may ask for more.</summary>
    public bool IsAtRest => _storing is null && _effects.Count == 0 && StoredOffset == EndOffset;

    /// <summary>When <see cref="Tick"/> has to be called; <see cref="long.MaxValue"/> for never.</summary>
    public long NextDueMs => _role.DueMs;

    internal int SelfId => Setup.Self.Key.Id;

    /// <summary>True when this node has a vote.</summary>
    public bool IsVoter => Voters.Find(Setup.Self.Key) is not null;

    /// <summary>
    /// True when this node may be elected: it has a vote, or had one until a record that may not be committed yet. Then it may be the only one that
    /// has all of the log, and be needed until others have that record.
    /// </summary>
    internal bool MayLead => IsVoter || (ChangesVoters && Quorum.Before(Quorum.VotersOffset).Voters.Find(Setup.Self.Key) is not null);

    /// <summary>Begins: the only voter of a quorum elects itself at once. Other nodes may have spoken to this one before.</summary>
    public void Start(long nowMs)
    {
        if (_role == _first)
        {
            _role.Enter(nowMs);
        }
        else
        {
            // As the first role does: until then this node is not at rest, and would ask its leader for nothing.
            Say(RaftEffectKind.Sync);
        }
    }

    /// <summary>Time has passed.</summary>
    public void Tick(long nowMs)
    {
        if (nowMs >= _role.DueMs)
        {
            _role.Due(nowMs);
        }
    }

    /// <summary>
    /// The next thing to do, in order. Null when there is none, and from a <see cref="RaftEffectKind.StoreState"/> until
    /// <see cref="StateStored"/>: nobody may learn of a vote that a power cut could take back.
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

    /// <summary>The state of the last <see cref="RaftEffectKind.StoreState"/> is durable.</summary>
    public void StateStored(long nowMs)
    {
        Check.That(_storing is not null);
        var isNewest = _storing == State;
        _storing = null;
        if (isNewest)
        {
            _role.StateStored(nowMs);
        }
    }

    /// <summary>
    /// Another node speaks of an epoch: where it is newer, all that this node was in its own is over. False where that cannot be, because
    /// this node knows another leader of the same epoch.
    /// </summary>
    /// <param name="epoch">The epoch.</param>
    /// <param name="leaderId">Who leads it; -1 where the other does not know.</param>
    /// <param name="nowMs">The time.</param>
    public bool EpochSeen(int epoch, int leaderId, long nowMs)
    {
        if (_role is ResignedRole || epoch < State.Epoch)
        {
            return true;
        }

        if (epoch == State.Epoch && State.LeaderId >= 0 && leaderId >= 0 && leaderId != State.LeaderId)
        {
            return false;
        }

        // Who misses the leader that others still name waits for a sign of that one itself.
        if (leaderId >= 0 && leaderId != SelfId && (epoch > State.Epoch || State.LeaderId < 0 || _role is UnattachedRole))
        {
            var isKnown = epoch == State.Epoch && leaderId == State.LeaderId;
            Become(new FollowerRole(this, isKnown ? State : new QuorumState(epoch, leaderId, null)), nowMs);
        }
        else if (epoch > State.Epoch)
        {
            Become(new UnattachedRole(this, new QuorumState(epoch, -1, null)), nowMs);
        }

        return true;
    }

    /// <summary>
    /// The leader of an epoch has answered a fetch, and may be followed. False where that is over: what it gave must not be used any more.
    /// </summary>
    public bool LeaderAnswered(int epoch, int leaderId, long nowMs)
    {
        if (!Follow(epoch, leaderId, nowMs))
        {
            return false;
        }

        ((FollowerRole)_role).LeaderAnswered(nowMs);
        return true;
    }

    /// <summary>
    /// Nobody listens where the leader of an epoch did: its process has ended. There is no need to wait until it has been silent for long.
    /// </summary>
    public void LeaderRefused(int epoch, int leaderId, long nowMs)
    {
        if (_role is FollowerRole follower && epoch == State.Epoch && leaderId == State.LeaderId)
        {
            follower.LeaderRefused(nowMs);
        }
    }

    /// <summary>A node fetches from this one, which leads: it has all below <paramref name="offset"/> on disk, and nothing else.</summary>
    public void Fetched(ReplicaKey key, long offset, long nowMs)
    {
        Check.That(offset <= EndOffset);
        ((LeaderRole)_role).Fetched(key, offset, nowMs);
    }

    /// <summary>Another node has sent a message. It is answered by an effect, once all that the answer says is durable.</summary>
    /// <param name="message">The message.</param>
    /// <param name="to">Whom it is for; no id and no directory stand for any node.</param>
    /// <param name="asker">Gets the reply.</param>
    /// <param name="nowMs">The time.</param>
    public void Take(RaftMessage message, ReplicaKey to, Action<RaftReply> asker, long nowMs)
    {
        var isGranted = false;
        var error = !message.IsPossible ? ErrorCode.InvalidRequest
            : message.Epoch < State.Epoch ? ErrorCode.FencedLeaderEpoch
            : !(to with { Id = to.Id < 0 ? SelfId : to.Id }).Matches(Setup.Self.Key) ? ErrorCode.InvalidVoterKey
            : ErrorCode.None;
        if (error == ErrorCode.None && _role is not ResignedRole)
        {
            if (message is VoteWish wish)
            {
                isGranted = wish.IsPreVote ? WouldVote(wish, nowMs) : Vote(wish, nowMs);
            }
            else if (!Hear(message, nowMs))
            {
                error = ErrorCode.InvalidRequest;
            }
        }

        var reply = new RaftReply(error, State.Epoch, State.LeaderId, isGranted);
        _effects.Enqueue(new RaftEffect(RaftEffectKind.Answer) { Reply = reply, Asker = asker });
    }

    /// <summary>Another node has answered a message of this one.</summary>
    public void Answered(RaftMessage message, ReplicaKey from, RaftReply reply, long nowMs)
    {
        if (EpochSeen(reply.Epoch, reply.LeaderId, nowMs) && message is VoteWish wish && wish.Epoch == State.Epoch)
        {
            _role.Answered(wish, from, reply.IsGranted, nowMs);
        }
    }

    /// <summary>The leader's batches were appended, up to <paramref name="endOffset"/>, and so much is committed as far as it knows.</summary>
    public void Copied(long endOffset, int lastEpoch, long highWatermark)
    {
        Check.That(_role is FollowerRole && endOffset >= EndOffset);
        if (endOffset > EndOffset)
        {
            EndOffset = endOffset;
            LastEpoch = lastEpoch;
            Say(RaftEffectKind.Sync);
        }

        Commit(Math.Min(highWatermark, endOffset));
    }

    /// <summary>A snapshot of the leader's took the place of the whole log.</summary>
    public void StartedOver(SnapshotId snapshot)
    {
        Check.That(_role is FollowerRole && snapshot.EndOffset > HighWatermark);
        EndOffset = StoredOffset = snapshot.EndOffset;
        LastEpoch = snapshot.Epoch;
        Commit(snapshot.EndOffset);
    }

    /// <summary>The log is durable up to <paramref name="endOffset"/>.</summary>
    public void LogStored(long endOffset, long nowMs)
    {
        Check.That(endOffset >= StoredOffset && endOffset <= EndOffset);
        StoredOffset = endOffset;
        _role.LogStored(nowMs);
    }

    /// <summary>
    /// The log was cut and ends at <paramref name="endOffset"/>, behind a record of <paramref name="lastEpoch"/>. Never the leader's, and never
    /// below the high watermark.
    /// </summary>
    public void LogCut(long endOffset, int lastEpoch)
    {
        Check.That(!IsLeader && endOffset >= HighWatermark && endOffset <= EndOffset);
        EndOffset = endOffset;
        LastEpoch = lastEpoch;
        Quorum.CutTo(endOffset);
        StoredOffset = Math.Min(StoredOffset, endOffset);
        if (StoredOffset < endOffset)
        {
            // A sync that was under way says nothing any more.
            Say(RaftEffectKind.Sync);
        }
    }

    /// <summary>
    /// One batch of <paramref name="count"/> records was appended to the log, built for <see cref="EndOffset"/> and the leader's epoch. Only
    /// the leader.
    /// </summary>
    public void Appended(int count)
    {
        Check.That(IsLeader && count > 0);
        Grow(count);
    }

    /// <summary>Stops taking part: nothing is appended any more. For shutdown, and after the disk failed.</summary>
    public void Resign(long nowMs)
    {
        (_role as LeaderRole)?.Resign();
        Become(new ResignedRole(this), nowMs);
    }

    internal void Become(RaftRole role, long nowMs)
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
        Check.That(state.LeaderId != SelfId || state.Epoch > State.Epoch || State.Voted == Setup.Self.Key);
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

    internal void Say(RaftEffectKind kind) => _effects.Enqueue(new RaftEffect(kind) { Offset = EndOffset });

    /// <summary>Sends a message to the other voters, or to some of them.</summary>
    internal void Tell(RaftMessage message, Func<Voter, bool>? isMeant = null)
    {
        foreach (var voter in Voters.Voters)
        {
            if (voter.Key.Id != SelfId && isMeant?.Invoke(voter) != false)
            {
                _effects.Enqueue(new RaftEffect(RaftEffectKind.Send) { Message = message, To = voter });
            }
        }
    }

    /// <summary>How long an election may take, or the silence before one: each time another, so that two nodes do not always collide.</summary>
    internal long DrawElectionMs() => Setup.Times.ElectionMs + Draw(Setup.Times.ElectionMs);

    /// <summary>A number from 1 to <paramref name="max"/>, by chance.</summary>
    internal long Draw(long max) => 1 + _randomness.Next((int)Math.Clamp(max, 1, int.MaxValue));

    private bool HasAll(VoteWish wish) => (wish.LastEpoch, wish.EndOffset).CompareTo((LastEpoch, EndOffset)) >= 0;

    private bool WouldVote(VoteWish wish, long nowMs)
    {
        EpochSeen(wish.Epoch, -1, nowMs);
        return HasAll(wish) && !_role.HearsLeader;
    }

    // One vote an epoch, and none for a log that lacks something of this one: it may be committed.
    private bool Vote(VoteWish wish, long nowMs)
    {
        if (HasAll(wish) && (wish.Epoch > State.Epoch || (State.LeaderId < 0 && State.Voted is null)))
        {
            Become(new UnattachedRole(this, new QuorumState(wish.Epoch, -1, wish.From)), nowMs);
        }
        else
        {
            EpochSeen(wish.Epoch, -1, nowMs);
        }

        return State.Epoch == wish.Epoch && State.Voted == wish.From;
    }

    // What a leader says of itself; false where another one leads the epoch.
    private bool Hear(RaftMessage message, long nowMs)
    {
        if (message.From.Id == SelfId)
        {
            return message.Epoch == State.Epoch && State.LeaderId == SelfId;
        }

        if (!EpochSeen(message.Epoch, message.From.Id, nowMs) || !Follow(message.Epoch, message.From.Id, nowMs))
        {
            return false;
        }

        var follower = (FollowerRole)_role;
        if (message is LeaderEnds end)
        {
            follower.LeaderLeft(end.Successors is [var first, ..] && first.Matches(Setup.Self.Key), nowMs);
        }
        else
        {
            follower.Wait(nowMs);
        }

        return true;
    }

    // True where this node follows that leader now.
    private bool Follow(int epoch, int leaderId, long nowMs)
    {
        if (_role is ResignedRole || epoch != State.Epoch || leaderId != State.LeaderId || leaderId < 0 || leaderId == SelfId)
        {
            return false;
        }

        if (_role is not FollowerRole)
        {
            Become(new FollowerRole(this, State), nowMs);
        }

        return true;
    }
}
