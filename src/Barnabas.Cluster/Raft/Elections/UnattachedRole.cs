namespace Barnabas.Cluster.Raft.Elections;

/// <summary>
/// Knows an epoch but no leader to follow. Every node starts in this role, and returns to it when it sees a newer epoch, votes for another
/// node, or steps down.
/// </summary>
internal sealed class UnattachedRole(RaftNode node, QuorumState state) : RaftRole(node)
{
    public override string Name => "unattached";

    public override void Enter(long nowMs)
    {
        if (state != Node.State)
        {
            Node.Store(state);
        }

        // A sole voter does not need to wait for other nodes.
        if (Node.IsVoter && Node.MayLead && Node.Voters.Majority == 1)
        {
            Node.TransitionTo(new CandidateRole(Node), nowMs);
            return;
        }

        if (Node.MayLead)
        {
            DueMs = nowMs + Node.NextElectionTimeoutMs();
        }

        if (Node.StoredOffset < Node.EndOffset)
        {
            // The log found at startup may be only in the page cache, so it must be flushed before it counts as durable.
            Node.Emit(RaftEffectKind.Sync);
        }
    }

    public override void OnTimeout(long nowMs) => Node.TransitionTo(new ProspectiveRole(Node), nowMs);
}
