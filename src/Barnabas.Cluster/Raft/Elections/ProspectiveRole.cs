namespace Barnabas.Cluster.Raft.Elections;

/// <summary>
/// Repeatedly requests pre-votes after losing contact with the leader. A pre-vote changes no state, so a partitioned node cannot end the
/// epoch of a leader that the others still follow.
/// </summary>
internal sealed class ProspectiveRole(RaftNode node) : ElectionRole(node)
{
    public override string Name => "prospective";

    protected override bool IsPreVote => true;

    public override void Enter(long nowMs) => OnTimeout(nowMs);

    public override void OnTimeout(long nowMs)
    {
        RequestVotes(nowMs);
        VoteForSelf(nowMs);
    }

    protected override void Win(long nowMs) => Node.TransitionTo(new CandidateRole(Node), nowMs);
}
