using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// A partition's parked appends. acks=all waits for the high watermark. acks=1 waits for a flush if the topic requires one, and for the
/// followers during shutdown. Owned by the partition's shard.
/// </summary>
internal sealed class ParkedAppends
{
    private readonly AckQueue _forCommit = new();
    private readonly AckQueue _forFlush = new();
    private Predecessor? _predecessor;

    /// <summary>
    /// Passes the results on to the appends of a replaced replica, which end below <paramref name="endOffset"/>. They stay on its
    /// <paramref name="loop"/>, because that owns their tasks and timeouts.
    /// </summary>
    public void Inherit(ParkedAppends replaced, Loop loop, long endOffset) => _predecessor = new Predecessor(replaced, loop, endOffset);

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
    /// Completes the acks=all appends below the high watermark, and the acks=1 appends below <paramref name="ackedEnd"/>. The other
    /// acks=all appends fail if the ISR is smaller than min.insync.replicas, because nothing can be committed.
    /// </summary>
    public void Complete(long highWatermark, long ackedEnd, bool hasMinIsr)
    {
        Commit(highWatermark);
        if (!hasMinIsr)
        {
            _forCommit.Fail(ErrorCode.NotEnoughReplicasAfterAppend);
        }

        _forFlush.Release(ackedEnd, ErrorCode.None);
        if (_predecessor?.Complete(highWatermark, ackedEnd, hasMinIsr) == true)
        {
            _predecessor = null;
        }
    }

    /// <summary>Fails all parked appends, because the partition has moved, failed or been deleted.</summary>
    public void Fail(ErrorCode error)
    {
        _forCommit.Fail(error);
        _forFlush.Fail(error);
        _predecessor?.Fail(error);
        _predecessor = null;
    }

    private AckQueue GetQueue(PartitionAppend part) => part.Committed ? _forCommit : _forFlush;

    /// <summary>Posts results to the appends of the replaced replica. Owned by the new replica's shard.</summary>
    private sealed class Predecessor(ParkedAppends appends, Loop loop, long endOffset)
    {
        private (long, long, bool) _posted = (-1, -1, false);

        /// <summary>Returns whether every append has its result.</summary>
        public bool Complete(long highWatermark, long ackedEnd, bool hasMinIsr)
        {
            var progress = (highWatermark, Math.Min(ackedEnd, endOffset), hasMinIsr);
            if (progress != _posted)
            {
                _posted = progress;
                Post(highWatermark, ackedEnd, hasMinIsr);
            }

            return ackedEnd >= endOffset && (highWatermark >= endOffset || !hasMinIsr);
        }

        public void Fail(ErrorCode error) => loop.Post(new ActionTask(() => appends.Fail(error)));

        private void Post(long highWatermark, long ackedEnd, bool hasMinIsr) =>
            loop.Post(new ActionTask(() => appends.Complete(highWatermark, ackedEnd, hasMinIsr)));
    }
}
