namespace Barnabas.Cluster.Raft;

/// <summary>A replica's state at its last fetch. Immutable.</summary>
/// <param name="Key">The node and directory.</param>
/// <param name="EndOffset">The replica's log end offset.</param>
/// <param name="LeaderEndOffset">The leader's log end offset at that time.</param>
/// <param name="FetchedMs">The time of the fetch, in wall-clock milliseconds.</param>
/// <param name="CaughtUpMs">When the replica was last caught up with the leader, or -1 for never.</param>
public sealed record FollowerLog(ReplicaKey Key, long EndOffset, long LeaderEndOffset, long FetchedMs, long CaughtUpMs);

/// <summary>The voters and observers that fetch from this leader. Each new leader starts empty. Owned by the metadata loop.</summary>
public sealed class FollowerLogs
{
    // The expiry time is the same as Kafka's. The count limit bounds the memory that a client can consume by fetching with a new ID each
    // time.
    private const long ExpiryMs = 300_000;
    private const int MaxCount = 1000;
    private readonly Dictionary<ReplicaKey, FollowerLog> _logs = [];

    /// <summary>Records a fetch whose log is a prefix of the leader's log. Voters are exempt from the count limit.</summary>
    public void OnFetch(ReplicaKey key, long offset, long leaderEndOffset, long nowMs, bool isVoter = false)
    {
        var before = _logs.GetValueOrDefault(key);
        if (before is null && !isVoter && _logs.Count >= MaxCount)
        {
            RemoveExpired(nowMs);
            if (_logs.Count >= MaxCount)
            {
                return;
            }
        }

        // If the replica has reached the end offset that the leader had at its previous fetch, it was caught up at the time of that fetch,
        // however fast the log grows.
        var caughtUpMs =
            offset >= leaderEndOffset ? nowMs
            : before is not null && offset >= before.LeaderEndOffset ? before.FetchedMs
            : before?.CaughtUpMs ?? -1;
        _logs[key] = new FollowerLog(key, offset, leaderEndOffset, nowMs, caughtUpMs);
    }

    /// <summary>Returns a voter's state, or null. If its directory is unknown, returns the most recent fetch with its node ID.</summary>
    public FollowerLog? Find(ReplicaKey voter) => _logs.Values.Where(log => voter.Matches(log.Key)).MaxBy(log => log.FetchedMs);

    /// <summary>Returns the replicas that have fetched recently, ordered by ID.</summary>
    public IReadOnlyList<FollowerLog> List(long nowMs)
    {
        RemoveExpired(nowMs);
        return [.. _logs.Values.OrderBy(log => log.Key.Id)];
    }

    private void RemoveExpired(long nowMs)
    {
        foreach (var log in _logs.Values)
        {
            if (nowMs - log.FetchedMs > ExpiryMs)
            {
                _logs.Remove(log.Key);
            }
        }
    }
}
