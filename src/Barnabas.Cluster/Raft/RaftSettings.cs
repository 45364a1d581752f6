using Barnabas.Cluster.Raft.Elections;

namespace Barnabas.Cluster.Raft;

/// <summary>The identity and settings of a quorum node. Immutable.</summary>
/// <param name="Self">This node's ID, metadata directory, controller endpoints and supported kraft.version range.</param>
/// <param name="StaticVoters">The configured voters for kraft.version 0; otherwise empty.</param>
public sealed record RaftSettings(Voter Self, VoterSet StaticVoters)
{
    public RaftTimeouts Timeouts { get; init; } = new();

    /// <summary>The seed for election timeouts. It must differ between nodes that start together.</summary>
    public ulong Seed { get; init; }
}

/// <summary>The state that a node loads at startup. Immutable.</summary>
/// <param name="State">The quorum state.</param>
/// <param name="EndOffset">The log end offset.</param>
/// <param name="LastEpoch">The epoch of the last record, or of the snapshot if the log is empty; 0 if there is neither.</param>
/// <param name="Quorum">The voter history from the snapshot and log, which the node takes over.</param>
/// <param name="HighWatermark">The snapshot's end offset, below which everything is committed.</param>
public sealed record RaftStart(QuorumState State, long EndOffset, int LastEpoch, VoterHistory Quorum, long HighWatermark);
