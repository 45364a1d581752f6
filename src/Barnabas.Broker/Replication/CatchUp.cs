using Barnabas.Broker.Config;
using Barnabas.Cluster.Controller;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Limits how many lagging partitions catch up concurrently from one leader, and backs off while producers write. Internal topics are
/// exempt. Owned by the fetcher's loop.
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
    /// Records a fetch response. Returns the backoff before the partition's next fetch in milliseconds, or -1 if it must wait to be
    /// resumed.
    /// </summary>
    /// <param name="followed">The partition.</param>
    /// <param name="endBefore">The log end offset before the response.</param>
    /// <param name="end">The log end offset after the response.</param>
    /// <param name="leadersEnd">The leader's high watermark.</param>
    /// <param name="nowUs">The loop's current time.</param>
    /// <param name="tookUs">The time since the fetch was sent.</param>
    public long Took(FollowedPartition followed, long endBefore, long end, long leadersEnd, long nowUs, long tookUs)
    {
        var (copied, left) = (end - endBefore, leadersEnd - end);
        var written = followed.Left < 0 ? 0 : left + copied - followed.Left;
        followed.Left = left;
        if (written > 0)
        {
            _writtenUs = nowUs;
        }

        // A partition is not lagging if one more response of this size covers its remaining lag.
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

        // Skip the backoff if no producer is active, or if the follower would gain on the leader too slowly.
        return nowUs - _writtenUs >= WrittenUsMax || copied < 2 * written
            ? 0
            : Math.Min(config.MaxCatchUpBackoffMs, tookUs * config.CatchUpBackoffRatio / 1000);
    }

    /// <summary>
    /// Releases the slot of a partition that has caught up, was removed or failed, and resumes the next waiting partition.
    /// </summary>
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
