using System.Globalization;
using System.Text;
using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>Runs the queries of public Kafka dashboards against a real Prometheus.</summary>
public sealed class PrometheusTests
{
    private static readonly HttpClient Http = new();

    /// <summary>The queries of Strimzi's dashboard, except those for Kubernetes and JVM metrics.</summary>
    private static readonly string[] KafkaDashboard =
    [
        "count(kafka_server_replicamanager_leadercount)",
        "sum(kafka_controller_kafkacontroller_activecontrollercount)",
        "sum(irate(kafka_controller_controllerstats_uncleanleaderelections_total[1m]))",
        "sum(kafka_server_replicamanager_partitioncount)",
        "sum(kafka_server_replicamanager_underreplicatedpartitions)",
        "sum(kafka_cluster_partition_atminisr)",
        "sum(kafka_cluster_partition_underminisr)",
        "sum(kafka_controller_kafkacontroller_offlinepartitionscount)",
        "process_open_fds",
        .. from name in (string[])
            [
                "bytesin",
                "bytesout",
                "messagesin",
                "totalproducerequests",
                "failedproducerequests",
                "totalfetchrequests",
                "failedfetchrequests",
            ]
        select $"sum(irate(kafka_server_brokertopicmetrics_{name}_total{{topic=~\".+\",topic!=\"\"}}[1m]))",
        "kafka_network_socketserver_networkprocessoravgidle_percent*100",
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent*100",
        "irate(kafka_server_kafkaserver_linux_disk_write_bytes[1m])",
        "irate(kafka_server_kafkaserver_linux_disk_read_bytes[1m])",
        "sum(kafka_server_socket_server_metrics_connection_count) by (listener)",
        "kafka_log_log_size{topic=~\".+\",partition=~\".*\"}",
        "kafka_cluster_partition_replicascount",
    ];

    /// <summary>The queries of kafka_exporter's dashboard.</summary>
    private static readonly string[] ExporterDashboard =
    [
        "sum(rate(kafka_topic_partition_current_offset{job=\"kafka\",topic=~\".+\"}[1m])) by (topic)",
        "sum(kafka_consumergroup_lag{job=\"kafka\",topic=~\".+\"}) by (consumergroup, topic)",
        "sum(delta(kafka_consumergroup_current_offset{job=\"kafka\",topic=~\".+\"}[5m])/5) by (consumergroup, topic)",
        "sum by(topic) (kafka_topic_partitions{job=\"kafka\",topic=~\".+\"})",
    ];

    /// <summary>A promtool lint warning about metric names that must match Kafka's.</summary>
    private const string AllowedLintWarning = "non-histogram and non-summary metrics should not have";

    [BrokerFact(Need.Prometheus, Need.Kcat)]
    public void Every_series_of_the_dashboards_is_scraped()
    {
        var (httpPort, prometheusPort) = (Ports.Take(), Ports.Take());
        using var broker = BrokerProcess.Start(
            BrokerKind.Barnabas,
            new Dictionary<string, string> { ["barnabas.http.listen"] = $"127.0.0.1:{httpPort}" }
        );
        var lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 100).Select(number => $"{number}\n")));
        Kcat.Produce(broker, "t", lines).Succeeded();
        Command.Run("kcat", ["-b", broker.Bootstrap, "-G", "g", "-X", "auto.offset.reset=earliest", "-c", "40", "-q", "t"]).Succeeded();
        Check(Http.GetStringAsync(new Uri($"http://127.0.0.1:{httpPort}/metrics")).GetAwaiter().GetResult());

        using var folder = new TempFolder();
        File.WriteAllText(
            folder.At("prometheus.yml"),
            $"""
            global:
              scrape_interval: 500ms
              scrape_timeout: 500ms
            {Snippets.With("docs/operate/monitoring.md", "scrape_configs").Replace(":9080", $":{httpPort}")}
            """
        );
        using var prometheus = ChildProcess.Start(
            "prometheus",
            [
                $"--config.file={folder.At("prometheus.yml")}",
                $"--storage.tsdb.path={folder.At("tsdb")}",
                $"--web.listen-address=127.0.0.1:{prometheusPort}",
            ],
            folder.Path
        );
        foreach (
            var query in KafkaDashboard.Concat(ExporterDashboard).Append("barnabas_gc_pause_seconds_total - barnabas_gc_pause_max_seconds")
        )
        {
            var hasValue = SpinWait.SpinUntil(() => prometheus.HasExited || Query(prometheusPort, query).Count > 0, Polling.Limit);
            Assert.True(hasValue && !prometheus.HasExited, $"no value for {query}\n{prometheus.Errors}");
        }

        Assert.Equal([60], Query(prometheusPort, "sum(kafka_consumergroup_lag) by (consumergroup, topic)"));
        Kcat.Produce(broker, "t", lines).Succeeded();
        Assert.True(
            SpinWait.SpinUntil(
                () => Query(prometheusPort, "sum(increase(kafka_server_brokertopicmetrics_messagesin_total{topic=\"t\"}[1m]))") is [> 0],
                Polling.Limit
            )
        );
        prometheus.Signal(ChildProcess.SigTerm);
        prometheus.WaitForExit();
    }

    // Exit code 1 means that the text cannot be parsed, and 3 means lint warnings.
    private static void Check(string text)
    {
        var result = Command.Run("promtool", ["check", "metrics"], Encoding.UTF8.GetBytes(text));
        var warnings = result.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.True(result.ExitCode is 0 or 3, result.Errors);
        Assert.All(warnings, warning => Assert.Contains(AllowedLintWarning, warning));
    }

    // Returns the values of all series of the query; empty while Prometheus is starting or has not scraped yet.
    private static List<double> Query(int port, string query)
    {
        try
        {
            var response = Http.GetStringAsync(new Uri($"http://127.0.0.1:{port}/api/v1/query?query={Uri.EscapeDataString(query)}"));
            using var json = JsonDocument.Parse(response.GetAwaiter().GetResult());
            return
            [
                .. json
                    .RootElement.GetProperty("data")
                    .GetProperty("result")
                    .EnumerateArray()
                    .Select(series => double.Parse(series.GetProperty("value")[1].GetString()!, CultureInfo.InvariantCulture)),
            ];
        }
        catch (HttpRequestException)
        {
            return [];
        }
    }
}
