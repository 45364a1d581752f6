namespace Barnabas.Cluster.Raft;

/// <summary>An action that a <see cref="RaftNode"/> requests from its driver.</summary>
public enum RaftEffectKind
{
    /// <summary>
    /// Persist <see cref="RaftEffect.State"/>, then call <see cref="RaftNode.OnStateStored"/>. No further effect is returned before then.
    /// </summary>
    StoreState,

    /// <summary>Append <see cref="RaftEffect.Batch"/> to the log at <see cref="RaftEffect.Offset"/>.</summary>
    Append,

    /// <summary>Flush the log up to <see cref="RaftEffect.Offset"/>, then call <see cref="RaftNode.OnLogStored"/>.</summary>
    Sync,

    /// <summary>This node has become leader. The controller's records start at <see cref="RaftEffect.Offset"/>.</summary>
    Lead,

    /// <summary>This node is no longer the leader.</summary>
    StopLeading,

    /// <summary>Everything below <see cref="RaftEffect.Offset"/> is committed.</summary>
    Commit,

    /// <summary>
    /// Send <see cref="RaftEffect.Message"/> to <see cref="RaftEffect.To"/>, and call <see cref="RaftNode.HandleReply"/> with any response.
    /// </summary>
    Send,

    /// <summary>Pass <see cref="RaftEffect.Reply"/> to <see cref="RaftEffect.Respond"/>.</summary>
    Reply,
}

/// <summary>One action, to be executed in order. Fields that its kind does not use are empty.</summary>
public sealed record RaftEffect(RaftEffectKind Kind)
{
    /// <summary>For <see cref="RaftEffectKind.StoreState"/>.</summary>
    public QuorumState? State { get; init; }

    /// <summary>For <see cref="RaftEffectKind.Append"/>: one whole record batch.</summary>
    public ReadOnlyMemory<byte> Batch { get; init; }

    public long Offset { get; init; }

    public RaftMessage? Message { get; init; }

    public Voter? To { get; init; }

    public RaftReply? Reply { get; init; }

    public Action<RaftReply>? Respond { get; init; }
}
