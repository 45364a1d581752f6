using Barnabas.Base;

namespace Barnabas.Cluster.Raft;

/// <summary>
/// Knows who leads the epoch, and copies its log. A voter that has no answer for too long looks for another leader; a node without a vote is an
/// observer, and waits for one. Owned by its node.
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

        // A voter may need the vote of an observer that does not know yet that it has one.
        _hearsLeader = false;
        DueMs = long.MaxValue;
    }

    /// <summary>The leader has answered a fetch.</summary>
    public void LeaderAnswered(long nowMs)
    {
        _hearsLeader = true;
        Wait(nowMs);
    }

    /// <summary>The leader lives, but it is not known whether it can be followed.</summary>
    public void Wait(long nowMs) => DueMs = nowMs + Node.Setup.Times.FetchMs;

    /// <summary>Nobody listens where the leader did.</summary>
    public void LeaderRefused(long nowMs)
    {
        if (_hearsLeader)
        {
            LeaderLeft(isSuccessor: false, nowMs);
        }
    }

    /// <summary>The leader has resigned: who should succeed it tries at once, the others in case that fails.</summary>
    public void LeaderLeft(bool isSuccessor, long nowMs)
    {
        _hearsLeader = false;
        DueMs = isSuccessor ? nowMs : nowMs + Node.Draw(Node.Setup.Times.BackoffMsMax);
    }
}
