using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft.Elections;

/// <summary>
/// Leads an epoch: writes the leader change record, accepts the controller's records, and commits what a majority of voters has persisted.
/// It steps down if a majority stops fetching, because another leader may exist. Owned by its node.
/// </summary>
internal sealed class LeaderRole : RaftRole
{
    private readonly IReadOnlySet<int> _electedBy;
    private long _epochStart,
        _sinceMs,
        _nextAnnouncementMs;
    private bool _needsVoterUpdate;

    public LeaderRole(RaftNode node, IReadOnlySet<int> electedBy)
        : base(node)
    {
        _electedBy = electedBy;
        VoterChanges = new VoterChanges(node, this);
    }

    public override string Name => "leader";

    public override bool HasLiveLeader => true;

    public override long DueMs => Math.Min(_nextAnnouncementMs, GetCheckQuorumDeadlineMs());

    /// <summary>The progress of each follower and observer.</summary>
    public FollowerLogs Followers { get; } = new();

    public VoterChanges VoterChanges { get; }

    /// <summary>Whether a record of this epoch is committed, and with it all records of earlier leaders.</summary>
    public bool HasCommitted => Node.HighWatermark > _epochStart;

    /// <summary>Returns whether a majority has been silent for so long that the next timeout ends the leadership.</summary>
    public bool HasLostQuorum(long nowMs) => nowMs >= GetCheckQuorumDeadlineMs();

    public override void Enter(long nowMs)
    {
        Check.That(Node.State.LeaderId == Node.SelfId);
        _epochStart = Node.EndOffset;
        _sinceMs = nowMs;
        var writesVoters = !Node.Quorum.VotersAreInLog && Node.KRaftVersion > 0;
        if (writesVoters)
        {
            // Copy the voter set from the bootstrap snapshot into the log, with this node's current address. The voters record is the third
            // record of this batch.
            Node.Quorum.Add(Node.EndOffset + 2, Node.Voters.With(Node.Settings.Self));
        }

        _needsVoterUpdate = Node.KRaftVersion > 0 && Node.Voters.Find(Node.Settings.Self.Key)?.IsEquivalentTo(Node.Settings.Self) == false;
        WriteControl(nowMs, batch =>
        {
            ControlRecords.Append(batch, nowMs, ControlRecordType.LeaderChange, CreateLeaderChange(), 0);
            if (writesVoters)
            {
                var version = new KRaftVersionRecord { KRaftVersion = Node.KRaftVersion };
                ControlRecords.Append(batch, nowMs, ControlRecordType.KRaftVersion, version, 0);
                ControlRecords.Append(batch, nowMs, ControlRecordType.KRaftVoters, Node.Voters.ToRecord(), 0);
            }
        });
        Node.Emit(RaftEffectKind.Lead);
        AnnounceLeadership(nowMs);
    }

    public override void Leave() => Node.Emit(RaftEffectKind.StopLeading);

    public override void OnTimeout(long nowMs)
    {
        if (HasLostQuorum(nowMs))
        {
            StepDown(nowMs);
            return;
        }

        AnnounceLeadership(nowMs);
    }

    /// <summary>Sends EndQuorumEpoch to the other voters, with the most up-to-date successors first.</summary>
    public void Resign()
    {
        var others = Node.Voters.Voters.Select(voter => voter.Key).Where(key => key.Id != Node.SelfId);
        Node.Broadcast(
            new EndEpochMessage(
                Node.State.Epoch,
                Node.Settings.Self.Key,
                [.. others.OrderByDescending(key => Followers.Find(key)?.EndOffset ?? -1)]
            )
        );
    }

    /// <summary>Appends a new voter set, which takes effect immediately, and sends BeginQuorumEpoch to any new voter.</summary>
    public void ChangeVoters(VoterSet voters, long nowMs, short? kraftVersion = null)
    {
        // Before the leader commits in its epoch, a previous leader's voter change could still commit, and two majorities could be
        // disjoint.
        Check.That(HasCommitted);
        if (kraftVersion is { } level)
        {
            Node.Quorum.Add(Node.EndOffset, level);
        }

        Node.Quorum.Add(Node.EndOffset + (kraftVersion is null ? 0 : 1), voters);
        WriteControl(nowMs, batch =>
        {
            if (kraftVersion is { } level)
            {
                ControlRecords.Append(batch, nowMs, ControlRecordType.KRaftVersion, new KRaftVersionRecord { KRaftVersion = level }, 0);
            }

            ControlRecords.Append(batch, nowMs, ControlRecordType.KRaftVoters, voters.ToRecord(), 0);
        });
        AnnounceLeadership(nowMs);
    }

