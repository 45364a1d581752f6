using Barnabas.Base;

namespace Barnabas.Cluster.Raft.Elections;

/// <summary>
/// Replicates the log of the epoch's leader. A voter starts an election after the fetch timeout; an observer keeps waiting for a leader.
/// Owned by its node.
/// </summary>
internal sealed class FollowerRole(RaftNode node, QuorumState state) : RaftRole(node)
{
    private bool _hasLiveLeader;

    public override string Name => Node.IsVoter ? "follower" : "observer";

    public override bool HasLiveLeader => _hasLiveLeader;

    public override void Enter(long nowMs)
    {
        Check.That(state.LeaderId >= 0 && state.LeaderId != Node.SelfId);
        if (state != Node.State)
        {
            Node.Store(state);
        }

        ResetFetchTimeout(nowMs);
    }

    public override void OnTimeout(long nowMs)
    {
        if (Node.MayLead)
        {
            Node.TransitionTo(new ProspectiveRole(Node), nowMs);
            return;
        }

        // Allow pre-votes again, because a candidate may need the vote of an observer that does not yet know that it has become a voter.
        _hasLiveLeader = false;
        DueMs = long.MaxValue;
    }

    /// <summary>Called when the leader responds to a fetch.</summary>
    public void OnLeaderResponse(long nowMs)
    {
        _hasLiveLeader = true;
        ResetFetchTimeout(nowMs);
    }

    /// <summary>
    /// Restarts the fetch timeout without marking the leader as live, because a leader that sends requests may still be unreachable for
    /// fetches.
    /// </summary>
    public void ResetFetchTimeout(long nowMs) => DueMs = nowMs + Node.Settings.Timeouts.FetchMs;

    /// <summary>
    /// Called when the leader's address refuses connections. All voters notice that at about the same time, so they take turns in the
    /// order of their IDs, which avoids a split vote sooner than a random backoff would.
    /// </summary>
    public void OnConnectionRefused(long nowMs)
    {
        if (_hasLiveLeader)
        {
            // Even the first voter waits, because the others reject pre-votes until they have noticed too.
            var rank = Node.Voters.Voters.Count(voter => voter.Key.Id < Node.SelfId && voter.Key.Id != state.LeaderId);
            _hasLiveLeader = false;
            DueMs = nowMs + (Node.Settings.Timeouts.MaxBackoffMs * (1 + (2 * rank)) / 10);
        }
    }

    /// <summary>
    /// Called when the leader resigns. The preferred successor starts an election immediately, and the other voters after a random backoff.
    /// </summary>
    public void OnLeaderResigned(bool isSuccessor, long nowMs)
    {
        _hasLiveLeader = false;
        DueMs = isSuccessor ? nowMs : nowMs + Node.NextRandom(Node.Settings.Timeouts.MaxBackoffMs);
    }
}
