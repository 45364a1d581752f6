using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A reassignment in progress.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Replicas">All current replicas, including those that are being added or removed.</param>
/// <param name="Adding">The replicas that are being added.</param>
/// <param name="Removing">The replicas that are removed on completion.</param>
public sealed record Reassignment(
    TopicPartition Partition,
    IReadOnlyList<int> Replicas,
    IReadOnlyList<int> Adding,
    IReadOnlyList<int> Removing
);

/// <summary>A log directory of a broker.</summary>
/// <param name="Broker">The broker ID.</param>
/// <param name="Path">The path on the broker's host.</param>
/// <param name="TotalBytes">The size of the volume in bytes, or null if the broker does not report it.</param>
/// <param name="UsableBytes">The free space in bytes, or null if the broker does not report it.</param>
/// <param name="IsFailed">Whether the directory is offline, in which case no replicas are listed.</param>
/// <param name="Replicas">The replicas in the directory.</param>
public sealed record LogDirInfo(
    int Broker,
    string Path,
    long? TotalBytes,
    long? UsableBytes,
    bool IsFailed,
    IReadOnlyList<ReplicaInfo> Replicas
)
{
    /// <summary>Whether <c>cordoned.log.dirs</c> excludes the directory from receiving replicas.</summary>
    internal bool IsCordoned { get; init; }
}

/// <summary>A replica in a log directory.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="SizeBytes">The size of the log in bytes.</param>
/// <param name="Lag">The lag in offsets behind the high watermark or, for a future replica, behind the current replica.</param>
/// <param name="IsArriving">The value of <see cref="IsFuture"/>.</param>
public sealed record ReplicaInfo(TopicPartition Partition, long SizeBytes, long Lag, bool IsArriving)
{
    /// <summary>Whether this is a future replica: the target of a move between log directories, not yet in use.</summary>
    public bool IsFuture { get; init; } = IsArriving;

    /// <summary>The former name of <see cref="IsFuture"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsArriving
    {
        get => IsFuture;
        init => IsFuture = value;
    }
}

/// <summary>
/// The eligible leader replicas (ELR) of a partition: replicas that left the ISR while it was below <c>min.insync.replicas</c>, and can
/// still be elected safely.
/// </summary>
/// <param name="Eligible">The replicas that have every acknowledged record.</param>
/// <param name="LastKnown">The last known leader, when both the ISR and the ELR are empty.</param>
public sealed record Successors(IReadOnlyList<int> Eligible, IReadOnlyList<int> LastKnown);
