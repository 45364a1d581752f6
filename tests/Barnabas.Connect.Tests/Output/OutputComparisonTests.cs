using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Operations;
using Barnabas.Connect.Tests.Formats;
using Barnabas.Connect.Tests.Pipeline;
using Barnabas.Embedded.Registry;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Output.OutputLines;

namespace Barnabas.Connect.Tests.Output;

/// <summary>
/// Compares schemas, flat rows and outbox events with those of Debezium 3.3. Kafka Connect's converter then reads the JSON, and Apache.Avro
/// reads the same changes as Avro.
/// </summary>
[Trait("Category", "Slow")]
public sealed class OutputComparisonTests
{
    private const string Flat = "format=flat flat.delete.tombstone.handling.mode=",
        Expand = "outbox.table.expand.json.payload=true",
        Placement = "outbox.table.fields.additional.placement=",
        Lenient = "event.converting.failure.handling.mode=warn";

    /// <summary>A name that starts with "m" reads MariaDB. A name that ends with "a" also runs as Avro.</summary>
    private static readonly (string Name, string Tables, string Lines)[] Variants =
    [
        ("m1a", ".*", $"{WithSchemas} bigint.unsigned.handling.mode=long schema.name.adjustment.mode=avro field.name.adjustment.mode=avro"),
        (
            "m2a",
            "more|pairs|1a.*",
            $"{WithSchemas} time.precision.mode=connect bigint.unsigned.handling.mode=precise message.key.columns=shop.pairs:note,n "
                + "schema.name.adjustment.mode=avro_unicode field.name.adjustment.mode=avro_unicode"
        ),
        (
            "m3a",
            "pairs|log",
            $"{WithSchemas} {Flat}rewrite flat.add.fields=op,table,pos:at,transaction.id,before.note "
                + "flat.add.headers=op,source.db,gtid"
        ),
        ("m4", "pairs", $"{Flat}rewrite-with-tombstone flat.add.fields=op flat.add.fields.prefix="),
        ("m5", "pairs", $"{Flat}delete-to-tombstone tombstones.on.delete=false topics.regex=m5.shop.(.*) topics.replacement=m5.$1"),
        ("m6", "pairs", $"{Flat}drop"),
        ("m7", "pairs", $"{Flat}tombstone"),
        ("m8", "pairs|log", "skipped.operations=d,t tombstones.on.delete=false value.encoding=json-with-schema"),
        ("p1a", ".*", $"{WithSchemas} {Lenient}"),
        ("p2", "kinds|more", $"{WithSchemas} time.precision.mode=connect decimal.handling.mode=double"),
        ("p3", "wide|pairs", "key.encoding=string value.encoding=json-with-schema"),
        ("p4", "", "skipped.operations=t"),
        ("o1a", "", $"{WithSchemas} {Placement}type:envelope:eventType,price:envelope"),
        (
            "o2",
            "",
            $"{WithSchemas} {Expand} outbox.table.field.event.timestamp=at "
                + $"{Placement}type:header:kind,part:partition,bin:header,price:header,ok:header"
        ),
        (
            "o3a",
            "",
            $"{WithSchemas} {Expand} outbox.table.json.payload.null.behavior=optional_bytes "
                + "outbox.route.tombstone.on.empty.payload=true"
        ),
        ("o4", "", "key.encoding=string value.encoding=string"),
        ("o5", "", $"{Expand} {Placement}type:envelope"),
    ];

    /// <summary>The subject of a row in the manual's table, and a pattern over <c>TOPIC FIELD: DEBEZIUM | OURS</c>.</summary>
    private static readonly (string Subject, string Pattern)[] Deliberate =
    [
        ("DDL", @"^m1a value\.payload\.tableChanges: .* \| \[\]$"),
        ("TIMESTAMP fraction", @"^m\S+ \S+\.ts3: (""[^""]+?)Z"" \| \1\.?0+Z""$"),
        ("Zero date", @"\.ts0: ""1970-01-01T00:00:00Z"" \| null$"),
        ("Date before 1582", @"\.day: -703383 \| -735160$"),
        ("Infinite `date`", @"\.day: -\d+ \| 2147483647$"),
        ("Null in a column with a default", @"\.nulled: 4 \| null$"),
        ("Delete of a flat row", @"^m7\S+ value: null \| missing$"),
        ("Schema name of an outbox envelope", @"^o1a\.(\w+) value\.schema\.name: ""(\S+)zz\.Value"" \| ""\2\1\.Value""$"),
        ("Schema of a truncation", @"^m1a\.shop\.log value\.schema\.fields\.[01]\.fields: .* \| \[\]$"),
    ];

