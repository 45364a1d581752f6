namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The idle partitions of a follower's session whose high watermark, as the follower knows it, is below the log end offset. Their replicas
/// do not report a new high watermark, because sending it alone would cost as much as sending a record. It travels with the partition's
/// next records, or the session polls for it. Only a replica whose ISR has no spare member reports it. Owned by the fetch that holds the
/// session.
/// </summary>
internal sealed class PendingHighWatermarks
{
    /// <summary>The time between two polls while responses have records.</summary>
    public const long PollIntervalUs = 200_000;

    // It can contain partitions that have left the session.
    private readonly List<FetchPartition> _partitions = [];
    private long _nextPollUs;

    public void Add(FetchPartition partition)
    {
        if (!partition.HasPendingHighWatermark)
        {
            partition.HasPendingHighWatermark = true;
            _partitions.Add(partition);
        }
    }

    /// <summary>Activates and removes all partitions if a poll is due or forced. Returns whether it was.</summary>
    public bool TryPoll(FetchSession session, long nowUs, bool isForced)
    {
        if (!isForced && nowUs < _nextPollUs)
        {
            return false;
        }

        foreach (var partition in _partitions)
        {
            if (partition.HasPendingHighWatermark)
            {
                partition.HasPendingHighWatermark = false;
                session.Activate(partition);
            }
        }

        _partitions.Clear();
        _nextPollUs = nowUs + PollIntervalUs;
        return true;
    }
}
