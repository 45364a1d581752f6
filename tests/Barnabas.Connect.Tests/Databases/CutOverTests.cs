using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Runtime;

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
    private static readonly CanalRouting Hashed = new()
    {
        Topic = "rows",
        PartitionsNum = 6,
        PartitionHash = @".*\.t:$pk$",
    };

    [Theory]
    [InlineData(Engine.MySql, "hashed", @"@\..*")]
    [InlineData(Engine.MariaDb, "hashed", @"@\..*")]
    [InlineData(Engine.MariaDb, "topics", @"@\..*")]
    [InlineData(Engine.MariaDb, "ordered", @"@\..*")]
    [InlineData(Engine.MariaDb, "ordered", "@.t,@.marker")]
    [InlineData(Engine.MariaDb, "default", "@.t,@.marker")]
    public async Task Cut_over_in_two_statements_keeps_the_rows_across_a_restart(Engine engine, string routing, string tables)
    {
        await using var capture = await StartAsync(
            engine,
            routing switch
            {
                "hashed" => Hashed,
                "ordered" => Ordered,
                "topics" => Ordered with { DynamicTopic = @".*\..*" },
                _ => null,
            },
            tables
        );
        await capture.SyncAsync(Copy + "ALTER TABLE t RENAME _t_del");
        await capture.StopAsync();
        capture.Query("RENAME TABLE _t_gho TO t; DROP TABLE _t_del; INSERT INTO t VALUES (4)");
        await capture.StartAsync();

        await AssertConvergesAsync(capture, "t");
        Assert.DoesNotContain("create or drop", capture.Warnings);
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
    [InlineData("RENAME TABLE a TO _a_old; RENAME TABLE t TO a; RENAME TABLE _a_old TO t")]
    [InlineData("RENAME TABLE t TO _t_old, a TO t, _t_old TO a")]
    public async Task Rename_to_a_working_name_is_published_if_an_ordinary_table_takes_the_name(string sql)
    {
        await using var capture = await StartAsync(Engine.MariaDb, Ordered, "@.t,@.a,@.marker");
        await capture.SyncAsync($"{sql}; INSERT INTO t VALUES (4)");

        await AssertConvergesAsync(capture, "t");
    }

    [Theory]
    [InlineData(Engine.MySql, "DROP TABLE t; RENAME TABLE _t_gho TO t", "t", "_t_gho")]
    [InlineData(Engine.MariaDb, "RENAME TABLE t TO spare; RENAME TABLE _t_gho TO t", "t", "_t_gho")]
    [InlineData(Engine.MariaDb, "RENAME TABLE t TO backup, _t_gho TO t", "backup", "backup")]
    public async Task Cut_over_with_a_table_that_consumers_lack_warns_and_continues(Engine engine, string sql, string table, string missing)
    {
        await using var capture = await StartAsync(engine, null, @"@\.(t|backup|marker)", SnapshotMode.Initial);
        await capture.SyncAsync(Copy + sql);

        Assert.Contains($"create {capture.Schema}.{missing} there", capture.Warnings);
        Assert.Equal(["1", "2", "3"], await ReadAfterLastAsync(capture, "TRUNCATE", table));
    }

    [Theory]
    [InlineData(Engine.MySql, "DROP TABLE _t_old")]
    [InlineData(Engine.MariaDb, "RENAME TABLE _t_old TO spare")]
    public async Task Table_that_is_removed_through_a_working_name_is_truncated(Engine engine, string sql)
    {
        await using var capture = await StartAsync(engine, null, "@.t,@.marker");
        await capture.SyncAsync($"RENAME TABLE t TO _t_old; {sql}");

        Assert.Empty(await ReadAfterLastAsync(capture, "TRUNCATE"));
    }

    [Fact]
    public async Task Withheld_rename_does_not_remove_a_partition_that_has_taken_the_name()
    {
        await using var capture = await StartAsync(Engine.MariaDb, null, "@.t,@.marker", SnapshotMode.Initial);
        await capture.SyncAsync(
            """
            ALTER TABLE a PARTITION BY LIST (id) (PARTITION p VALUES IN (7), PARTITION q VALUES IN (8));
            RENAME TABLE t TO _t_old; ALTER TABLE a CONVERT PARTITION p TO TABLE t
            """
        );
        await capture.SyncAsync("DROP TABLE _t_old");

        Assert.Equal(["7"], await ReadAfterLastAsync(capture, "TRUNCATE"));
    }

    [Theory]
    [MemberData(nameof(LiveCapture.BinlogEngines), MemberType = typeof(LiveCapture))]
    public async Task Withheld_rename_precedes_a_statement_that_copies_its_table(Engine engine)
    {
        await using var capture = await StartAsync(engine, Ordered, @"@\.(t|b|marker)");
        await capture.SyncAsync("RENAME TABLE t TO _t_old; CREATE TABLE b LIKE _t_old; INSERT INTO b VALUES (4)");

        await AssertConvergesAsync(capture, "b");
    }

    [Theory]
    [InlineData(Engine.MySql, "RENAME TABLE t TO _t_old; CREATE TABLE t LIKE a; DROP TABLE _t_old")]
    [InlineData(Engine.MariaDb, "CREATE TABLE b LIKE t; RENAME TABLE t TO _t_old, b TO t; DROP TABLE _t_old")]
    [InlineData(Engine.MariaDb, Copy + "RENAME TABLE t TO _t_old, _t_gho TO t; CREATE TABLE b LIKE t; DROP TABLE b, _t_old")]
    public async Task Published_statement_warns_of_a_table_whose_DDL_is_omitted(Engine engine, string sql)
    {
        await using var capture = await StartAsync(engine, Hashed);
        await capture.SyncAsync(sql);

        Assert.Contains($"create or drop {capture.Schema}._t_old there", capture.Warnings);
    }

    [Fact]
    public async Task Withheld_rename_is_discarded_after_a_rollback_to_the_first_release()
    {
        await using var capture = await StartAsync(Engine.MySql, Ordered, "@.t,@.marker");
        await capture.SyncAsync(Copy + "RENAME TABLE t TO _t_del");
        await capture.StopAsync();

        // The first release consumes the second half, and leaves the entry of the first half.
        capture.Query("SET sql_log_bin = 0; RENAME TABLE _t_gho TO t; SET sql_log_bin = 1");
        await capture.DowngradeStateAsync();
        await capture.StartAsync();
        var warnings = capture.Warnings;
        await capture.StopAsync();
        await capture.StartAsync();
        await capture.SyncAsync("CREATE TABLE IF NOT EXISTS t (id int PRIMARY KEY); DROP TABLE _t_del");

        await AssertConvergesAsync(capture, "t");
        Assert.Contains($"discards the withheld rename of {capture.Schema}.t", warnings);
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

    [Theory]
    [InlineData("")]
    [InlineData("INSERT INTO t (id) VALUES (4)")]
    public async Task Refill_starts_again_without_a_truncation_if_the_key_changes_midway(string change)
    {
        await using var capture = await StartAsync(Engine.MariaDb, Ordered);
        await capture.StopAsync();
        var table = new StoredTable(capture.Schema, "t", TableStage.Pending)
        {
            KeyDefinition = "previous",
            AfterKey = "0:32",
            Rows = 2,
        };
        var options = new Client.ProducerOptions { BootstrapServers = capture.Rig.Bootstrap };
        await using (var producer = new Client.Producer<string, byte[]>(options))
        {
            var clients = new KafkaClients(ConnectorKind.Capture, capture.Settings.Name, capture.Settings.Kafka);
            await producer.SendAsync(clients.StateTopic, StateRecords.GetKey(table.Name), StateRecords.Write(table));
        }

        capture.Query("ALTER TABLE t MODIFY id varchar(9);" + change);
        await capture.StartAsync();

        Assert.Equal(capture.Query("SELECT id FROM t ORDER BY id"), (await ReadAfterLastAsync(capture, "ALTER")).Distinct());
        Assert.DoesNotContain(await capture.ReadAsync(), message => $"{message.Value!["type"]}" == "TRUNCATE");
        Assert.Contains("has rows with the previous key", capture.Warnings);
    }

    [Fact]
    public async Task Refill_of_a_changed_table_without_a_key_has_each_row_once_after_a_truncation()
    {
        await using var capture = await StartAsync(Engine.MariaDb, Ordered);
        await capture.StopAsync();
        capture.Query(Copy + "ALTER TABLE _t_gho DROP PRIMARY KEY; RENAME TABLE t TO _t_del, _t_gho TO t; INSERT INTO t VALUES (3)");
        await capture.StartAsync();

        Assert.Equal(["1", "2", "3", "3"], await ReadAfterLastAsync(capture, "TRUNCATE"));
    }

    /// <summary>Returns the sorted IDs that are inserted into a table after its last message of a type.</summary>
    private static async Task<List<string>> ReadAfterLastAsync(LiveCapture capture, string type, string table = "t") =>
        [
            .. (await capture.ReadAsync())
                .Select(message => message.Value!)
                .Where(value => $"{value["table"]}" == table)
                .Reverse()
                .TakeWhile(value => $"{value["type"]}" != type)
                .Where(value => $"{value["type"]}" == "INSERT")
                .Select(value => $"{value["data"]![0]!["id"]}")
                .Order(),
        ];

    private static async Task<LiveCapture> StartAsync(
        Engine engine,
        CanalRouting? routing,
        string tables = @"@\..*",
        SnapshotMode snapshot = SnapshotMode.Never
    )
    {
        var capture = await LiveCapture.CreateAsync(engine, Tables);
        capture.Settings = capture.Settings with { Format = CaptureFormat.Canal, Canal = routing, Snapshot = snapshot };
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
            .OrderBy(message => message.Topic.Contains("__t_"))
            .ThenByDescending(message => message.Partition)
            .Select(message => message.Value!)
            .Where(value => $"{value["table"]}" != "marker")
            .Select(value =>
                $"{value["type"]}" == "INSERT"
                    ? $"REPLACE INTO {value["table"]} (id) VALUES ({value["data"]![0]!["id"]})"
                    : $"{value["sql"]}".Replace(capture.Schema, replica)
            );
        capture.Query($"CREATE DATABASE {replica}; USE {replica}; {Tables} {string.Join(';', statements)}");
        Assert.All(tables, table =>
            Assert.Equal(
                capture.Query($"SELECT id FROM {capture.Schema}.{table} ORDER BY id"),
                capture.Query($"SELECT id FROM {replica}.{table} ORDER BY id")
            )
        );
    }
}
