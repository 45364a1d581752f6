using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>A coordinator that uses a partition as its journal. All methods are called on the partition's shard.</summary>
public abstract class ReplicaStateMachine
{
    /// <summary>Called when the partition's state changes, and once on attachment.</summary>
    public abstract void OnStateChanged(ReplicaState state);

    /// <summary>Called when the high watermark advances. All staged batches have been written by then.</summary>
    public abstract void OnHighWatermarkAdvanced();

    /// <summary>Called when a transaction marker is appended at <paramref name="offset"/>.</summary>
    public abstract void OnTransactionEnded(long producerId, bool isCommit, long offset);

    /// <summary>Called when the log goes offline.</summary>
    public abstract void OnFailed(ErrorCode error);

    /// <summary>Called when the partition is removed from this node.</summary>
    public abstract void OnRemoved();
}
