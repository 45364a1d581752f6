using Barnabas.Base;
using Barnabas.Cluster.Raft;

namespace Barnabas.Broker.Raft;

/// <summary>A snapshot of the quorum's state. Immutable; published by the metadata loop.</summary>
/// <param name="Role">This node's Raft role.</param>
/// <param name="LeaderId">The leader's node ID, or -1.</param>
/// <param name="LeaderEpoch">The latest epoch.</param>
/// <param name="HighWatermark">The offset below which all records are committed; -1 until a new leader has committed in its epoch.</param>
/// <param name="EndOffset">The log end offset.</param>
/// <param name="KRaftVersion">The level of <c>kraft.version</c>.</param>
/// <param name="Voters">The voters and their endpoints.</param>
/// <param name="TimestampMs">The time of the snapshot.</param>
public sealed record QuorumStatus(
    string Role,
    int LeaderId,
    int LeaderEpoch,
    long HighWatermark,
    long EndOffset,
    short KRaftVersion,
    VoterSet Voters,
    long TimestampMs
)
{
    /// <summary>The status before Raft has started.</summary>
    public static readonly QuorumStatus None = new("unattached", -1, 0, 0, 0, 0, VoterSet.Empty, 0);

    /// <summary>Whether this node is the leader.</summary>
    public bool IsLeader { get; init; }

    /// <summary>The node ID in this node's stored vote, or -1.</summary>
    public int VotedId { get; init; } = -1;

    /// <summary>Whether <see cref="Voters"/> is not known to be committed.</summary>
    public bool HasUncommittedVoterChange { get; init; }

    /// <summary>
    /// The node ID of the active controller, or -1. In contrast, <see cref="LeaderId"/> keeps naming the epoch's leader after that node has
    /// failed or has lost its majority.
    /// </summary>
    public int ActiveControllerId { get; init; } = -1;

    /// <summary>
    /// Returns the error for a request that is addressed to the leader of this epoch, or NONE if this node is that leader.
    /// </summary>
    public ErrorCode CheckLeader(int epoch)
    {
        if (epoch < LeaderEpoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        if (epoch > LeaderEpoch)
        {
            return ErrorCode.UnknownLeaderEpoch;
        }

        return IsLeader ? ErrorCode.None : ErrorCode.NotLeaderOrFollower;
    }

    /// <summary>Returns the leader's endpoint on the listener with this name, or null if it is unknown.</summary>
    public VoterEndpoint? FindLeaderEndpoint(string listener) => Voters.FindEndpoint(LeaderId, listener);

    internal static QuorumStatus From(RaftNode raft, long nowMs) =>
        new(
            raft.Role,
            raft.State.LeaderId,
            raft.State.Epoch,
            raft.ReportedHighWatermark,
            raft.EndOffset,
            raft.KRaftVersion,
            raft.Voters,
            nowMs
        )
        {
            IsLeader = raft.IsLeader,
            VotedId = raft.State.Voted?.Id ?? -1,
            HasUncommittedVoterChange = raft.HasUncommittedVoterChange,
            ActiveControllerId = raft.HasLiveLeader ? raft.State.LeaderId : -1,
        };
}
