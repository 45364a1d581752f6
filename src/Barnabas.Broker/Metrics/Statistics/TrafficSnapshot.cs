using Barnabas.Broker.Traffic;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>The traffic of clients per second. Immutable.</summary>
internal readonly record struct TrafficRates(double RecordsIn, double BytesIn, double BytesOut);

/// <summary>The traffic counters of all topics at one time. Immutable.</summary>
internal sealed class TrafficSnapshot
{
    private readonly Dictionary<string, TrafficSums> _topics = [];
    private readonly TrafficSums _all;

    public TrafficSnapshot(BrokerTraffic traffic, Cluster.Metadata.TopicsImage existing, long nowUs)
    {
        (var topics, _all) = traffic.Read(existing);
        _topics.EnsureCapacity(topics.Count);
        foreach (var (topic, sums) in topics)
        {
            _topics[topic] = sums;
        }

        TakenUs = nowUs;
    }

    /// <summary>The monotonic time of the snapshot.</summary>
    public long TakenUs { get; }

    /// <summary>The topics that have had traffic.</summary>
    public IEnumerable<string> Topics => _topics.Keys;

    /// <summary>Returns the rates of all topics since an earlier snapshot.</summary>
    public TrafficRates GetRates(TrafficSnapshot earlier) => GetRates(_all, earlier._all, earlier);

    /// <summary>Returns the rates of a topic since an earlier snapshot.</summary>
    public TrafficRates GetRates(string topic, TrafficSnapshot earlier) =>
        GetRates(_topics.GetValueOrDefault(topic), earlier._topics.GetValueOrDefault(topic), earlier);

    private TrafficRates GetRates(TrafficSums now, TrafficSums before, TrafficSnapshot earlier)
    {
        var seconds = Math.Max(TakenUs - earlier.TakenUs, 1000) / 1e6;

        // The counters of a recreated topic start at zero.
        double GetRate(long count, long earlierCount) => (count < earlierCount ? count : count - earlierCount) / seconds;
        return new(
            GetRate(now.MessagesIn, before.MessagesIn),
            GetRate(now.BytesIn, before.BytesIn),
            GetRate(now.BytesOut, before.BytesOut)
        );
    }
}
