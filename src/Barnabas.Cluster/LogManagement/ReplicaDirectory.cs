using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// A log directory of a running broker: its files, its health, and the shards dedicated to its replicas. Immutable except for the counters
/// and the unopened partitions, which are owned by <see cref="LocalReplicas"/>.
/// </summary>
public sealed class ReplicaDirectory(LogDirectory files, DirectoryHealth health, ShardSet shards)
{
    public LogDirectory Files => files;

    public DirectoryHealth Health => health;

    public ShardSet Shards => shards;

    /// <summary>The directory ID in the metadata.</summary>
    public Uuid Id => files.Id;

    /// <summary>Whether the directory has not failed. Thread-safe.</summary>
    public bool IsOnline => health.Failure is null;

    /// <summary>The partitions that are stored here, but could not be opened. Any thread may read the list.</summary>
    public IReadOnlyList<TopicPartition> Unopened
    {
        get => Volatile.Read(ref field);
        internal set => Volatile.Write(ref field, value);
    } = [];

    /// <summary>
    /// The number of partitions stored in or moving to this directory. A new partition goes to the directory with the fewest.
    /// </summary>
    internal int PartitionCount { get; set; }

    /// <summary>The bytes that the new copies of incomplete replicas have yet to write.</summary>
    internal long PendingCopyBytes { get; set; }
}
