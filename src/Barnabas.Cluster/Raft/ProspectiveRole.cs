namespace Barnabas.Cluster.Raft;

/// <summary>
/// Repeatedly requests pre-votes after losing contact with the leader. A pre-vote changes no state, so a partitioned node cannot end the
/// epoch of a leader that the others still follow.
/// </summary>
internal sealed class ProspectiveRole(RaftNode node) : ElectionRole(node)
{
    public override string Name => "prospective";

    protected override bool IsPreVote => true;

    public override void Enter(long nowMs) => Due(nowMs);

    public override void Due(long nowMs)
    {
        Ask(nowMs);
        GrantOwn(nowMs);
    }

    protected override void Win(long nowMs) => Node.Become(new CandidateRole(Node), nowMs);
}
