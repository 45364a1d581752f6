using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Conversion;
using Barnabas.Connect.Capture.Operations;
using Barnabas.Connect.Tests.Formats;
using Barnabas.Connect.Tests.Output;
using Barnabas.Connect.Tests.Pipeline;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Takeover;

/// <summary>Converts real connectors, follows the advice of the check, and publishes their rows again into their topics.</summary>
[Trait("Category", "Slow")]
public sealed class DebeziumTakeoverTests
{
    private const int Rows = 12;

    private const string Json = "org.apache.kafka.connect.json.JsonConverter",
        Typed = $"key.converter={Json} value.converter={Json} ",
        Plain = $"{Typed}key.converter.schemas.enable=false value.converter.schemas.enable=false ",
        Text = "key.converter=org.apache.kafka.connect.storage.StringConverter ",
        Insert =
            "transforms.i.type=org.apache.kafka.connect.transforms.InsertField$Value "
            + "transforms.i.static.field=site transforms.i.static.value=eu ";

    /// <summary>A name that starts with "m" reads MariaDB. The expected columns are those that the check must name.</summary>
    private static readonly (string Name, string Lines, string Expected)[] Variants =
    [
        ("m1", $"{Typed}{Insert}transforms=i database.names=other", "late.doc late.id late.paid late.ratio"),
        ("m2", Plain, "late.paid"),
        ("m3", $"{Plain}{Text}{Insert}transforms=f,i transforms.f.type=io.debezium.transforms.ExtractNewRecordState", "late.paid"),
        (
            "m4",
            $"{Typed}transforms=o transforms.o.type=io.debezium.transforms.outbox.EventRouter table.include.list=shop.(early|late) "
                + "transforms.o.route.topic.replacement=m4.shop.${routedByValue} "
                + "value.converter=io.debezium.converters.BinaryDataConverter",
            ""
        ),
        ("p1", Typed, "kinds.spot"),
        ("p2", Plain, "kinds.spot"),
    ];

    [PeerFact(Need.Debezium, Need.MariaDb, Need.PostgreSql, Need.LongRun)]
    public async Task Rows_keep_their_keys_partitions_and_types_also_in_tables_that_were_created_after_the_snapshot()
    {
        using var maria = new MySqlServer(MySqlFlavor.MariaDb);
        using var postgres = new PostgreSqlServer("wal_level=logical");
        using var folder = new TempFolder();
        await using var rig = await PipelineRig.StartAsync();
        maria.Query("CREATE DATABASE shop CHARACTER SET utf8mb4 COLLATE utf8mb4_bin");
        maria.Query(DebeziumScenarios.MariaDbTables, "shop");
        postgres.Query(DebeziumScenarios.PostgreSqlTables + "; CREATE SCHEMA shop; CREATE PUBLICATION debezium FOR ALL TABLES");
        var connectors = Array.ConvertAll(Variants, string[] (variant) =>
            [
                .. DebeziumComparisonTests.ToConnector(
                    rig.Settings with
                    {
                        Name = variant.Name,
                        DecimalHandling = DecimalHandling.Precise,
                        Source =
                            variant.Name[0] == 'm'
                                ? SourceUrl.Parse(maria.Url, null) with
                                {
                                    Password = MySqlServer.Password,
                                }
                                : SourceUrl.Parse($"postgresql://{PostgreSqlServer.User}@127.0.0.1:{postgres.Port}/postgres", null) with
                                {
                                    Password = PostgreSqlServer.Password,
                                },
                    }
                ),
                .. $"database.server.id=1{variant.Name[1]} include.schema.comments=true include.schema.changes=false {variant.Lines}".Split(
                    ' '
                ),
            ]
        );

        await CreateAsync("early");
        using (var worker = new DebeziumWorker(rig.Bootstrap, connectors))
        {
            await UntilPublishedAsync(rig, worker, "early");
            await CreateAsync("late");
            await UntilPublishedAsync(rig, worker, "late");
        }

        foreach (var (variant, connector) in Variants.Zip(connectors))
        {
            File.WriteAllLines(folder.At("connector"), connector);
            File.WriteAllText(folder.At("capture"), ConfigConverter.Convert(folder.At("connector")).Format());
            await TakeOverAsync(rig, folder.At("capture"), variant.Expected);
        }

        async Task CreateAsync(string table)
        {
            await Task.WhenAll(Variants.Select(variant => rig.CreateTopic($"{variant.Name}.shop.{table}", 5)));
            var rows = string.Join(',', Enumerable.Range(1, Rows).Select(id => $"({id}, true, 1.5, '{{}}', '{table}', 'k{id}', 'raw')"));
            var sql = $"""
                CREATE TABLE shop.{table} (id INTEGER UNSIGNED PRIMARY KEY COMMENT 'the ID', paid BOOLEAN NOT NULL DEFAULT true, ratio REAL,
                    doc JSON, aggregatetype varchar(9), aggregateid varchar(9) COMMENT 'the ID', payload blob);
                INSERT INTO shop.{table} VALUES {rows};
                """;
            maria.Query(sql);
            postgres.Query(
                Regex.Replace(sql, " UNSIGNED| COMMENT 'the ID'", "").Replace("blob", "bytea")
                    + $"COMMENT ON COLUMN shop.{table}.id IS 'the ID'"
            );
        }
    }

