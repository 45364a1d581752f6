using System.Text.Json.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the page's takeover from Debezium, which is stopped inside a transaction while the database is being written.</summary>
[Trait("Category", "Slow")]
public sealed class CaptureMigratePageTests : IDisposable
{
    private const int Keys = 20,
        BulkRows = 5000;

    private const string Tables = """
        CREATE SCHEMA shop; CREATE SCHEMA hidden;
        CREATE TABLE shop.orders (id int PRIMARY KEY, version int, price decimal(9, 2), card text);
        CREATE TABLE hidden.orders (id int PRIMARY KEY);
        INSERT INTO hidden.orders VALUES (1);
        """;

    private readonly PageRunner _runner = new();
    private readonly int _port = Ports.Take();

    public void Dispose() => _runner.Dispose();

    [ProgramFact(Need.LongRun)]
    public async Task Capture_continues_after_Debezium_without_a_gap_a_snapshot_or_a_moved_key()
    {
        Needs.Require(Need.Debezium);
        using var maria = new MySqlServer(MySqlFlavor.MariaDb);
        using var postgres = new PostgreSqlServer("wal_level=logical");
        StartWorker();

        await TakeOverAsync(
            "maria",
            sql => maria.Query(sql),
            $"""
            "connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "database.port": {maria.Port}, "database.server.id": 1,
            "database.user": "{MySqlServer.User}", "database.password": "{MySqlServer.Password}", "database.include.list": "shop",
            "schema.history.internal": "io.debezium.relational.history.MemorySchemaHistory"
            """,
            () =>
            {
                var offset = JsonNode.Parse(_runner.Run(Snippets.With("docs/capture/migrate.md", "/offsets")))!["offsets"]![0]!["offset"]!;
                Assert.InRange((int)offset["row"]!, 1, BulkRows);
                return Snippets
                    .With("docs/capture/migrate.md", "binlog.000007:4711")
                    .Replace("binlog.000007:4711", $"{offset["file"]}:{offset["pos"]}");
            }
        );
        await TakeOverAsync(
            "pg",
            sql => postgres.Query(sql),
            $"""
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.port": {postgres.Port},
            "database.user": "{PostgreSqlServer.User}", "database.password": "{PostgreSqlServer.Password}",
            "database.dbname": "postgres", "plugin.name": "pgoutput", "schema.include.list": "shop"
            """,
            () =>
            {
                var rows = Polling.Retry(() => postgres.Query(Snippets.With("docs/capture/migrate.md", "SELECT")), found => found is []);
                return Snippets.With("docs/capture/migrate.md", "0/1A2B3C4").Replace("0/1A2B3C4", rows[0]);
            }
        );
    }

    private static string Insert(int first, int count) =>
        $"INSERT INTO shop.orders VALUES {string.Join(',', Enumerable.Range(first, count).Select(id => $"({id},0,1.5,'x')"))};";

    private void StartWorker()
    {
        _runner.Start("barnabas start --listen 9092");
        _runner.Variables["BARNABAS_KAFKA_CLASSPATH"] = ApacheKafka.ClassPath;
        _runner.Variables["BARNABAS_DEBEZIUM_CLASSPATH"] = Path.Join(DebeziumWorker.FindJars(), "*");
        _runner.Variables["KAFKA_JVM_OPTS"] = "-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1";
        _runner.Variables["no_proxy"] = "*";
        _runner.Write(
            "extra.properties",
            $"listeners=http://127.0.0.1:{_port}",
            "offset.flush.interval.ms=200",
            "producer.buffer.memory=32768",
            "producer.batch.size=4096"
        );
        var worker = _runner.Launch($"'{Checkout.At("tests/kafka/debezium")}' {_runner.Brokers} .");
        Polling.Until(() => worker.HasExited || _runner.TryRun($"curl -f http://127.0.0.1:{_port}/health").ExitCode == 0);
        Assert.False(worker.HasExited, worker.Errors);
    }

