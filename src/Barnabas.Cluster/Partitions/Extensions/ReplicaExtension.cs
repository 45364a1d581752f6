using Barnabas.Base;

namespace Barnabas.Cluster.Partitions.Extensions;

/// <summary>
/// Returns a feature's extension if the replica's configuration calls for it, and otherwise null. It is called when the replica is created,
/// so that the extension sees the very first batch, and with each new state until it returns an extension. It may run on any thread.
/// </summary>
public delegate ReplicaExtension? ReplicaExtensionFactory(Replica replica);

/// <summary>
/// What a feature attaches to one replica, on the leader and on the followers. It stays attached if the topic stops using the feature.
/// The replica at the destination of a move gets new extensions. Owned by the replica's shard.
/// </summary>
public abstract class ReplicaExtension
{
    /// <summary>Whether DeleteRecords is rejected with POLICY_VIOLATION.</summary>
    public virtual bool ForbidsDeletion => false;

    /// <summary>Whether the extension is about to truncate the leader's log, so that the followers' positions must not count.</summary>
    public virtual bool MustTruncate => false;

    /// <summary>The position of the extension's factory, or -1 if it was attached directly.</summary>
    internal int FactoryIndex { get; set; } = -1;

    /// <summary>
    /// Returns whether a replica that becomes the leader must serve nothing until the extension calls <see cref="Replica.EndRecovery"/>.
    /// </summary>
    public virtual bool MustRecover(ReplicaState state) => false;

    /// <summary>Called when the partition's state or configuration changes, on attachment, and when a suspension ends.</summary>
    public abstract void OnStateChanged(ReplicaState state);

    /// <summary>
    /// Called first when the leader receives a batch, so that a permanent rejection takes precedence over the retriable errors of the ISR,
    /// the disk and the transaction. Returns false after storing the result in the part.
    /// </summary>
    public virtual bool CanWrite(PartitionAppend part) => true;

    /// <summary>Called after those checks, and may change the batch in place. Returns false after rejecting the part.</summary>
    public virtual bool Admit(PartitionAppend part) => true;

    /// <summary>Called when the leader has staged an admitted batch that is not a duplicate. The batch has its offsets.</summary>
    public virtual void OnAppended(ReadOnlySpan<byte> batch) { }

    /// <summary>Called when a transaction marker is appended at <paramref name="offset"/>.</summary>
    public virtual void OnTransactionEnded(long producerId, bool isCommit, long offset) { }

    /// <summary>Returns the offset to which the log start offset advances when this high watermark is published, or 0.</summary>
    public virtual long GetStartOffset(long highWatermark) => 0;

    /// <summary>Called when the high watermark advances. All staged batches have been written by then.</summary>
    public virtual void OnHighWatermarkAdvanced() { }

    /// <summary>Returns whether a follower must discard its whole log instead of truncating it to this offset.</summary>
    public virtual bool MustDiscardLog(long truncationOffset) => false;

    /// <summary>Returns whether the leader removes committed records on purpose, so that a follower keeps no copy of them.</summary>
    public virtual bool ExpectsTruncation() => false;

    /// <summary>Returns whether the leader's log may have a gap at this offset before the records after it are committed.</summary>
    public virtual bool AllowsUncommittedGap(long offset) => false;

    /// <summary>Called when the replica is suspended, and when it <see cref="Replica.HasEnded"/>, as after a removal or a move.</summary>
    public virtual void OnFailed(ErrorCode error) { }
}