    private static async Task UntilPublishedAsync(PipelineRig rig, DebeziumWorker worker, string table)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        using var limit = new CancellationTokenSource(5 * Polling.Limit);
        while ((await RawRecord.ReadAsync(rig)).Count(record => record.Topic[2..] == $".shop.{table}") < Rows * Variants.Length)
        {
            Assert.False(worker.HasFailed || limit.IsCancellationRequested, worker.Log);
            await timer.WaitForNextTickAsync();
        }
    }

    private static async Task TakeOverAsync(PipelineRig rig, string file, string expected)
    {
        CaptureSettings Load() => SettingsFile.Load(file) with { Kafka = rig.Settings.Kafka };
        File.AppendAllLines(file, ["source.slot="]);
        var check = new CaptureCheck(Load());
        await check.RunAsync(readsKafka: true, default);
        var errors = string.Join('\n', check.Findings.Where(finding => finding.IsError));
        var named = Regex
            .Matches(errors, @"(?<=\.(\w+) would differ.*)[:;] (\w+) is ")
            .Select(match => $"{match.Groups[1]}.{match.Groups[2]}");
        Assert.True(expected == string.Join(' ', named.Distinct().Order()), $"{Load().Name}: {string.Join('\n', check.Findings)}");

        var remedies = Regex
            .Matches(errors, @"add (\S+) to (columns\.\w+)")
            .GroupBy(match => match.Groups[2].Value, match => match.Groups[1].Value);
        File.AppendAllLines(
            file,
            [.. remedies.Select(key => $"{key.Key}={string.Join(',', key)}"), $"accepted.risks=values-{Load().Name}.public.kinds"]
        );
        rig.Settings = Load();
        var instance = rig.Run(SourceFactory.Create(rig.Settings));
        await instance.UntilStreaming();
        foreach (var table in new[] { "early", "late" })
        {
            var records = await RawRecord.UntilAsync(rig, instance, $"{rig.Settings.Name}.shop.{table}", 2 * Rows);
            Assert.All(records.GroupBy(record => (record.KeyText, record.Partition)), row =>
            {
                Assert.Equal(2, row.Count());
                Assert.Equal(Describe(row.First().ValueText!), Describe(row.Last().ValueText!));
            });
        }

        await instance.StopAsync();
    }

    /// <summary>Removes the origin and the comments from a value.</summary>
    private static string Describe(string value)
    {
        if (!value.Contains("\"after\""))
        {
            return value;
        }

        var json = JsonNode.Parse(value.Replace("\"doc\":\"the ID\",", ""))!;
        var envelope = json["payload"] ?? json;
        return $"{envelope["after"]} {envelope["site"]} {json["schema"]}";
    }
}