    private async Task TakeOverAsync(string name, Action<string> query, string source, Func<string> createReset)
    {
        var topic = $"{name}.shop.orders";
        var url = _runner.Variables["CONNECTOR"] = $"http://127.0.0.1:{_port}/connectors/{name}";
        query(Tables + Insert(0, Keys));

        // The quota keeps Debezium in the large transaction for minutes. Connect ignores an option without its converter's class.
        _runner.Run(
            $$"""
            barnabas topic create {{topic}} --partitions 5
            barnabas quota set --client connector-producer-{{name}}-0 producer_byte_rate=30000
            curl -fsS -X PUT -H 'Content-Type: application/json' $CONNECTOR/config -d '{ {{source}},
              "database.hostname": "127.0.0.1", "topic.prefix": "{{name}}", "poll.interval.ms": 20, "max.batch.size": 10,
              "table.include.list": ".*.ORDERS", "column.exclude.list": "shop.orders.c.rd",
              "key.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": true }'
            """
        );
        _runner.Run($"barnabas consume {topic} --from start -n {Keys}");
        _runner.Run(Snippets.With("docs/capture/migrate.md", "capture convert").Replace("http://localhost:8083/connectors/shop", url));
        AssertEverySettingIsKnown();

        var versions = 0;
        using var stop = new CancellationTokenSource();
        var writer = Task.Run(async () =>
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
            while (!stop.IsCancellationRequested && await timer.WaitForNextTickAsync())
            {
                versions++;
                query($"UPDATE shop.orders SET version = {versions} WHERE id = {versions % Keys}; UPDATE hidden.orders SET id = id + 1");
            }
        });
        ChildProcess capture;
        try
        {
            query(Insert(Keys, BulkRows));
            Polling.Until(() => Read(topic).Exists(change => change.Id > Keys + 100));
            _runner.Run(Snippets.With("docs/capture/migrate.md", "/stop"));
            _runner.Run(createReset());
            capture = _runner.Launch(Snippets.With("docs/capture/migrate.md", "capture run").Trim());
            Polling.Until(() => capture.HasExited || _runner.Run($"barnabas capture status {name}").Contains("streaming"));
            _runner.Run(Snippets.With("docs/capture/migrate.md", "DELETE"));
        }
        finally
        {
            await stop.CancelAsync();
            await writer;
        }

        query($"UPDATE shop.orders SET version = -1 WHERE id < {Keys}");
        var changes = Polling.Retry(() => Read(topic), read => !capture.HasExited && read.Count(change => change.Version < 0) < Keys);
        Assert.False(capture.HasExited, capture.Errors);
        PageRunner.Stop(capture);
        AssertComplete(changes, versions);
        Assert.DoesNotContain("hidden", _runner.Run("barnabas topic list"));
    }

    private static void AssertComplete(List<Change> changes, int versions)
    {
        Assert.InRange(changes.Count(change => change is { IsOurs: false, Op: "c" }), 1, BulkRows - 1);
        Assert.Equal(Keys + BulkRows, changes.DistinctBy(change => change.Id).Count());
        Assert.Equal(Enumerable.Range(-1, versions + 2), changes.Select(change => change.Version).Distinct().Order());
        Assert.DoesNotContain(changes, change => change is { IsOurs: true, Op: "r" });
        Assert.All(changes.GroupBy(change => change.Id), row => Assert.Single(row.Select(change => change.PartitionAndKey).Distinct()));
        Assert.All(changes.GroupBy(change => (change.Id, change.Version)), same =>
            Assert.Single(same.Select(change => change.Row).Distinct())
        );
        Assert.All(changes.GroupBy(change => change.Id), row => Assert.Equal(row.Key < Keys ? -1 : 0, row.Last().Version));
    }

    private void AssertEverySettingIsKnown()
    {
        var config = JsonNode.Parse(File.ReadAllText(_runner.At("shop.json")))!;
        var settings = _runner.Run($"curl -fsS http://127.0.0.1:{_port}/connector-plugins/{config["connector.class"]}/config");
        foreach (var key in JsonNode.Parse(settings)!.AsArray().Select(setting => $"{setting!["name"]}"))
        {
            config[key] ??= "other";
        }

        _runner.Write("all.json", config.ToJsonString());
        var result = _runner.TryRun("barnabas capture convert all.json");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("unconverted=post.processors", result.Text);
        Assert.Equal("", string.Concat(result.Text.Split('\n').Where(line => line.Contains("the setting is unknown"))));
    }

    private List<Change> Read(string topic) =>
        [
            .. from line in _runner
                .Run($"barnabas consume {topic} --from start --until end -o '%p %k|%v'")
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            let parts = line.Split('|')
            let value = JsonNode.Parse(parts[1])!
            let row = value["after"]!
            let isOurs = !$"{value["source"]!["version"]}".EndsWith("Final", StringComparison.Ordinal)
            select new Change(parts[0], (int)row["id"]!, (int)row["version"]!, row.ToJsonString(), $"{value["op"]}", isOurs),
        ];

    private sealed record Change(string PartitionAndKey, int Id, int Version, string Row, string Op, bool IsOurs);
}
