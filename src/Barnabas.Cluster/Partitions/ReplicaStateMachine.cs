using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>A coordinator or scheduler that uses a partition as its journal. All methods are called on the partition's shard.</summary>
public abstract class ReplicaStateMachine
{
    /// <summary>Called when the partition's state changes, and once on attachment.</summary>
    public abstract void OnStateChanged(ReplicaState state);

    /// <summary>Called when the high watermark advances. All staged batches have been written by then.</summary>
    public abstract void OnHighWatermarkAdvanced();

    /// <summary>Called when the log goes offline.</summary>
    public abstract void OnFailed(ErrorCode error);

    /// <summary>Called before the leader appends a batch. Returns false after rejecting the part.</summary>
    public virtual bool Admit(PartitionAppend part) => true;

    /// <summary>Called when the leader has staged a batch that is not a duplicate. The batch has its offsets.</summary>
    public virtual void OnAppended(ReadOnlySpan<byte> batch) { }

    /// <summary>Called when a transaction marker is appended at <paramref name="offset"/>.</summary>
    public virtual void OnTransactionEnded(long producerId, bool isCommit, long offset) { }

    /// <summary>Called when a coordinator's partition is removed from this node.</summary>
    public virtual void OnRemoved() { }
}