    [PeerFact(Need.Debezium, Need.MariaDb, Need.PostgreSql, Need.LongRun)]
    public async Task Schemas_flat_rows_and_outbox_events_equal_those_of_Debezium_and_other_libraries_read_them()
    {
        using var maria = new MySqlServer(MySqlFlavor.MariaDb);
        using var postgres = new PostgreSqlServer(
            "wal_level=logical",
            "max_replication_slots=50",
            "max_wal_senders=50",
            "max_connections=200"
        );
        maria.Query("CREATE DATABASE shop CHARACTER SET utf8mb4 COLLATE utf8mb4_bin");
        maria.Query(DebeziumScenarios.MariaDbTables + OutputScenarios.MariaDbTables + OutputScenarios.Marker, "shop");
        postgres.Query(DebeziumScenarios.PostgreSqlTables + OutputScenarios.PostgreSqlTables + OutputScenarios.Marker);
        postgres.Query("CREATE PUBLICATION debezium FOR ALL TABLES");

        // Some outbox events have old timestamps.
        var retention = KeyValuePair.Create("log.retention.ms", "-1");
        await using PipelineRig ours = await PipelineRig.StartAsync(retention),
            avro = await PipelineRig.StartAsync(),
            theirs = await PipelineRig.StartAsync(retention);
        foreach (var topic in "m1a.shop.pairs m2a.shop.pairs p1a.public.more p3.public.pairs o2.Order o4.Order o5.Order".Split(' '))
        {
            await Task.WhenAll(ours.CreateTopic(topic, 7), theirs.CreateTopic(topic, 7));
        }

        var url = avro.Broker.StartSchemaRegistry();
        List<Instance> instances = [];
        List<string[]> connectors = [];
        foreach (var (name, tables, given) in Variants)
        {
            var lines =
                $"decimal.handling.mode=precise include.schema.changes={name == "m1a"} {given}"
                + (name[0] == 'o' ? $" outbox.tables=app.outbox outbox.route.topic.replacement={name}.${{routedByValue}}" : "");
            Start(ours, lines);
            connectors.Add([
                .. DebeziumComparisonTests.ToConnector(ours.Settings),
                $"database.server.id={connectors.Count + 1}",
                .. Translate(lines),
            ]);
            if (name[^1] == 'a')
            {
                Start(avro, $"{lines.Replace("json-with-schema", "avro")} registry.url={url}");
            }

            void Start(PipelineRig rig, string output)
            {
                rig.Limits = rig.Limits with { DiscoveryIntervalMs = 600_000, IdleIntervalMs = 1000 };
                rig.Settings = rig.Settings.WithOutput(output) with
                {
                    Name = name,
                    Kafka = new Dictionary<string, string>(rig.Settings.Kafka) { ["heartbeat.interval.ms"] = "1000" },
                    Tables = new TableFilter(
                        name[0] == 'o'
                            ? "app.outbox"
                            : $@"{(name[0] == 'm' ? "shop" : "public")}\.({tables}|zz){(name == "p4" ? "|app.types" : "")}"
                    )
                    {
                        OmitsUnknownTypes = true,
                    },
                    Source =
                        name[0] == 'm'
                            ? SourceUrl.Parse(maria.Url, null) with
                            {
                                Password = MySqlServer.Password,
                            }
                            : SourceUrl.Parse($"postgresql://{PostgreSqlServer.User}@127.0.0.1:{postgres.Port}/postgres", null) with
                            {
                                Password = PostgreSqlServer.Password,
                                Slot = $"slot{instances.Count}",
                                Publication = "debezium",
                            },
                };
                instances.Add(rig.Run(SourceFactory.Create(rig.Settings)));
            }
        }

        using var worker = new DebeziumWorker(theirs.Bootstrap, connectors);
        await UntilMarkersAsync(theirs, Variants.Length);
        await Task.WhenAll(instances.Select(instance => instance.UntilStreaming()));
        maria.Query(DebeziumScenarios.MariaDbChanges + OutputScenarios.MariaDbChanges, "shop");
        Array.ForEach($"{DebeziumScenarios.PostgreSqlChanges}\n{OutputScenarios.PostgreSqlChanges}".Split(";\n"), sql =>
            postgres.Query(sql)
        );
        await UntilMarkersAsync(ours, 2 * Variants.Length);
        await UntilMarkersAsync(avro, 2 * (instances.Count - Variants.Length));
        await Task.WhenAll(instances.Select(instance => instance.StopAsync()));
        var actual = await RawRecord.ReadAsync(ours);

        AssertEqualToDebezium(await UntilMarkersAsync(theirs, 2 * Variants.Length, actual), actual);
        await AssertConverterReadsAsync(actual);
        await AssertAvroEqualsJsonAsync(url, await RawRecord.ReadAsync(avro), actual);

        async Task<List<RawRecord>> UntilMarkersAsync(PipelineRig rig, int markers, List<RawRecord>? wanted = null)
        {
            for (var watch = Stopwatch.StartNew(); ; await Task.Delay(500))
            {
                // Debezium also publishes the DDL of a snapshot.
                var records = (await RawRecord.ReadAsync(rig)).FindAll(each =>
                    each.Topic != "m1a" || each.ValueText!.Contains("ADD extra")
                );
                if (
                    records.Count(record => record.Topic.EndsWith(".zz", StringComparison.Ordinal)) >= markers
                    && records.Count >= (wanted?.Count ?? 0)
                )
                {
                    return records;
                }

                await Task.WhenAll(instances.Select(instance => instance.Running).Where(running => running.IsFaulted));
                Assert.False(worker.HasFailed || watch.Elapsed.TotalMinutes > 5, $"{Count(records)}\n{Count(wanted ?? [])}\n{worker.Log}");
            }
        }
    }

