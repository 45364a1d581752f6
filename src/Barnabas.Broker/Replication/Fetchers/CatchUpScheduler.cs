using Barnabas.Broker.Config;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>
/// Limits how many lagging partitions catch up concurrently from one leader, and backs off while producers write. Internal topics are
/// exempt. Owned by the fetcher's loop.
/// </summary>
/// <param name="config">The concurrency and backoff limits.</param>
/// <param name="resume">Called when a waiting partition may fetch again.</param>
internal sealed class CatchUpScheduler(ReplicationConfig config, Action<FollowedPartition> resume)
{
    // Producers count as active for this long after the last observed write.
    private const long ProducerActiveUs = 1_000_000;

    private readonly HashSet<FollowedPartition> _active = [];
    private readonly List<FollowedPartition> _waiting = [];
    private long _lastWriteUs = -ProducerActiveUs;

    /// <summary>
    /// Records a fetch response. Returns the backoff before the partition's next fetch in milliseconds, or -1 if it must wait to be
    /// resumed.
    /// </summary>
    /// <param name="followed">The partition.</param>
    /// <param name="endBefore">The log end offset before the response.</param>
    /// <param name="end">The log end offset after the response.</param>
    /// <param name="leaderHighWatermark">The leader's high watermark.</param>
    /// <param name="nowUs">The loop's current time.</param>
    /// <param name="fetchDurationUs">The time since the fetch was sent.</param>
    public long OnFetchResponse(
        FollowedPartition followed,
        long endBefore,
        long end,
        long leaderHighWatermark,
        long nowUs,
        long fetchDurationUs
    )
    {
        var fetched = end - endBefore;
        var lag = leaderHighWatermark - end;
        var written = followed.Lag < 0 ? 0 : lag + fetched - followed.Lag;
        followed.Lag = lag;
        if (written > 0)
        {
            _lastWriteUs = nowUs;
        }

        // A partition is not lagging if one more response of this size covers its remaining lag.
        if (lag <= fetched || TopicNames.HoldsBrokerState(followed.Replica.Partition.Topic))
        {
            Release(followed);
            return 0;
        }

        if (!_active.Contains(followed) && _active.Count == config.MaxCatchUpPartitions)
        {
            _waiting.Add(followed);
            return -1;
        }

        _active.Add(followed);

        // Skip the backoff if no producer is active, or if the follower would gain on the leader too slowly.
        return nowUs - _lastWriteUs >= ProducerActiveUs || fetched < 2 * written
            ? 0
            : Math.Min(config.MaxCatchUpBackoffMs, fetchDurationUs * config.CatchUpBackoffRatio / 1000);
    }

    /// <summary>
    /// Releases the slot of a partition that has caught up, was removed or failed, and resumes the next waiting partition.
    /// </summary>
    public void Release(FollowedPartition followed)
    {
        // Partitions wait only while others are active.
        if (_active.Count == 0)
        {
            return;
        }

        _waiting.Remove(followed);
        if (_active.Remove(followed) && _waiting is [var next, ..])
        {
            _waiting.RemoveAt(0);
            _active.Add(next);
            resume(next);
        }
    }
}
