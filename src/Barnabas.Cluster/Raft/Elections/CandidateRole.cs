namespace Barnabas.Cluster.Raft.Elections;

/// <summary>
/// Votes for itself in a new epoch and requests the other voters' votes. Both its vote and an election win are persisted before they take
/// effect. A single voter persists both in one write.
/// </summary>
internal sealed class CandidateRole(RaftNode node) : ElectionRole(node)
{
    public override string Name => "candidate";

    protected override bool IsPreVote => false;

    public override void Enter(long nowMs)
    {
        var epoch = Node.State.Epoch + 1;
        if (Node is { IsVoter: true, Voters.Majority: 1 })
        {
            Granted.Add(Node.SelfId);
            Node.Store(new QuorumState(epoch, Node.SelfId, null));
            return;
        }

        Node.Store(new QuorumState(epoch, -1, Node.Settings.Self.Key));
        RequestVotes(nowMs);
    }

    public override void OnTimeout(long nowMs) => Node.TransitionTo(new ProspectiveRole(Node), nowMs);

    public override void OnStateStored(long nowMs)
    {
        if (Node.State.LeaderId == Node.SelfId)
        {
            Node.TransitionTo(new LeaderRole(Node, Granted), nowMs);
        }
        else
        {
            VoteForSelf(nowMs);
        }
    }

    protected override void Win(long nowMs)
    {
        DueMs = long.MaxValue;
        Node.Store(new QuorumState(Node.State.Epoch, Node.SelfId, null));
    }
}
