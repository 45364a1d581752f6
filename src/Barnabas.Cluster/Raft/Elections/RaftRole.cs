namespace Barnabas.Cluster.Raft.Elections;

/// <summary>A node's role in an epoch. Each transition creates a new instance. Owned by its <see cref="RaftNode"/>.</summary>
internal abstract class RaftRole(RaftNode node)
{
    public abstract string Name { get; }

    /// <summary>The time at which <see cref="OnTimeout"/> must be called.</summary>
    public virtual long DueMs { get; protected set; } = long.MaxValue;

    /// <summary>Whether a leader is known to be alive, in which case pre-votes are rejected.</summary>
    public virtual bool HasLiveLeader => false;

    protected RaftNode Node { get; } = node;

    /// <summary>Called when the node enters the role.</summary>
    public abstract void Enter(long nowMs);

    /// <summary>Called when the node leaves the role, immediately before it enters the next.</summary>
    public virtual void Leave() { }

    /// <summary>Called when the role's timeout elapses.</summary>
    public virtual void OnTimeout(long nowMs) { }

    /// <summary>Called when the quorum state is durable.</summary>
    public virtual void OnStateStored(long nowMs) { }

    /// <summary>Called when more of the log is durable.</summary>
    public virtual void OnLogStored(long nowMs) { }

    /// <summary>Called when a voter responds to a vote request of this epoch.</summary>
    public virtual void OnVoteResponse(VoteMessage vote, ReplicaKey from, bool isGranted, long nowMs) { }
}
