using System.ComponentModel;

namespace Barnabas.Client.Administering;

/// <summary>A partition that moves to other brokers.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Replicas">All brokers that have it or get it.</param>
/// <param name="Adding">Those that get it.</param>
/// <param name="Removing">Those that lose it then.</param>
public sealed record Reassignment(TopicPartition Partition, IReadOnlyList<int> Replicas, IReadOnlyList<int> Adding, IReadOnlyList<int> Removing);

/// <summary>A directory in which a broker has partitions.</summary>
/// <param name="Broker">The broker's id.</param>
/// <param name="Path">At that broker.</param>
/// <param name="TotalBytes">Of its disk; null when the broker does not say.</param>
/// <param name="UsableBytes">What is free on the disk; null when the broker does not say.</param>
/// <param name="IsFailed">True for one that the broker cannot use: it has no replicas then.</param>
/// <param name="Replicas">What lies in it.</param>
public sealed record LogDirInfo(int Broker, string Path, long? TotalBytes, long? UsableBytes, bool IsFailed, IReadOnlyList<ReplicaInfo> Replicas);

/// <summary>A partition in a directory.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="SizeBytes">Its records on disk.</param>
/// <param name="Lag">Offsets that it is behind: the leader, or where it comes from when it moves between directories.</param>
/// <param name="IsArriving">True for one that comes from another directory and is not in use yet.</param>
public sealed record ReplicaInfo(TopicPartition Partition, long SizeBytes, long Lag, bool IsArriving)
{
    /// <summary>Whether this is a future replica: the target of a move between log directories, not yet in use.</summary>
    public bool IsFuture { get; init; } = IsArriving;

    /// <summary>The former name of <see cref="IsFuture"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsArriving { get => IsFuture; init => IsFuture = value; }
}

/// <summary>Brokers that are not in sync with a partition that has too few in sync, and would lead it if those were lost.</summary>
/// <param name="Eligible">Those that have all that was acknowledged.</param>
/// <param name="LastKnown">Who led it last, where nobody is left.</param>
public sealed record Successors(IReadOnlyList<int> Eligible, IReadOnlyList<int> LastKnown);
