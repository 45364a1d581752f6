using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The appends of one partition that wait: acks=all for the high watermark, and acks=1 for this replica's disk where the topic
/// flushes, and for the followers while this node stops. Owned by the partition's shard.
/// </summary>
internal sealed class ParkedAppends
{
    private readonly AckQueue _forCommit = new();
    private readonly AckQueue _forFlush = new();

    /// <summary>Parks an append; false when it is done, or has failed because the leader or those in sync are others since.</summary>
    /// <param name="part">Appended in this turn.</param>
    /// <param name="state">At the end of the turn.</param>
    /// <param name="doneEnd">What it waits for has come so far.</param>
    public bool TryAdd(PartitionAppend part, ReplicaState state, long doneEnd)
    {
        if (part.LeaderEpoch != state.LeaderEpoch)
        {
            // Other records may come to stand at these offsets.
            part.Error = ErrorCode.NotLeaderOrFollower;
            return false;
        }

        if (part.Committed && !state.HasEnoughInSync)
        {
            part.Error = ErrorCode.NotEnoughReplicasAfterAppend;
            return false;
        }

        if (part.LastOffset < doneEnd)
        {
            part.Error = ErrorCode.None;
            return false;
        }

        QueueOf(part).Add(part);
        return true;
    }

    /// <summary>Takes one out; false if it is not here.</summary>
    public bool Remove(PartitionAppend part) => QueueOf(part).Remove(part);

    /// <summary>Ends the waits below the high watermark.</summary>
    public void Commit(long highWatermark) => _forCommit.Release(highWatermark, ErrorCode.None);

    /// <summary>Too few are left in sync: nothing is committed before there are more, and who waits is told so at once.</summary>
    public void GiveUpCommit() => _forCommit.Fail(ErrorCode.NotEnoughReplicasAfterAppend);

    /// <summary>Ends the waits of acks=1 below an offset.</summary>
    public void Flush(long keptEnd) => _forFlush.Release(keptEnd, ErrorCode.None);

    /// <summary>Ends every wait with an error: the partition has moved, failed or gone.</summary>
    public void Fail(ErrorCode error)
    {
        _forCommit.Fail(error);
        _forFlush.Fail(error);
    }

    private AckQueue QueueOf(PartitionAppend part) => part.Committed ? _forCommit : _forFlush;
}
