using Barnabas.Broker.Replication;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Finds the in-sync followers of this broker that have stopped fetching. A lost follower stays lost until it fetches again, although it
/// leaves the ISRs or this broker stops leading. Owned by the watchdog's loop.
/// </summary>
internal sealed class FollowerWatch(int nodeId, FollowerContacts contacts, ReplicaTable replicas)
{
    // Half an hour. A Kafka broker that follows no partition of this one never shows that it can connect again.
    private const int MaxLostTicks = 3_600;

    private readonly SortedDictionary<int, Follower> _followers = [];
    private HashSet<int> _inSync = [];
    private TopicsImage? _topics;
    private int _sessionTicks;

    /// <summary>For how many ticks all in-sync followers have been silent, or 0 if there are none.</summary>
    public int AllSilentTicks => _inSync.Count == 0 ? 0 : _inSync.Min(id => _followers[id].SilentTicks);

    /// <summary>The IDs of the lost followers, in ascending order.</summary>
    public int[] Lost => [.. _followers.Where(follower => follower.Value.IsLost).Select(follower => follower.Key)];

    /// <summary>Counts a tick.</summary>
    /// <param name="image">The current metadata.</param>
    /// <param name="isListening">False while this broker itself may keep requests waiting, so that silence proves nothing.</param>
    /// <param name="isDiskSlow">
    /// Whether this tick does not count. Followers sync between their fetches, so storage that is slow for all brokers would look like
    /// broken links.
    /// </param>
    /// <param name="hasSession">False while the followers may have another leader.</param>
    /// <param name="lostTicks">The silence after which a follower is lost.</param>
    public void Tick(MetadataImage image, bool isListening, bool isDiskSlow, bool hasSession, int lostTicks)
    {
        if (image.Topics != _topics)
        {
            (_topics, _inSync) = (image.Topics, FindFollowers(image.Topics));
        }

        _sessionTicks = hasSession ? _sessionTicks + 1 : 0;
        foreach (var id in _inSync.Union(_followers.Keys).ToList())
        {
            var follower = _followers.GetValueOrDefault(id);
            var hasFetched = contacts.TakeFetch(id);
            follower.HasFetched |= hasFetched;
            follower.SilentTicks = hasFetched || !isListening ? 0 : follower.SilentTicks + (isDiskSlow ? 0 : 1);

            // A new follower is also silent while it creates its logs, which matters only if a producer waits.
            var isOverdue = Math.Min(follower.SilentTicks, _sessionTicks) >= lostTicks;
            follower.IsLost = follower.IsLost ? hasSession && !hasFetched : isOverdue && (follower.HasFetched || HasUncommittedRecords());
            _followers[id] = follower;
            if (!_inSync.Contains(id) && !(follower is { IsLost: true, SilentTicks: < MaxLostTicks } && image.IsActive(id)))
            {
                _followers.Remove(id);
            }
        }
    }

    private bool HasUncommittedRecords() =>
        replicas.Snapshot().Any(replica => replica.State.IsLeader && replica.View.HighWatermark < replica.View.LogEndOffset);

    private HashSet<int> FindFollowers(TopicsImage topics)
    {
        var followers = new HashSet<int>();
        foreach (var topic in topics.All)
        {
            foreach (var partition in topic.Partitions)
            {
                foreach (var id in partition.Leader == nodeId ? partition.Isr : [])
                {
                    followers.Add(id);
                }
            }
        }

        followers.Remove(nodeId);
        return followers;
    }

    private record struct Follower(int SilentTicks, bool HasFetched, bool IsLost);
}
