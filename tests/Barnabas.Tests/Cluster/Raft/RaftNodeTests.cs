using Barnabas.Base;
using Barnabas.Cluster.Raft;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.Raft;

public sealed class RaftNodeTests
{
    private static readonly Voter Self = new(new ReplicaKey(1, new Uuid(7, 7)), [new VoterEndpoint("CONTROLLER", "h", 9093)], 0, 1);
    private static readonly Voter Other = Self with { Key = new ReplicaKey(2, new Uuid(8, 8)) };
    private static readonly VoterSet Alone = new([Self]);
    private static readonly VoterSet Three = new([Self, Other, Self with { Key = new ReplicaKey(3, new Uuid(9, 9)) }]);

    [Fact]
    public void Single_voter_leads_once_its_vote_is_durable_and_commits_durable_entries()
    {
        var node = Node(Alone);
        node.Start(0);
        Assert.Equal(new QuorumState(4, 1, null), Assert.Single(DrainEffects(node, RaftEffectKind.StoreState)).State);
        Assert.False(node.IsLeader);

        node.OnStateStored(0);
        Assert.True(node.IsLeader);
        var effects = DrainEffects(node);
        Assert.Equal([RaftEffectKind.Append, RaftEffectKind.Sync, RaftEffectKind.Lead], effects.ConvertAll(effect => effect.Kind));
        Assert.Equal(["LeaderChange"], ReadControlTypes(effects[0].Batch.Span));
        Assert.Equal((11, 5), (node.EndOffset, node.HighWatermark));

        node.OnAppended(3);
        Assert.Equal(14, node.EndOffset);
        node.OnLogStored(11, 0);
        Assert.Equal(11, DrainEffects(node, RaftEffectKind.Commit)[^1].Offset);
        node.OnLogStored(14, 0);
        Assert.Equal(14, DrainEffects(node, RaftEffectKind.Commit)[^1].Offset);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Voter_that_is_catching_up_requests_no_votes(bool isCatchingUp)
    {
        var node = Node(Three);
        node.IsCatchingUp = isCatchingUp;
        node.Start(0);
        for (var nowMs = 0; nowMs < 60_000; nowMs += 100)
        {
            node.Tick(nowMs);
        }

        Assert.Equal(isCatchingUp, DrainEffects(node, RaftEffectKind.Send).Count == 0);
    }

    [Fact]
    public void Voters_from_the_bootstrap_snapshot_are_appended_in_the_first_epoch()
    {
        var node = Leading(Alone, votersOffset: -1);
        Assert.Equal(["LeaderChange", "KRaftVersion", "KRaftVoters"], ReadControlTypes(DrainEffects(node)[0].Batch.Span));
        Assert.Equal(13, node.EndOffset);
    }

    [Fact]
    public void Changed_endpoint_is_appended_once_after_the_first_commit()
    {
        var node = Leading(new VoterSet([Self with { Endpoints = [new VoterEndpoint("CONTROLLER", "old", 1)] }]));
        Assert.Single(DrainEffects(node, RaftEffectKind.Append));
        node.OnLogStored(11, 0);
        Assert.Equal(["KRaftVoters"], ReadControlTypes(Assert.Single(DrainEffects(node, RaftEffectKind.Append)).Batch.Span));
        Assert.Equal("h", node.Voters.Voters[0].Endpoints[0].Host);
        node.OnLogStored(12, 0);
        Assert.Empty(DrainEffects(node, RaftEffectKind.Append));
    }

    [Fact]
    public void Observer_or_one_of_several_voters_does_not_elect_itself()
    {
        var observer = Node(new VoterSet([Self with { Key = new ReplicaKey(2, new Uuid(8, 8)) }]));
        observer.Start(0);
        Assert.Equal(RaftEffectKind.Sync, Assert.Single(DrainEffects(observer)).Kind);
        var two = Node(new VoterSet([Self, Self with { Key = new ReplicaKey(2, new Uuid(8, 8)) }]));
        two.Start(0);
        Assert.Equal(RaftEffectKind.Sync, Assert.Single(DrainEffects(two)).Kind);
        Assert.Equal("unattached", two.Role);
    }

    [Fact]
    public void Static_voters_apply_if_the_log_has_no_voters()
    {
        var voters = new VoterSet([Self with { Key = new ReplicaKey(1, Uuid.Zero) }]);
        var node = new RaftNode(new RaftSettings(Self, voters), new RaftStart(QuorumState.Initial, 0, 0, new VoterHistory(), 0));
        Elect(node);
        Assert.True(node.IsLeader);
        Assert.Equal(["LeaderChange"], ReadControlTypes(DrainEffects(node)[0].Batch.Span));
    }

    [Fact]
    public void Resigned_node_stops_leading()
    {
        var node = Leading(Alone);
        DrainEffects(node);
        node.Resign(0);
        Assert.Equal(RaftEffectKind.StopLeading, Assert.Single(DrainEffects(node)).Kind);
        node.OnLogStored(11, 0);
        node.OnEpochSeen(9, -1, 0);
        Assert.Equal((5, -1), (node.HighWatermark, node.LeaderEpoch));
        Assert.Null(node.Next());
    }

    [Fact]
    public void Effects_of_a_state_change_wait_until_it_is_stored()
    {
        var node = Leading(Alone);
        DrainEffects(node);
        node.OnEpochSeen(7, -1, 0);
        Assert.Equal(RaftEffectKind.StopLeading, node.Next()!.Kind);
        Assert.Equal(new QuorumState(7, -1, null), node.Next()!.State);
        Assert.Null(node.Next());
        node.OnStateStored(0);
        Assert.Equal(new QuorumState(8, 1, null), node.Next()!.State);
        Assert.Null(node.Next());
    }

    [Fact]
    public void Storing_an_earlier_state_does_not_make_a_vote_durable()
    {
        var node = Leading(Alone);
        DrainEffects(node);
        node.OnEpochSeen(7, -1, 0);
        Assert.Equal([null, 7], DrainEffects(node).ConvertAll(effect => effect.State?.Epoch));
        node.OnStateStored(0);
        Assert.False(node.IsLeader);
        DrainEffects(node);
        node.OnStateStored(0);
        Assert.Equal(8, node.LeaderEpoch);
        Assert.Equal(
            [RaftEffectKind.Append, RaftEffectKind.Sync, RaftEffectKind.Lead],
            DrainEffects(node).ConvertAll(effect => effect.Kind)
        );
    }

    [Fact]
    public void Truncation_lowers_the_stored_offset_and_syncs_the_remaining_log()
    {
        var node = Node(new VoterSet([Self, Self with { Key = new ReplicaKey(2, new Uuid(8, 8)) }]));
        node.OnLogTruncated(8, 2);
        Assert.Equal((8, 2, 0), (node.EndOffset, node.LastEpoch, node.StoredOffset));
        Assert.Equal(RaftEffectKind.Sync, Assert.Single(DrainEffects(node)).Kind);
        node.OnLogStored(8, 0);
        node.OnLogTruncated(6, 2);
        Assert.Equal((6, 6), (node.EndOffset, node.StoredOffset));
        Assert.Null(node.Next());
    }

    [Fact]
    public void Vote_is_granted_once_and_only_after_it_is_durable()
    {
        var node = Node(Three);
        node.Start(0);
        node.OnLogStored(10, 0);
        DrainEffects(node);
        var replies = new List<RaftReply>();
        node.HandleRequest(new VoteMessage(4, Other.Key, 3, 10, IsPreVote: false), Self.Key, replies.Add, 0);
        Assert.Equal(new QuorumState(4, -1, Other.Key), node.Next()!.State);
        Assert.Null(node.Next());
        node.OnStateStored(0);
        node.HandleRequest(new VoteMessage(4, new ReplicaKey(3, new Uuid(9, 9)), 3, 12, IsPreVote: false), Self.Key, replies.Add, 0);
        DeliverReplies(node);
        Assert.Equal([(ErrorCode.None, 4, true), (ErrorCode.None, 4, false)], replies.ConvertAll(r => (r.Error, r.Epoch, r.IsGranted)));
    }

    [Fact]
    public void Follower_rejects_pre_votes_until_its_leader_resigns()
    {
        var node = Node(Three);
        node.Start(0);
        node.OnLogStored(10, 0);
        Assert.True(node.OnEpochSeen(4, 2, 0));
        Assert.Equal("follower", node.Role);
        DrainEffects(node);
        node.OnStateStored(0);
        Assert.True(node.OnLeaderResponse(4, 2, 500));
        Assert.False(node.OnLeaderResponse(4, 3, 500));
        Assert.Equal(2500, node.NextDueMs);
        var replies = new List<RaftReply>();
        var request = new VoteMessage(4, new ReplicaKey(3, new Uuid(9, 9)), 3, 10, IsPreVote: true);
        node.HandleRequest(request, Self.Key, replies.Add, 600);
        node.HandleRequest(new EndEpochMessage(4, Other.Key, [Self.Key]), Self.Key, _ => { }, 700);
        node.HandleRequest(request, Self.Key, replies.Add, 700);
        DeliverReplies(node);
        Assert.Equal([false, true], replies.ConvertAll(reply => reply.IsGranted));
        node.Tick(700);
        Assert.Equal("prospective", node.Role);
        Assert.Equal([2, 3], DrainEffects(node, RaftEffectKind.Send).ConvertAll(effect => effect.To!.Key.Id));
    }

    [Fact]
    public void Leader_announced_before_the_start_is_followed()
    {
        var node = Node(Three);
        node.HandleRequest(new BeginEpochMessage(4, Other.Key), Self.Key, _ => { }, 0);
        node.Start(0);
        DrainEffects(node);
        node.OnStateStored(0);
        Assert.Single(DrainEffects(node, RaftEffectKind.Sync));
        node.OnLogStored(10, 0);
        Assert.Equal(("follower", true), (node.Role, node.IsIdle));
    }

    [Fact]
    public void Voter_changes_are_serialized_and_wait_for_the_leaders_first_commit()
    {
        var node = Leading(Alone);
        node.OnFetch(Other.Key, 11, 0);
        Assert.Equal(ErrorCode.RequestTimedOut, node.VoterChanges!.Add(Other, 0).Error);
        node.OnLogStored(11, 0);
        Assert.Equal(ErrorCode.RequestTimedOut, node.VoterChanges.Add(Other, 9000).Error);
        Assert.Equal(ErrorCode.None, node.VoterChanges.Add(Other, 0).Error);
        Assert.Equal([1, 2], node.Voters.Voters.Select(voter => voter.Key.Id));
        node.OnLogStored(12, 0);
        Assert.Equal((11, ErrorCode.RequestTimedOut), (node.HighWatermark, node.VoterChanges.Remove(Self.Key, 0).Error));
        node.OnFetch(Other.Key, 12, 0);
        Assert.Equal((12, ErrorCode.None), (node.HighWatermark, node.VoterChanges.Remove(Self.Key, 0).Error));
        node.OnLogStored(13, 0);
        Assert.Equal((12, true), (node.HighWatermark, node.IsLeader));
        DrainEffects(node);
        node.OnFetch(Other.Key, 13, 0);
        Assert.Equal(
            [RaftEffectKind.Commit, RaftEffectKind.Send, RaftEffectKind.StopLeading],
            DrainEffects(node).ConvertAll(effect => effect.Kind)
        );
        Assert.Equal((false, long.MaxValue), (node.IsVoter, node.NextDueMs));
    }

    [Theory, InlineData(2_999, true), InlineData(3_000, false)]
    public void Fetch_after_the_check_quorum_timeout_does_not_keep_the_leadership(long nowMs, bool leads)
    {
        var node = Leading(Alone);
        node.OnLogStored(11, 0);
        node.OnFetch(Other.Key, 11, 0);
        node.VoterChanges!.Add(Other, 0);
        node.OnFetch(Other.Key, 12, nowMs);
        node.Tick(nowMs);
        Assert.Equal(leads, node.IsLeader);
    }

    [Fact]
    public void Truncation_reverts_a_truncated_voter_change()
    {
        var node = Node(Three);
        node.Start(0);
        Assert.True(node.OnEpochSeen(5, 2, 0));
        node.Quorum.Add(10, Alone);
        node.OnReplicated(11, 5, 5);
        Assert.Same(Alone, node.Voters);
        node.OnLogTruncated(10, 3);
        Assert.Same(Three, node.Voters);
    }

    private static void DeliverReplies(RaftNode node) =>
        DrainEffects(node, RaftEffectKind.Reply).ForEach(effect => effect.Respond!(effect.Reply!));

    private static RaftNode Node(VoterSet voters, long votersOffset = 2)
    {
        var quorum = new VoterHistory();
        quorum.Add(votersOffset, 1);
        quorum.Add(votersOffset, voters);
        return new RaftNode(new RaftSettings(Self, VoterSet.Empty), new RaftStart(new QuorumState(3, 1, null), 10, 3, quorum, 5));
    }

    private static RaftNode Leading(VoterSet voters, long votersOffset = 2)
    {
        var node = Node(voters, votersOffset);
        Elect(node);
        return node;
    }

    private static void Elect(RaftNode node)
    {
        node.Start(0);
        DrainEffects(node);
        node.OnStateStored(0);
    }

    private static List<RaftEffect> DrainEffects(RaftNode node, RaftEffectKind kind) =>
        DrainEffects(node).FindAll(effect => effect.Kind == kind);

    private static List<RaftEffect> DrainEffects(RaftNode node)
    {
        var taken = new List<RaftEffect>();
        while (node.Next() is { } effect)
        {
            taken.Add(effect);
        }

        return taken;
    }

    private static List<string> ReadControlTypes(ReadOnlySpan<byte> batch)
    {
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        Assert.True(header.IsControl);
        var found = new List<string>();
        var records = new RecordReader(batch, header);
        while (records.TryRead(out var record))
        {
            Assert.True(ControlRecords.TryReadType(record.Key, out var type));
            found.Add(type.ToString());
        }

        return found;
    }
}
