namespace Barnabas.Histories.Model;

/// <summary>The kind of a history entry. docs/internals/history.md lists the fields of each kind.</summary>
public enum Operation
{
    /// <summary>Declares a client and its guarantees.</summary>
    Client,

    /// <summary>A producer took over its transactional ID (initTransactions).</summary>
    Init,

    /// <summary>One record was sent.</summary>
    Send,

    /// <summary>Offsets were added to a transaction.</summary>
    Offsets,

    /// <summary>A producer requested a commit.</summary>
    Commit,

    /// <summary>A producer requested an abort.</summary>
    Abort,

    /// <summary>The callback that assigns partitions to a member.</summary>
    Assigned,

    /// <summary>The callback in which a member revokes partitions.</summary>
    Revoked,

    /// <summary>The callback that reports partitions that a member has already lost.</summary>
    Lost,

    /// <summary>A consumer starts to close, and no longer uses its partitions.</summary>
    Closing,

    /// <summary>A consumer changed its position.</summary>
    Seek,

    /// <summary>A consumer polled.</summary>
    Poll,

    /// <summary>A consumer-protocol member received a successful heartbeat response, concurrently with its other operations.</summary>
    Heartbeat,

    /// <summary>A consumer-protocol member sent a heartbeat, whatever its outcome.</summary>
    HeartbeatSent,

    /// <summary>A consumer committed offsets.</summary>
    CommitOffsets,

    /// <summary>During a commit, a consumer-protocol client sent a request without a member epoch, because it had left its group.</summary>
    NonMemberCommit,

    /// <summary>A client read committed offsets.</summary>
    Committed,

    /// <summary>A client read end offsets.</summary>
    Ends,

    /// <summary>A partition was read completely after all clients had stopped. This is the reference state.</summary>
    Final,
}

/// <summary>The outcome of an operation as its client knows it.</summary>
public enum Outcome
{
    /// <summary>The operation took effect.</summary>
    Ok,

    /// <summary>The operation did not and will not take effect.</summary>
    Failed,

    /// <summary>The operation may have taken effect, or may take effect later.</summary>
    Unknown,
}
