using Barnabas.Broker.Config;
using Barnabas.Cluster.Controller;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Has partitions that are far behind their leader catch up a few at a time, those of the broker's own topics first, and leaves time to who
/// writes meanwhile. Owned by the loop of its fetcher.
/// </summary>
/// <param name="config">The concurrency and backoff limits.</param>
/// <param name="resume">Called when a waiting partition may fetch again.</param>
internal sealed class CatchUp(ReplicationConfig config, Action<FollowedPartition> resume)
{
    // Producers count as active for this long after the last observed write.
    private const long WrittenUsMax = 1_000_000;

    private readonly HashSet<FollowedPartition> _atWork = [];
    private readonly List<FollowedPartition> _waiting = [];
    private long _writtenUs = -WrittenUsMax;

    /// <summary>
    /// An answer of the leader was taken in. How long the partition has to rest before it asks again, in milliseconds; -1 until it is resumed.
    /// </summary>
    /// <param name="followed">The partition.</param>
    /// <param name="endBefore">Its end before.</param>
    /// <param name="end">Its end now.</param>
    /// <param name="leadersEnd">How far it has to come: the leader's high watermark.</param>
    /// <param name="nowUs">The loop's time.</param>
    /// <param name="tookUs">Since the leader was asked.</param>
    public long Took(FollowedPartition followed, long endBefore, long end, long leadersEnd, long nowUs, long tookUs)
    {
        var (copied, left) = (end - endBefore, leadersEnd - end);
        var written = followed.Left < 0 ? 0 : left + copied - followed.Left;
        followed.Left = left;
        if (written > 0)
        {
            _writtenUs = nowUs;
        }

        // What is left is more than an answer like this one brings.
        if (left <= copied || TopicNames.IsInternal(followed.Replica.Partition.Topic))
        {
            Leave(followed);
            return 0;
        }

        if (!_atWork.Contains(followed) && _atWork.Count == config.MaxCatchUpPartitions)
        {
            _waiting.Add(followed);
            return -1;
        }

        _atWork.Add(followed);

        // Nobody waits for the machine, or it would not come nearer fast enough.
        return nowUs - _writtenUs >= WrittenUsMax || copied < 2 * written
            ? 0
            : Math.Min(config.MaxCatchUpBackoffMs, tookUs * config.CatchUpBackoffRatio / 1000);
    }

    /// <summary>A partition has caught up, has gone, or cannot go on now: the next one may.</summary>
    public void Leave(FollowedPartition followed)
    {
        _waiting.Remove(followed);
        if (_atWork.Remove(followed) && _waiting is [var next, ..])
        {
            _waiting.RemoveAt(0);
            _atWork.Add(next);
            resume(next);
        }
    }
}
