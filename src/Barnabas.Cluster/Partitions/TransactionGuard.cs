using Barnabas.Log;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The partition state that must be unchanged after the transaction coordinator has verified a producer. Otherwise, the transaction may
/// have ended in between, and the appended batch would leave a hanging transaction. Immutable; used on the partition's shard.
/// </summary>
/// <param name="LeaderEpoch">The leader epoch when verification began.</param>
/// <param name="EndOffset">The log end offset when verification began.</param>
/// <param name="Generation">The log's generation, because a rewind reuses offsets and forgets those of earlier markers.</param>
public readonly record struct TransactionGuard(int LeaderEpoch, long EndOffset, LogGeneration? Generation)
{
    /// <summary>
    /// Creates the guard for verifying a producer. Returns null if its transaction is already open on the partition and needs no
    /// verification.
    /// </summary>
    public static TransactionGuard? Create(Replica replica, long producerId, short epoch)
    {
        replica.Shard.Loop.CheckOwned();
        return replica.Log.GetTransactionState(producerId, epoch).IsOpen
            ? null
            : new TransactionGuard(replica.State.LeaderEpoch, replica.Log.LogEndOffset, replica.View.Generation);
    }

    /// <summary>
    /// Whether the epoch and generation are unchanged, and none of the producer's transactions has ended since the guard was created.
    /// </summary>
    public bool IsValid(Replica replica, long producerId)
    {
        replica.Shard.Loop.CheckOwned();
        return LeaderEpoch == replica.State.LeaderEpoch
            && Generation == replica.View.Generation
            && replica.Log.GetTransactionState(producerId, -1).MarkerOffset < EndOffset;
    }
}

/// <summary>The progress of verifying that a transactional batch belongs to an ongoing transaction.</summary>
public enum TransactionCheck : byte
{
    /// <summary>No verification is required.</summary>
    None,

    /// <summary>The coordinator must verify the batch, unless the transaction is already open on the partition.</summary>
    Required,

    /// <summary>Like <see cref="Required"/>, for a client that starts each transaction with sequence number 0.</summary>
    RequiredFromZero,

    /// <summary>The coordinator has verified the batch.</summary>
    Passed,
}
