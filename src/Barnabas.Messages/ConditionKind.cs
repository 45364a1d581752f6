namespace Barnabas.Messages;

/// <summary>The type of a fault that a broker reports. The numbers are sent to clients, and the names label a metric.</summary>
public enum ConditionKind : sbyte
{
    /// <summary>A log directory has reached its reserve. The subject is its path.</summary>
    DiskLowSpace,

    /// <summary>A log directory has used up its reserve. The subject is its path.</summary>
    DiskFull,

    /// <summary>Most writes to a log directory are slow. The subject is its path.</summary>
    DiskSlow,

    /// <summary>An operation on a log directory, or a thread that may write to it, hangs. The subject is its path.</summary>
    DiskHung,

    /// <summary>The broker refuses connections or has left the quorum, because it hangs.</summary>
    Disconnected,

    /// <summary>A follower has stopped fetching. The subject is that peer.</summary>
    LinkBroken,

    /// <summary>The broker runs, but no controller confirms its session.</summary>
    NoController,

    /// <summary>Another broker was fenced without a controlled shutdown. The subject is that peer.</summary>
    PeerLost,

    /// <summary>A certificate expires soon or has expired. The subject is its use.</summary>
    CertificateExpiry,

    /// <summary>The system cannot accept connections, usually for lack of file descriptors.</summary>
    ConnectionsRejected,

    /// <summary>A replica that may lack committed records became the leader. The topic and the partition are set.</summary>
    UncleanElection,

    /// <summary>The broker's replica lacks records or is corrupt, so it is no complete copy. The topic and the partition are set.</summary>
    ReplicaDamaged,

    /// <summary>The node's metadata log or its snapshot is corrupt or incomplete.</summary>
    MetadataDamaged,

    /// <summary>The broker rejects new state of clients, because its budget is used up. The subject is the kind of state.</summary>
    BudgetReached,

    /// <summary>The broker has inherited more state than its budget allows, and has raised it. The subject is the kind of state.</summary>
    BudgetRaised,

    /// <summary>A follower has committed records that its leader lacks, and keeps a copy. The topic and the partition are set.</summary>
    RecordsTruncated,

    /// <summary>The only complete replica has lost records at its end. The topic and the partition are set.</summary>
    RecordsLost,
}

/// <summary>How urgent a condition is. The numbers are sent to clients.</summary>
public enum ConditionSeverity : sbyte
{
    /// <summary>Clients are served, but the cause needs attention.</summary>
    Warning,

    /// <summary>Clients fail, or are about to fail.</summary>
    Critical,
}
