using Barnabas.Broker.Traffic;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The client traffic metrics, in total and per topic. Stateless.</summary>
internal static class TrafficFamilies
{
    private static readonly MetricFamily<(MetricLabels Labels, TrafficSums Sums)>[] All =
    [
        Family("messagesin", t => t.MessagesIn, "Number of records produced"),
        Family("bytesin", t => t.BytesIn, "Bytes of record batches produced"),
        Family("bytesout", t => t.BytesOut, "Bytes of record batches fetched by clients"),
        Family("totalproducerequests", t => t.Produces, "Number of produce requests, counted once per partition"),
        Family("failedproducerequests", t => t.FailedProduces, "Number of produce requests with rejected records or a broker error"),
        Family("totalfetchrequests", t => t.Fetches, "Number of fetch requests, counted once per partition"),
        Family("failedfetchrequests", t => t.FailedFetches, "Number of fetch requests that failed with a broker error"),
    ];

    /// <summary>Writes the totals without a label, as Kafka does, and each topic's values with a topic label.</summary>
    public static void Write(PrometheusText text, IReadOnlyList<(string Topic, TrafficSums Sums)> topics, in TrafficSums all)
    {
        List<(MetricLabels Labels, TrafficSums Sums)> samples = [(MetricLabels.None, all)];
        foreach (var (topic, sums) in topics)
        {
            samples.Add((MetricLabels.Create(("topic", topic)), sums));
        }

        foreach (var family in All)
        {
            family.Write(text, samples, sample => sample.Labels);
        }
    }

    private static MetricFamily<(MetricLabels Labels, TrafficSums Sums)> Family(string name, Func<TrafficSums, long> value, string help) =>
        new($"kafka_server_brokertopicmetrics_{name}_total", MetricKind.Counter, sample => value(sample.Sums), help);
}
