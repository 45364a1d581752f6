using System.Text.Json.Nodes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql;
using Barnabas.Connect.Tests.Pipeline;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Routing;

/// <summary>Checks the order that each layout guarantees, from a real database to a consumer.</summary>
[Trait("Category", "Slow")]
public sealed class OrderTests
{
    // The scope is the set of changes that a consumer of one partition must see completely and in commit order.
    [PeerTheory(Need.MariaDb)]
    [InlineData("canal", false, null, "all", 1, 1)]
    [InlineData("canal", true, null, "table", 2, 2)]
    [InlineData("canal", false, ".*", "table", 1, 2)]
    [InlineData("canal", false, ".*:$pk$", "key", 1, 4)]
    [InlineData("canal", true, ".*:$pk$", "key", 2, 8)]
    [InlineData("debezium", true, ".*:$pk$", "key", 2, 8)]
    public async Task Layout_keeps_its_order_through_key_changes(
        string format,
        bool hasTopicPerTable,
        string? hash,
        string scope,
        int topics,
        int partitions
    )
    {
        var server = MySqlServer.GetShared(MySqlFlavor.MariaDb);
        var database = server.CreateDatabase();
        server.Query("CREATE TABLE a (id INT PRIMARY KEY, step INT); CREATE TABLE b LIKE a", database);
        await using var rig = await PipelineRig.StartAsync();
        var instance = await StartAsync(
            rig,
            server,
            database,
            Enum.Parse<CaptureFormat>(format, ignoreCase: true),
            new CanalRouting
            {
                Topic = "rows",
                DynamicTopic = hasTopicPerTable ? @".*\..*" : null,
                PartitionsNum = hash is null ? 1 : 4,
                PartitionHash = hash,
            }
        );

        var (statements, expected) = CreateHistory();
        server.Query(string.Join(";\n", statements), database);
        await instance.Until(status => status.Totals.Changes >= statements.Count);

        var records = (await rig.ReadAsync(record => (record.Topic, record.Partition, record.Value))).FindAll(record =>
            record.Value is not null
        );
        var seen = records.SelectMany(record => Parse(record.Value!).Select(effect => (record.Partition, Effect: effect))).ToList();
        Assert.Equal(expected.Count, seen.Count);
        Assert.Equal(
            (topics, partitions),
            (records.DistinctBy(record => record.Topic).Count(), records.DistinctBy(record => record.Partition).Count())
        );
        foreach (var history in expected.GroupBy(GetScope))
        {
            var actual = seen.FindAll(entry => GetScope(entry.Effect) == history.Key);
            Assert.Single(actual.DistinctBy(entry => entry.Partition));
            Assert.Equal(history, actual.Select(entry => entry.Effect));
        }

        string GetScope(Effect effect) =>
            scope == "all" ? ""
            : scope == "table" ? effect.Table
            : $"{effect.Table} {effect.Id}";
    }

    [PeerFact(Need.MariaDb)]
    public async Task Canal_consumer_receives_each_statement_once_among_the_rows()
    {
        var server = MySqlServer.GetShared(MySqlFlavor.MariaDb);
        var database = server.CreateDatabase();
        await using var rig = await PipelineRig.StartAsync();
        var instance = await StartAsync(rig, server, database, CaptureFormat.Canal, new CanalRouting { Topic = "rows" });
        server.Query(
            "CREATE TABLE a (id INT); INSERT INTO a VALUES (1); ALTER TABLE a ADD b INT; CREATE INDEX i ON a (b); DROP INDEX i ON a; "
                + "TRUNCATE a; RENAME TABLE a TO b; DROP TABLE b",
            database
        );
        await instance.Until(status => status.Totals.Changes >= 8);

        Assert.Equal(
            ["CREATE", "INSERT", "ALTER", "CINDEX", "DINDEX", "TRUNCATE", "RENAME", "ERASE"],
            await rig.ReadAsync(record => $"{JsonNode.Parse(record.Value!)!["type"]}")
        );
    }

    private static async Task<Instance> StartAsync(
        PipelineRig rig,
        MySqlServer server,
        string database,
        CaptureFormat format,
        CanalRouting routing
    )
    {
        rig.Settings = rig.Settings with
        {
            Format = format,
            Canal = routing,
            Tables = new TableFilter($@"{database}\..*"),
            Snapshot = SnapshotMode.Never,
            Source = SourceUrl.Parse(server.Url, null) with { Password = MySqlServer.Password, ServerId = (uint)Ports.Take() },
        };
        var instance = rig.Run(new MySqlSource(rig.Settings));
        await instance.UntilStreaming();
        return instance;
    }

    private static (List<string> Statements, List<Effect> Effects) CreateHistory()
    {
        var random = new Random(32);
        HashSet<(string, int)> rows = [];
        List<string> statements = [];
        List<Effect> effects = [];
        for (var step = 0; step < 200; step++)
        {
            var (table, id, other) = (random.Next(2) == 0 ? "a" : "b", random.Next(10), random.Next(10));
            if (rows.Add((table, id)))
            {
                statements.Add($"INSERT INTO {table} VALUES ({id}, {step})");
                effects.Add(new(table, id, step));
            }
            else if (rows.Add((table, other)))
            {
                rows.Remove((table, id));
                statements.Add($"UPDATE {table} SET id = {other}, step = {step} WHERE id = {id}");
                effects.AddRange(new Effect(table, id, null), new Effect(table, other, step));
            }
            else if (step % 2 == 0)
            {
                statements.Add($"UPDATE {table} SET step = {step} WHERE id = {id}");
                effects.Add(new(table, id, step));
            }
            else
            {
                rows.Remove((table, id));
                statements.Add($"DELETE FROM {table} WHERE id = {id}");
                effects.Add(new(table, id, null));
            }
        }

        return (statements, effects);
    }

    private static IEnumerable<Effect> Parse(string json)
    {
        var message = JsonNode.Parse(json)!;
        var table = (string)(message["source"] ?? message)["table"]!;
        var row = message["data"]?[0] ?? message["after"] ?? message["before"]!;
        if (message["old"]?[0]?["id"] is { } oldId)
        {
            yield return new Effect(table, ToInt(oldId), null);
        }

        yield return new Effect(
            table,
            ToInt(row["id"]),
            $"{message["type"] ?? message["op"]}" is "DELETE" or "d" ? null : ToInt(row["step"])
        );

        static int ToInt(JsonNode? value) => (int)JsonNode.Parse($"{value}")!;
    }

    /// <summary>A key receives the value of a step, or is removed.</summary>
    private sealed record Effect(string Table, int Id, int? Step);
}
