using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// How requests fare, and how busy the threads are that answer them. Owned by the scrapes, which take turns: some numbers are of the time
/// since the last one.
/// </summary>
internal sealed class RequestFamilies(NetworkTotals network, IoLoopGroup loops)
{
    private static readonly string[] Quantiles = ["0.50", "0.75", "0.95", "0.98", "0.99", "0.999"];

    private readonly RequestLatencies _latencies = new(
        network.Counters, Array.ConvertAll(Quantiles, name => double.Parse(name, System.Globalization.CultureInfo.InvariantCulture)));

    // An API that nobody asked for meanwhile keeps what it had, as in Kafka.
    private readonly long[]?[] _quantilesUs = new long[]?[ApiTable.KeyCount];
    private long _seenUs = SystemClock.Instance.MonotonicUs;
    private long _seenBusyUs = loops.Io.Sum(host => host.Thread.BusyUs);

    /// <summary>Writes them.</summary>
    public void Write(PrometheusText text)
    {
        WriteTimes(text);
        var idle = IdleShare();
        text.Begin("kafka_network_socketserver_networkprocessoravgidle_percent", MetricKind.Gauge,
            "Share of the time that the I/O threads had nothing to do, from 0 to 1");
        text.Add(MetricLabels.None, idle);
        text.Begin("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", MetricKind.Gauge,
            "The same share: the threads that read requests handle them too");
        text.Add(MetricLabels.None, idle);
        text.Begin("kafka_server_socket_server_metrics_connection_count", MetricKind.Gauge, "Connections that are open");
        foreach (var listener in network.Listeners)
        {
            text.Add(MetricLabels.Of(("listener", listener.Name)), listener.ConnectionCount);
        }
    }

    private void WriteTimes(PrometheusText text)
    {
        foreach (var (key, quantilesUs) in _latencies.Read())
        {
            _quantilesUs[key] = quantilesUs;
        }

        text.Begin("kafka_network_requestmetrics_totaltimems", MetricKind.Summary,
            "Milliseconds from a request's arrival to its answer's departure; quantiles are the upper ends of classes that double");
        for (var key = 0; key < _quantilesUs.Length; key++)
        {
            if (_quantilesUs[key] is not { } quantilesUs)
            {
                continue;
            }

            var name = ApiTable.Find((short)key)?.Name ?? "unknown";
            Write(text, name, key, quantilesUs);
            if (key == (int)ApiKey.Fetch)
            {
                // Kafka tells the fetches of clients and those of other brokers apart, and there are no others here.
                Write(text, "FetchConsumer", key, quantilesUs);
            }
        }
    }

    private void Write(PrometheusText text, string request, int key, long[] quantilesUs)
    {
        for (var i = 0; i < Quantiles.Length; i++)
        {
            text.Add(MetricLabels.Of(("request", request), ("quantile", Quantiles[i])), quantilesUs[i] / 1000.0);
        }

        text.AddTotals(
            MetricLabels.Of(("request", request)), network.Counters.Sum(c => c.LatencyUs(key)) / 1000.0, network.Counters.Sum(c => c.Requests(key)));
    }

    private double IdleShare()
    {
        var nowUs = SystemClock.Instance.MonotonicUs;
        var busyUs = loops.Io.Sum(host => host.Thread.BusyUs);
        var share = 1 - ((busyUs - _seenBusyUs) / (double)Math.Max(1, (nowUs - _seenUs) * loops.Io.Count));
        (_seenUs, _seenBusyUs) = (nowUs, busyUs);
        return Math.Clamp(share, 0, 1);
    }
}
