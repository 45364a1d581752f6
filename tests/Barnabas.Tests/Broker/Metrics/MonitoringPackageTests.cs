using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Security.Tls;

namespace Barnabas.Tests.Broker.Metrics;

/// <summary>Tests the files of packaging/monitoring with promtool, and with a Prometheus that scrapes three nodes.</summary>
[Trait("Category", "Slow")]
public sealed class MonitoringPackageTests : IAsyncDisposable
{
    private const string Page = "docs/operate/monitoring.md",
        Strimzi = "{namespace='default',strimzi_io_cluster='main',strimzi_io_kind='Kafka',kubernetes_pod_name=~'main-.*'}";

    private static readonly HttpClient Http = new();
    private readonly SecretVolume _secret = new("CN=node");
    private readonly TempFolder _folder = new();
    private readonly List<TestNode> _nodes = [];
    private readonly int _port = Ports.Take();

    private static string Rules => File.ReadAllText(At("alerts.yaml"));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Where(node => node.IsUp).Select(node => node.Running.LeaveAsync()));
        await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));
        _secret.Dispose();
        _folder.Dispose();
    }

    [PeerFact(Need.Prometheus)]
    public void Every_alert_is_documented_and_passes_its_promtool_test()
    {
        Command.Run("promtool", ["check", "rules", At("alerts.yaml")]).Succeeded();
        Command.Run("promtool", ["test", "rules", At("alerts.test.yaml")]).Succeeded();
        var names = Find(Rules, @"(?<=alert: )\w+");
        Assert.Equal(names, Find(File.ReadAllText(At("alerts.test.yaml")), @"(?<=alertname: )\w+"));
        Assert.Equal(names, Find(File.ReadAllText(Checkout.At(Page)), @"(?<=\| `)Barnabas\w+"));
    }

    [PeerFact(Need.LongRun, Need.Prometheus, Need.Kcat)]
    public async Task Dashboard_and_alerts_find_their_series_in_a_real_cluster()
    {
        await StartCluster();
        using var prometheus = StartPrometheus();
        var dashboard = JsonNode.Parse(File.ReadAllText(At("dashboard.json")))!;
        var panels = dashboard["panels"]!
            .AsArray()
            .SelectMany(panel => panel!["targets"]?.AsArray() ?? [])
            .Select(each => $"{each!["expr"]}");
        var variables = Find(
            string.Join('\n', dashboard["templating"]!["list"]!.AsArray().Select(each => each!["query"])),
            @"(?<=\().*(?=,)"
        );
        Assert.NotEmpty(panels);
        Assert.NotEmpty(variables);
        foreach (var query in panels.Concat(variables))
        {
            await Query(query.Replace("$namespace", "default").Replace("$cluster", "main").Replace("$__rate_interval", "1m"));
        }

        // This cluster does not use the optional features, whose own tests cover the documented names.
        var reference = File.ReadAllText(Checkout.At("docs/reference/metrics.md"));
        foreach (var metric in Find(Rules, @"\b(kafka|barnabas|process)_\w+"))
        {
            if (Regex.IsMatch(metric, "^barnabas_(capture|mirror|schedule|share)_"))
            {
                Assert.Contains($"`{metric}`", reference);
            }
            else
            {
                await Query(metric + Strimzi);
            }
        }

        await Query("sum(up) == 3");
        _nodes[0].CreateTopic("scraped");
        foreach (var name in (string[])["append_records_rate", "fetch_records_rate", "commit_latency_avg"])
        {
            await Query($"max_over_time(kafka_server_raftmetrics_{name}{Strimzi}[10m]) > 0");
        }

        foreach (var name in (string[])["request", "response", "incoming_byte", "outgoing_byte"])
        {
            await Query($"rate(kafka_server_raftchannelmetrics_{name}_total{Strimzi}[1m]) > 0");
        }

        Assert.Equal(3, await Query("count(kafka_server_raftmetrics_current_vote)"));
        Assert.Equal(60, await Query("round((min(barnabas_tls_certificate_expiry_timestamp_seconds) - time()) / 86400)"));
        Assert.Equal(new DriveInfo(_nodes[0].Data).TotalSize, await Query("max(barnabas_disk_size_bytes > barnabas_disk_free_bytes)"));
        await Query("absent(ALERTS{severity='critical'})");

        await _nodes[2].Stop();
        foreach (var name in (string[])["NodeDown", "UnderReplicatedPartitions", "VoterUnavailable"])
        {
            await Query($"ALERTS{{alertname='Barnabas{name}',namespace='default',cluster='main'}}");
        }
    }

    private static string At(string name) => Checkout.At($"packaging/monitoring/{name}");

    private static string[] Find(string text, string pattern) =>
        [.. Regex.Matches(text, pattern).Select(each => each.Value).Distinct().Order()];

    private async Task StartCluster()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        _nodes.AddRange(
            ports.Select(
                (port, id) =>
                    TestNode.With(
                        ["data"],
                        $"node.id={id}",
                        $"listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:{Ports.Take()},CONTROLLER://127.0.0.1:{port}",
                        $"controller.quorum.voters={string.Join(',', ports.Select((each, index) => $"{index}@127.0.0.1:{each}"))}",
                        $"ssl.keystore.location={_secret.Certificate}",
                        $"barnabas.ssl.keystore.key.location={_secret.Key}",
                        "offsets.topic.num.partitions=1",
                        "default.replication.factor=3",
                        "remote.log.storage.system.enable=true",
                        $"rsm.config.storage.root={Directory.CreateDirectory(_folder.At("tier")).FullName}",
                        "barnabas.http.listen=0"
                    )
            )
        );
        _nodes.ForEach(node => node.OpensController = true);
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        var broker = $"127.0.0.1:{_nodes[0].Port}";
        Command.Run("kcat", ["-b", broker, "-P", "-t", "t"], "a\nb\n"u8.ToArray()).Succeeded();
        Command.Run("kcat", ["-b", broker, "-G", "g", "-X", "auto.offset.reset=earliest", "-c", "1", "t"]).Succeeded();
    }

    private ChildProcess StartPrometheus()
    {
        var targets = string.Join("\", \"", _nodes.Select(node => node.HttpEndPoint));
        File.WriteAllText(_folder.At("alerts.yaml"), Rules);
        File.WriteAllText(
            _folder.At("prometheus.yml"),
            $$"""
            global: { scrape_interval: 2s, evaluation_interval: 2s }
            {{Snippets.With("docs/operate/monitoring.md", "rule_files")}}
            {{Snippets.With("docs/operate/monitoring.md", "scrape_configs").Replace("127.0.0.1:9080", targets)}}
            """
        );
        string[] arguments = ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", $"--web.listen-address=127.0.0.1:{_port}"];
        var prometheus = ChildProcess.Start("prometheus", arguments, _folder.Path);
        Polling.Until(() => prometheus.HasExited || prometheus.Errors.Contains("ready to receive", StringComparison.Ordinal));
        Assert.False(prometheus.HasExited, prometheus.Errors);
        return prometheus;
    }

    // Waits until the query returns a series, and returns the first value.
    private async Task<double> Query(string query)
    {
        var url = new Uri($"http://127.0.0.1:{_port}/api/v1/query?query={Uri.EscapeDataString(query)}");
        JsonArray series = [];
        await Polling.Until(
            async () => (series = JsonNode.Parse(await Http.GetStringAsync(url))!["data"]!["result"]!.AsArray()).Count > 0,
            query
        );
        return double.Parse($"{series[0]!["value"]![1]}", CultureInfo.InvariantCulture);
    }
}
