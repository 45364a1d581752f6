using System.Collections.Concurrent;

namespace Barnabas.Client.Producing;

/// <summary>The topics that a producer has used. Any thread may look them up; only the client's loop adds them.</summary>
internal sealed class ProducerTopics(Func<string, TopicQueues> create)
{
    private readonly ConcurrentDictionary<string, TopicQueues> _topics = new(StringComparer.Ordinal);
    private volatile TopicQueues? _last;

    /// <summary>The queues of all partitions. Use it on the loop.</summary>
    public IEnumerable<PartitionQueue> Queues => _topics.Values.SelectMany(topic => topic.All);

    public IEnumerable<TopicQueues> Topics => _topics.Values;

    /// <summary>Returns the queues of a topic, or null.</summary>
    public TopicQueues? Find(string topic)
    {
        // Most callers send to one topic, which avoids hashing.
        if (_last is { } last && last.Name == topic)
        {
            return last;
        }

        return _topics.TryGetValue(topic, out var found) ? _last = found : null;
    }

    /// <summary>Creates the queues of a topic without publishing them. Call it on the loop.</summary>
    public TopicQueues Create(string topic) => create(topic);

    /// <summary>Makes the queues visible to other threads. Call it on the loop.</summary>
    public void Publish(TopicQueues queues) => _topics[queues.Name] = queues;
}
