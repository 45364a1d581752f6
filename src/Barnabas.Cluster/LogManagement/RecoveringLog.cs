using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// A log that is recovered after a crash while the broker already serves others. Owned by the loop of
/// <see cref="LocalReplicas"/>; any thread may read <see cref="IsPending"/>.
/// </summary>
public sealed class RecoveringLog(ReplicaDirectory directory, PartitionDirectory found)
{
    private bool _isPending = true;

    public ReplicaDirectory Directory => directory;

    public PartitionDirectory Found => found;

    /// <summary>
    /// Whether the log still needs its checkpoint entries from startup, and prevents a clean shutdown. It turns false only after the
    /// replica, if there is one, is in the table.
    /// </summary>
    public bool IsPending
    {
        get => Volatile.Read(ref _isPending);
        internal set => Volatile.Write(ref _isPending, value);
    }

    /// <summary>Null while the partition is assigned to this node. Afterwards, whether its files are deleted or kept as stray.</summary>
    internal bool? IsDeleted { get; set; }
}
