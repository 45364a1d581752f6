namespace Barnabas.Cluster.Raft.Elections;

/// <summary>The final role of a node, which no longer takes part in the quorum until its process restarts.</summary>
internal sealed class ResignedRole(RaftNode node) : RaftRole(node)
{
    public override string Name => "resigned";

    public override void Enter(long nowMs) { }
}
