using System.Collections.Immutable;
using Barnabas.Base;

namespace Barnabas.Cluster.Raft;

/// <summary>A request from one quorum node to another. Immutable.</summary>
/// <param name="Epoch">The epoch that the request refers to.</param>
/// <param name="From">The sender.</param>
public abstract record RaftMessage(int Epoch, ReplicaKey From)
{
    /// <summary>Whether the fields are consistent.</summary>
    public virtual bool IsValid => From.Id >= 0;
}

/// <summary>A Vote request.</summary>
/// <param name="Epoch">The epoch to lead. For a pre-vote, the sender's current epoch.</param>
/// <param name="From">The candidate.</param>
/// <param name="LastEpoch">The epoch of the candidate's last record.</param>
/// <param name="EndOffset">The candidate's log end offset.</param>
/// <param name="IsPreVote">Whether this is a non-binding pre-vote.</param>
public sealed record VoteMessage(int Epoch, ReplicaKey From, int LastEpoch, long EndOffset, bool IsPreVote) : RaftMessage(Epoch, From)
{
    /// <inheritdoc/>
    public override bool IsValid => base.IsValid && EndOffset >= 0 && LastEpoch >= 0 && LastEpoch < Epoch + (IsPreVote ? 1 : 0);
}

/// <summary>A BeginQuorumEpoch request: the sender leads the epoch.</summary>
public sealed record BeginEpochMessage(int Epoch, ReplicaKey From) : RaftMessage(Epoch, From);

/// <summary>An EndQuorumEpoch request: the sender resigns.</summary>
/// <param name="Epoch">The epoch.</param>
/// <param name="From">The resigning leader.</param>
/// <param name="Successors">The preferred successors, best first.</param>
public sealed record EndEpochMessage(int Epoch, ReplicaKey From, ImmutableArray<ReplicaKey> Successors) : RaftMessage(Epoch, From);

/// <summary>The response to any quorum request. Immutable.</summary>
/// <param name="Error">The reason that the request had no effect, or None.</param>
/// <param name="Epoch">The latest epoch that the responder knows.</param>
/// <param name="LeaderId">The epoch's leader, or -1 if unknown.</param>
/// <param name="IsGranted">Whether the vote is granted.</param>
public sealed record RaftReply(ErrorCode Error, int Epoch, int LeaderId, bool IsGranted);