    [Fact]
    public void Manual_lists_every_deliberate_difference()
    {
        var page = File.ReadAllText(Checkout.At("docs/capture/formats.md"));
        Assert.All(Deliberate, known => Assert.Contains($"\n| {known.Subject} |", page, StringComparison.Ordinal));
    }

    private static IEnumerable<string> Translate(string lines) =>
        lines
            .Split(' ')
            .Select(line =>
                line.Split('=', 2) switch
                {
                    ["format", _] => "transforms=flat\ntransforms.flat.type=io.debezium.transforms.ExtractNewRecordState",
                    ["outbox.tables", _] => "transforms=outbox\ntransforms.outbox.type=io.debezium.transforms.outbox.EventRouter",
                    ["topics.regex", _] =>
                        $"transforms=flat,topics\ntransforms.topics.type=org.apache.kafka.connect.transforms.RegexRouter\n"
                            + $"transforms.{line}",
                    [var key, "json-with-schema"] => $"{key.Split('.')[0]}.converter=org.apache.kafka.connect.json.JsonConverter",
                    [var key, "string"] => $"{key.Split('.')[0]}.converter=org.apache.kafka.connect.storage.StringConverter",
                    _ => line.Split('.')[0] is "flat" or "outbox" or "topics" ? $"transforms.{line}" : line,
                }
            );

    private static string Count(IEnumerable<RawRecord> records) => string.Join(' ', records.CountBy(record => record.Topic));

