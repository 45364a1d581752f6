using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// The metrics for request latency, I/O thread utilization and connections. Some values cover the time since the previous scrape. Owned by
/// the scrapes, which are serialized.
/// </summary>
internal sealed class RequestFamilies(NetworkTotals network, IoLoopGroup loops)
{
    private static readonly string[] Quantiles = ["0.50", "0.75", "0.95", "0.98", "0.99", "0.999"];

    private readonly RequestLatencies _latencies = new(
        network.Counters,
        Array.ConvertAll(Quantiles, name => double.Parse(name, System.Globalization.CultureInfo.InvariantCulture)),
        RequestCounters.KeyCount
    );

    // As in Kafka, an API without new requests keeps its previous quantiles.
    private readonly long[]?[] _quantilesUs = new long[]?[RequestCounters.KeyCount];
    private long _lastScrapeUs = SystemClock.Instance.MonotonicUs;
    private long _lastBusyUs = loops.Io.Sum(host => host.Thread.BusyUs);

    public void Write(PrometheusText text)
    {
        WriteTimes(text);
        var idle = GetIdleRatio();
        text.Begin(
            "kafka_network_socketserver_networkprocessoravgidle_percent",
            MetricKind.Gauge,
            "Fraction of time that the I/O threads were idle, from 0 to 1"
        );
        text.Add(MetricLabels.None, idle);
        text.Begin(
            "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
            MetricKind.Gauge,
            "Fraction of time that the I/O threads, which also handle requests, were idle, from 0 to 1"
        );
        text.Add(MetricLabels.None, idle);
        text.Begin("kafka_server_socket_server_metrics_connection_count", MetricKind.Gauge, "Number of open connections");
        foreach (var listener in network.Listeners)
        {
            text.Add(MetricLabels.Create(("listener", listener.Name)), listener.ConnectionCount);
        }
    }

    private void WriteTimes(PrometheusText text)
    {
        foreach (var (key, quantilesUs) in _latencies.Read())
        {
            _quantilesUs[key] = quantilesUs;
        }

        text.Begin(
            "kafka_network_requestmetrics_totaltimems",
            MetricKind.Summary,
            "Milliseconds from receiving a request to sending its response; quantiles are upper bounds of power-of-two buckets"
        );
        for (var key = 0; key < _quantilesUs.Length; key++)
        {
            if (_quantilesUs[key] is not { } quantilesUs)
            {
                continue;
            }

            var name = key switch
            {
                RequestCounters.ConsumerFetchKey => "FetchConsumer",
                RequestCounters.FollowerFetchKey => "FetchFollower",
                _ => ApiTable.FindByIndex(key)?.Name ?? "unknown",
            };
            Write(text, name, key, quantilesUs);
        }
    }

    private void Write(PrometheusText text, string request, int key, long[] quantilesUs)
    {
        for (var i = 0; i < Quantiles.Length; i++)
        {
            text.Add(MetricLabels.Create(("request", request), ("quantile", Quantiles[i])), quantilesUs[i] / 1000.0);
        }

        text.AddTotals(
            MetricLabels.Create(("request", request)),
            network.Counters.Sum(c => c.LatencyUs(key)) / 1000.0,
            network.Counters.Sum(c => c.Requests(key))
        );
    }

    private double GetIdleRatio()
    {
        var nowUs = SystemClock.Instance.MonotonicUs;
        var busyUs = loops.Io.Sum(host => host.Thread.BusyUs);
        var ratio = 1 - ((busyUs - _lastBusyUs) / (double)Math.Max(1, (nowUs - _lastScrapeUs) * loops.Io.Count));
        _lastScrapeUs = nowUs;
        _lastBusyUs = busyUs;
        return Math.Clamp(ratio, 0, 1);
    }
}