    /// <summary>Records a fetch, which confirms that the replica has persisted everything below <paramref name="offset"/>.</summary>
    public void OnFetch(ReplicaKey key, long offset, long nowMs)
    {
        // A fetch that was queued during a pause of this node does not show that its sender still follows.
        if (HasLostQuorum(nowMs))
        {
            return;
        }

        var isVoter = Node.Voters.Find(key) is not null;
        Followers.OnFetch(key, offset, Node.EndOffset, nowMs, isVoter);
        if (isVoter)
        {
            OnLogStored(nowMs);
        }
    }

    public override void OnLogStored(long nowMs)
    {
        var committed = GetCommittedOffset();
        if (committed <= _epochStart)
        {
            return;
        }

        Node.Commit(committed);
        if (_needsVoterUpdate)
        {
            // The voter set may change only once the leader has committed in its epoch.
            _needsVoterUpdate = false;
            ChangeVoters(Node.Voters.With(Node.Settings.Self), nowMs);
        }
        else if (!Node.IsVoter && !Node.HasUncommittedVoterChange)
        {
            // This leader's removal from the voter set is now committed.
            StepDown(nowMs);
        }
    }

    /// <summary>Ends the leadership, and lets the other voters elect a successor.</summary>
    public void StepDown(long nowMs)
    {
        Resign();
        Node.TransitionTo(new UnattachedRole(Node, Node.State), nowMs);
    }

    /// <summary>Returns the highest offset that a majority of the voters has persisted.</summary>
    private long GetCommittedOffset() => GetMajorityValue(Node.StoredOffset, log => log?.EndOffset ?? 0);

    /// <summary>Returns the check-quorum deadline, at which a majority has been silent for too long. A single voter has none.</summary>
    private long GetCheckQuorumDeadlineMs()
    {
        var lastFetchMs = GetMajorityValue(long.MaxValue, log => Math.Max(_sinceMs, log?.FetchedMs ?? 0));
        return lastFetchMs == long.MaxValue ? lastFetchMs : lastFetchMs + Node.Settings.Timeouts.CheckQuorumMs;
    }

    /// <summary>Returns the highest value that a majority of the voters has reached.</summary>
    private long GetMajorityValue(long localValue, Func<FollowerLog?, long> getFollowerValue)
    {
        var reached = new List<long>();
        foreach (var voter in Node.Voters.Voters)
        {
            reached.Add(voter.Key.Matches(Node.Settings.Self.Key) ? localValue : getFollowerValue(Followers.Find(voter.Key)));
        }

        reached.Sort();
        return reached[^Node.Voters.Majority];
    }

    // Sends BeginQuorumEpoch, except to voters that fetched recently and so know the leader.
    private void AnnounceLeadership(long nowMs)
    {
        var lateMs = Node.Settings.Timeouts.AnnouncementIntervalMs;
        Node.Broadcast(new BeginEpochMessage(Node.State.Epoch, Node.Settings.Self.Key), voter =>
            nowMs - (Followers.Find(voter.Key)?.FetchedMs ?? nowMs - lateMs) >= lateMs
        );
        _nextAnnouncementMs = Node.Voters.Voters.Length > 1 ? nowMs + lateMs : long.MaxValue;
    }

    private LeaderChangeMessage CreateLeaderChange()
    {
        var message = new LeaderChangeMessage { LeaderId = Node.SelfId };
        foreach (var voter in Node.Voters.Voters)
        {
            message.Voters.Add(new LeaderChangeMessage.Voter { VoterId = voter.Key.Id });
        }

        message.GrantingVoters = [.. _electedBy.Order().Select(id => new LeaderChangeMessage.Voter { VoterId = id })];
        return message;
    }

    private void WriteControl(long nowMs, Action<RecordBatchBuilder> records)
    {
        using var bytes = new ByteWriter();
        var count = MetadataBatches.WriteControl(bytes, Node.EndOffset, Node.State.Epoch, records);
        Node.Write(bytes.Written.ToArray(), count);
    }
}