    private static void AssertEqualToDebezium(List<RawRecord> expected, List<RawRecord> actual)
    {
        Assert.Equal(Count(expected), Count(actual));
        List<string> differences =
        [
            .. expected.Zip(actual).SelectMany(pair => Compare($"{pair.First.Topic} ", Show(pair.First), Show(pair.Second))),
        ];
        var unexpected = differences.FindAll(line => !Array.Exists(Deliberate, known => Regex.IsMatch(line, known.Pattern)));
        Assert.True(unexpected.Count == 0, string.Join('\n', unexpected.Distinct()));
        Assert.Empty(Array.FindAll(Deliberate, known => !differences.Exists(line => Regex.IsMatch(line, known.Pattern))));

        // A key is compared as text, because its bytes select the partition.
        static JsonObject Show(RawRecord record)
        {
            JsonObject shown = new()
            {
                ["partition"] = record.Partition,
                ["key"] = record.KeyText,
                ["headers"] = record.Headers,
            };
            shown["timestamp"] = record.Topic.StartsWith("o2", StringComparison.Ordinal) ? record.TimestampMs : 0;
            if (record.Value is not null)
            {
                shown["value"] = JsonNode.Parse(record.Value);
            }

            return shown;
        }
    }

    private static IEnumerable<string> Compare(string path, JsonNode? left, JsonNode? right)
    {
        // These values depend on the program or on its timing. DebeziumComparisonTests compares them.
        if (JsonNode.DeepEquals(left, right) || Regex.IsMatch(path, @"\.(ts_..|source\.(version|snapshot|lsn|sequence|txId|thread))\.$"))
        {
            return [];
        }

        return (left, right) switch
        {
            (JsonObject a, JsonObject b) => a.Concat(b)
                .Select(each => each.Key)
                .Distinct()
                .SelectMany(name =>
                    a.ContainsKey(name) && b.ContainsKey(name)
                        ? Compare($"{path}{name}.", a[name], b[name])
                        : [$"{path}{name}: {Get(a, name)} | {Get(b, name)}"]
                ),
            (JsonArray a, JsonArray b) when a.Count == b.Count => a.SelectMany((item, i) => Compare($"{path}{i}.", item, b[i])),
            _ => [$"{path.TrimEnd('.')}: {Print(left)} | {Print(right)}"],
        };

        static string Get(JsonObject parent, string name) => parent.ContainsKey(name) ? Print(parent[name]) : "missing";
        static string Print(JsonNode? node) => node?.ToJsonString() ?? "null";
    }

    private static async Task AssertConverterReadsAsync(List<RawRecord> records)
    {
        var names = Variants.Where(variant => variant.Lines.Contains(WithSchemas)).Select(variant => variant.Name).ToHashSet();
        var typed = records.Where(record => names.Contains(record.Topic.Split('.')[0]));
        List<string> lines = [.. typed.SelectMany(record => new[] { record.KeyText, record.ValueText }).OfType<string>()];
        var (file, check) = (Path.GetTempFileName(), Checkout.At("tests/Barnabas.Connect.Tests/Output/ConverterCheck.java"));
        await File.WriteAllLinesAsync(file, lines);
        using var java = Programs.Start(
            new ProcessStartInfo("java", ["-XX:TieredStopAtLevel=1", ApacheKafka.LogOption, "-cp", ApacheKafka.ClassPath, check, file])
            {
                RedirectStandardOutput = true,
            }
        );
        var output = await java.StandardOutput.ReadToEndAsync();
        File.Delete(file);
        Assert.True(output == $"{lines.Count}\n" && lines.Count > 200, output);
    }

    private static async Task AssertAvroEqualsJsonAsync(string url, List<RawRecord> avro, List<RawRecord> json)
    {
        using var registry = new SchemaRegistryClient(url);
        json = json.FindAll(record => record.Topic.Split('.')[0][^1] == 'a');
        Assert.Equal(Count(json), Count(avro));
        foreach (var record in avro)
        {
            // The encodings put a key in different partitions, but its records have the same order.
            var key = await registry.DecodeAsync(record.Key);
            var twin = json.First(each => each.Topic == record.Topic && JsonNode.DeepEquals(GetPayload(each.Key), key));
            json.Remove(twin);
            Assert.Empty(Compare($"{record.Topic} value.", GetPayload(twin.Value), await registry.DecodeAsync(record.Value)));
        }

        static JsonNode? GetPayload(byte[]? bytes) => bytes is null ? null : JsonNode.Parse(bytes)!["payload"];
    }
}
