using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that a database which executes Canal's messages has the source's rows after an online schema change.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class CutOverTests
{
    private const string Tables = "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE a (id int PRIMARY KEY);";
    private const string Rows = "INSERT INTO t VALUES (1), (2), (3); INSERT INTO a VALUES (7);";
    private const string Copy = "CREATE TABLE _t_gho LIKE t; INSERT INTO _t_gho SELECT * FROM t;";

    private static readonly CanalRouting Ordered = new() { Topic = "rows" };
    private static readonly CanalRouting Hashed = new() { Topic = "rows", PartitionsNum = 6, PartitionHash = @".*\.t:$pk$" };

    [Theory]
    [InlineData(Engine.MySql, "hashed", @"@\..*")]
    [InlineData(Engine.MariaDb, "hashed", @"@\..*")]
    [InlineData(Engine.MariaDb, "topics", @"@\..*")]
    [InlineData(Engine.MariaDb, "ordered", @"@\..*")]
    [InlineData(Engine.MariaDb, "ordered", "@.t,@.marker")]
    [InlineData(Engine.MariaDb, "default", "@.t,@.marker")]
    public async Task Cut_over_in_two_statements_keeps_the_rows_across_a_restart(Engine engine, string routing, string tables)
    {
        await using var capture = await StartAsync(engine, routing switch
        {
            "hashed" => Hashed,
            "ordered" => Ordered,
            "topics" => Ordered with { DynamicTopic = @".*\..*" },
            _ => null,
        }, tables);
        await capture.SyncAsync(Copy + "ALTER TABLE t RENAME _t_del");
        await capture.StopAsync();
        capture.Query("RENAME TABLE _t_gho TO t; DROP TABLE _t_del; INSERT INTO t VALUES (4)");
        await capture.StartAsync();

        await AssertConvergesAsync(capture, "t");
    }

    [Theory]
    [InlineData(Engine.MySql, Copy + "RENAME TABLE t TO _t_del, a TO b, _t_gho TO t")]
    [InlineData(Engine.MariaDb, Copy + "RENAME TABLE a TO `x``y`, t TO spare, _t_gho TO t, spare TO _t_gho, `x``y` TO b")]
    [InlineData(Engine.MariaDb, "RENAME TABLE t TO _t_del, a TO b; RENAME TABLE _t_del TO t")]
    public async Task Omitted_swap_keeps_the_other_renames_of_its_statement(Engine engine, string sql)
    {
        await using var capture = await StartAsync(engine, Hashed);
        await capture.SyncAsync(sql);

        await AssertConvergesAsync(capture, "t", "b");
    }

    [Theory]
    [InlineData("RENAME TABLE t TO _t_old; CREATE TABLE t (id int PRIMARY KEY)")]
    [InlineData("RENAME TABLE t TO _t_old; RENAME TABLE a TO t")]
    [InlineData("RENAME TABLE t TO _t_old, a TO t")]
    [InlineData("RENAME TABLE t TO _t_old, a TO t, _t_old TO a")]
    public async Task Rename_to_a_working_name_is_published_if_an_ordinary_table_takes_the_name(string sql)
    {
        await using var capture = await StartAsync(Engine.MariaDb, Ordered, "@.t,@.a,@.marker");
        await capture.SyncAsync($"{sql}; INSERT INTO t VALUES (4)");

        await AssertConvergesAsync(capture, "t");
    }

    [Theory]
    [InlineData("DROP TABLE t; RENAME TABLE _t_gho TO t", "_t_gho")]
    [InlineData("RENAME TABLE t TO backup, _t_gho TO t", "backup")]
    public async Task Cut_over_to_a_table_that_consumers_lack_stops_the_capture(string sql, string excluded)
    {
        await using var capture = await StartAsync(Engine.MariaDb, Hashed);
        await capture.StopAsync();
        capture.Query(Copy + sql);
        Assert.Contains($"add {capture.Schema}.{excluded} to tables.exclude", await capture.FailAsync());

        capture.Select(excludedTables: $"@.{excluded}");
        await capture.StartAsync();
    }

    [Theory]
    [InlineData("", "RENAME TABLE t TO _t_del, _t_gho TO t")]
    [InlineData("RENAME TABLE t TO _t_del", "RENAME TABLE _t_gho TO t")]
    public async Task Refill_reports_a_new_key_and_does_not_truncate(string first, string second)
    {
        await using var capture = await StartAsync(Engine.MariaDb, Ordered);
        await capture.SyncAsync(Copy + "ALTER TABLE _t_gho ADD v int DEFAULT 0, DROP PRIMARY KEY, ADD PRIMARY KEY (v, id);" + first);
        await capture.StopAsync();
        await capture.StartAsync();
        await capture.SyncAsync(second);

        Assert.Contains($"The topic of {capture.Schema}.t has rows with the previous key", capture.Warnings);
        Assert.DoesNotContain(await capture.ReadAsync(), message => $"{message.Value!["type"]}" == "TRUNCATE");
        await AssertConvergesAsync(capture, "t");
    }

    [Fact]
    public void Refill_does_not_resume_after_a_value_of_the_previous_key()
    {
        var stored = new StoredTable("shop", "t", TableStage.Pending) { KeyDefinition = "previous", AfterKey = "5", Rows = 5 };
        var ledger = new SnapshotLedger([stored], SnapshotMode.Never);

        Assert.True(ledger.ObserveRow(new Table(stored.Name, [new Column("id", default)], [0])));
        Assert.Null(ledger[stored.Name].AfterKey);
    }

    private static async Task<LiveCapture> StartAsync(Engine engine, CanalRouting? routing, string tables = @"@\..*")
    {
        var capture = await LiveCapture.CreateAsync(engine, Tables);
        capture.Settings = capture.Settings with { Format = CaptureFormat.Canal, Canal = routing, Snapshot = SnapshotMode.Never };
        capture.Select(tables);
        await capture.StartAsync();
        await capture.SyncAsync(Rows);
        return capture;
    }

    /// <summary>Executes the messages in a second database, with the topics of working tables and the partition of DDL last.</summary>
    private static async Task AssertConvergesAsync(LiveCapture capture, params string[] tables)
    {
        var replica = $"replica_{capture.Schema}";
        var statements = (await capture.ReadAsync())
            .OrderBy(message => message.Topic.Contains("__t_")).ThenByDescending(message => message.Partition)
            .Select(message => message.Value!).Where(value => $"{value["table"]}" != "marker")
            .Select(value => $"{value["type"]}" == "INSERT"
                ? $"REPLACE INTO {value["table"]} (id) VALUES ({value["data"]![0]!["id"]})"
                : $"{value["sql"]}".Replace(capture.Schema, replica));
        capture.Query($"CREATE DATABASE {replica}; USE {replica}; {Tables} {string.Join(';', statements)}");
        Assert.All(tables, table => Assert.Equal(
            capture.Query($"SELECT id FROM {capture.Schema}.{table} ORDER BY id"),
            capture.Query($"SELECT id FROM {replica}.{table} ORDER BY id")));
    }
}
