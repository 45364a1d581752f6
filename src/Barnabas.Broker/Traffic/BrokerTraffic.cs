using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Traffic;

/// <summary>The client traffic of each topic since counting was enabled. Any thread may add; readers are serialized by a lock.</summary>
/// <param name="hasMetrics">Whether the HTTP endpoint is enabled, which needs all counters from the start.</param>
internal sealed class BrokerTraffic(bool hasMetrics)
{
    private readonly ConcurrentDictionary<Uuid, TopicTraffic> _topics = new();
    private readonly Lock _readLock = new();
    private TrafficSums _deletedTopicSums;
    private volatile bool _isEnabled = hasMetrics;

    /// <summary>Whether handlers count traffic. Without metrics, statistics enable it when they start.</summary>
    public bool IsEnabled
    {
        get => _isEnabled;
        set => _isEnabled = value;
    }

    /// <summary>Whether fetches without records are counted. Only metrics need that, and most fetched partitions are idle.</summary>
    public bool CountsEmptyFetches { get; } = hasMetrics;

    /// <summary>Returns the counters of a replica's topic.</summary>
    public TopicTraffic GetTopic(Replica replica) =>
        _topics.TryGetValue(replica.TopicId, out var topic)
            ? topic
            : _topics.GetOrAdd(replica.TopicId, static (_, name) => new TopicTraffic(name), replica.Partition.Topic);

    /// <summary>Returns the totals of each existing topic, unordered, and the sum over all topics, including deleted ones.</summary>
    public (IReadOnlyList<(string Topic, TrafficSums Sums)> Topics, TrafficSums All) Read(TopicsImage existing)
    {
        lock (_readLock)
        {
            var topics = new List<(string Topic, TrafficSums Sums)>();
            var all = default(TrafficSums);
            foreach (var (id, topic) in _topics)
            {
                if (existing.Find(id) is null && _topics.TryRemove(id, out _))
                {
                    // The sum must not decrease when a topic is deleted, because Prometheus would treat that as a counter reset.
                    _deletedTopicSums += topic.Sums;
                    continue;
                }

                var sums = topic.Sums;
                topics.Add((topic.Topic, sums));
                all += sums;
            }

            return (topics, all + _deletedTopicSums);
        }
    }
}
