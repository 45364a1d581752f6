using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// A partition's parked appends. acks=all waits for the high watermark. acks=1 waits for a flush if the topic requires one, and for the
/// followers during shutdown. Owned by the partition's shard.
/// </summary>
internal sealed class ParkedAppends
{
    private readonly AckQueue _forCommit = new();
    private readonly AckQueue _forFlush = new();

    /// <summary>Parks an append. Returns false if it is already complete, or has failed because the leader or ISR changed.</summary>
    /// <param name="part">An append from this turn.</param>
    /// <param name="state">The replica state at the end of the turn.</param>
    /// <param name="doneEnd">The offset below which appends are complete.</param>
    public bool TryAdd(PartitionAppend part, ReplicaState state, long doneEnd)
    {
        if (part.LeaderEpoch != state.LeaderEpoch)
        {
            // A new leader may write other records at these offsets.
            part.Error = ErrorCode.NotLeaderOrFollower;
            return false;
        }

        if (part.Committed && !state.HasMinIsr)
        {
            part.Error = ErrorCode.NotEnoughReplicasAfterAppend;
            return false;
        }

        if (part.LastOffset < doneEnd)
        {
            part.Error = ErrorCode.None;
            return false;
        }

        GetQueue(part).Add(part);
        return true;
    }

    /// <summary>Removes an append. Returns false if it is not parked.</summary>
    public bool Remove(PartitionAppend part) => GetQueue(part).Remove(part);

    /// <summary>Completes the acks=all appends below the high watermark.</summary>
    public void Commit(long highWatermark) => _forCommit.Release(highWatermark, ErrorCode.None);

    /// <summary>
    /// Fails the acks=all appends immediately when the ISR falls below min.insync.replicas, because nothing can be committed.
    /// </summary>
    public void FailUncommitted() => _forCommit.Fail(ErrorCode.NotEnoughReplicasAfterAppend);

    /// <summary>Completes the acks=1 appends below an offset.</summary>
    public void Flush(long storedEnd) => _forFlush.Release(storedEnd, ErrorCode.None);

    /// <summary>Fails all parked appends, because the partition has moved, failed or been deleted.</summary>
    public void Fail(ErrorCode error)
    {
        _forCommit.Fail(error);
        _forFlush.Fail(error);
    }

    private AckQueue GetQueue(PartitionAppend part) => part.Committed ? _forCommit : _forFlush;
}
