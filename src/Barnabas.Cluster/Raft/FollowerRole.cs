using Barnabas.Base;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// Replicates the log of the epoch's leader. A voter starts an election after the fetch timeout; an observer keeps waiting for a leader.
/// Owned by its node.
/// </summary>
internal sealed class FollowerRole(RaftNode node, QuorumState state) : RaftRole(node)
{
    private bool _hearsLeader;

    public override string Name => Node.IsVoter ? "follower" : "observer";

    public override bool HearsLeader => _hearsLeader;

    public override void Enter(long nowMs)
    {
        Check.That(state.LeaderId >= 0 && state.LeaderId != Node.SelfId);
        if (state != Node.State)
        {
            Node.Store(state);
        }

        Wait(nowMs);
    }

    public override void Due(long nowMs)
    {
        if (Node.MayLead)
        {
            Node.Become(new ProspectiveRole(Node), nowMs);
            return;
        }

        // A candidate may need the vote of an observer that does not yet know that it has become a voter.
        _hearsLeader = false;
        DueMs = long.MaxValue;
    }

    /// <summary>Called when the leader responds to a fetch.</summary>
    public void LeaderAnswered(long nowMs)
    {
        _hearsLeader = true;
        Wait(nowMs);
    }

    /// <summary>Restarts the fetch timeout. The leader is alive, but may not be reachable for fetches.</summary>
    public void Wait(long nowMs) => DueMs = nowMs + Node.Setup.Times.FetchMs;

    /// <summary>Called when the leader's address refuses connections.</summary>
    public void LeaderRefused(long nowMs)
    {
        if (_hearsLeader)
        {
            LeaderLeft(isSuccessor: false, nowMs);
        }
    }

    /// <summary>
    /// Called when the leader resigns. The preferred successor starts an election immediately, and the other voters after a random backoff.
    /// </summary>
    public void LeaderLeft(bool isSuccessor, long nowMs)
    {
        _hearsLeader = false;
        DueMs = isSuccessor ? nowMs : nowMs + Node.Draw(Node.Setup.Times.BackoffMsMax);
    }
}
