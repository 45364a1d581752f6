namespace Barnabas.Cluster.Raft.Elections;

/// <summary>Requests votes or pre-votes from a majority of the voters. Owned by its node.</summary>
internal abstract class ElectionRole(RaftNode node) : RaftRole(node)
{
    private readonly HashSet<int> _rejected = [];

    /// <summary>The voters that granted their vote, including this node.</summary>
    protected HashSet<int> Granted { get; } = [];

    /// <summary>Whether this is a pre-vote, which is not binding.</summary>
    protected abstract bool IsPreVote { get; }

    public override void OnVoteResponse(VoteMessage vote, ReplicaKey from, bool isGranted, long nowMs)
    {
        if (vote.IsPreVote != IsPreVote || Node.Voters.Find(from) is null)
        {
            return;
        }

        if (isGranted)
        {
            Grant(from.Id, nowMs);
        }
        else if (_rejected.Add(from.Id) && _rejected.Count == Node.Voters.Voters.Length - Node.Voters.Majority + 1)
        {
            // The election is lost. Back off for a random time, so that the same candidates do not collide again.
            DueMs = Math.Min(DueMs, nowMs + Node.NextRandom(Node.Settings.Timeouts.MaxBackoffMs));
        }
    }

    protected void RequestVotes(long nowMs)
    {
        Granted.Clear();
        _rejected.Clear();
        DueMs = nowMs + Node.NextElectionTimeoutMs();
        Node.Broadcast(new VoteMessage(Node.State.Epoch, Node.Settings.Self.Key, Node.LastEpoch, Node.EndOffset, IsPreVote));
    }

    protected void VoteForSelf(long nowMs)
    {
        if (Node.IsVoter)
        {
            Grant(Node.SelfId, nowMs);
        }
    }

    protected void Grant(int id, long nowMs)
    {
        if (Granted.Add(id) && Granted.Count == Node.Voters.Majority)
        {
            Win(nowMs);
        }
    }

    protected abstract void Win(long nowMs);
}
