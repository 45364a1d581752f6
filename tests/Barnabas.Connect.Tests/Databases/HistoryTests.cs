using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that the position, the database and the topics describe one history.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class HistoryTests
{
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY, v varchar(9)); INSERT INTO t VALUES (1, 'old'), (2, 'old');";
    private const string Reset = "reset FILE --to snapshot";

    [Fact]
    public async Task Snapshot_waits_for_a_published_transaction_that_other_sessions_do_not_see_yet()
    {
        using var server = new MySqlServer(MySqlFlavor.MariaDb, "--rpl-semi-sync-master-wait-point=AFTER_SYNC");
        await using var capture = await LiveCapture.CreateAsync(server, Table);
        await capture.StartAsync();
        server.Query("SET GLOBAL rpl_semi_sync_master_timeout=100000000, rpl_semi_sync_master_enabled=ON");
        var waiting = Task.Run(() =>
            capture.Query("BEGIN; UPDATE t SET v='new' WHERE id=1; DELETE FROM t WHERE id=2; INSERT INTO t VALUES (3, 'new'); COMMIT")
        );
        await capture.UntilAsync(messages => messages.Exists(message => message.Key == """{"id":3}"""));

        await capture.RequestSnapshotAsync("t");
        await capture.UntilAsync(messages => capture.Warnings.Contains("waits for") || messages.Exists(IsTruncation));
        server.Query("SET GLOBAL rpl_semi_sync_master_enabled=OFF");
        await waiting;

        await capture.SyncAsync();
        Assert.Equal("r r u d c t r r", await capture.ReadOperationsAsync("t"));
        await capture.AssertReplayAsync("t", "id", "v");
    }

    [Fact]
    public async Task Resumed_capture_does_not_start_if_the_binlog_omits_a_selected_database()
    {
        using var server = new MySqlServer(MySqlFlavor.MariaDb, "--binlog-ignore-db=ignored");
        server.Query("CREATE DATABASE ignored; USE ignored; CREATE TABLE t (id int PRIMARY KEY)");
        await using var capture = await LiveCapture.CreateAsync(server, Table);
        await capture.StartAsync();
        await capture.StopAsync();

        capture.Select(@"@\..*,ignored\..*");
        Assert.Contains("binlog_ignore_db", await capture.FailAsync());
    }

    [Theory]
    [InlineData(MySqlFlavor.MariaDb)]
    [InlineData(MySqlFlavor.MySql)]
    public async Task Restored_server_that_uses_its_GTIDs_again_stops_the_capture(MySqlFlavor flavor)
    {
        using var server = new MySqlServer(flavor);
        await using var streamed = await LiveCapture.CreateAsync(server, Table);
        await using var idle = await LiveCapture.CreateAsync(server, Table);
        server.Backup();
        await streamed.StartAsync();
        await streamed.SyncAsync("INSERT INTO t VALUES (3, 'undone')");
        await streamed.StopAsync();

        // This capture has only taken its snapshot, and has never received a transaction.
        await idle.Launch().UntilStreaming();
        await idle.StopAsync();
        server.Restore();
        Assert.Contains("lacks transactions", await streamed.FailAsync());

        await AssertRejectedUntilResetAsync(streamed, "has another transaction with GTID");
        Assert.Contains("has another transaction with GTID", await idle.FailAsync());
    }

    [Fact]
    public async Task Restored_server_that_uses_its_LSNs_again_stops_the_capture()
    {
        using var server = new PostgreSqlServer("wal_level=logical");
        await using var capture = await LiveCapture.CreateAsync(server, Table);
        await capture.StartAsync();
        await capture.StopAsync();
        server.Backup();
        await capture.StartAsync();
        await capture.SyncAsync("INSERT INTO t VALUES (3, 'undone')");
        await capture.StopAsync();

        // A crash only moves the slot back.
        server.Restart();
        await capture.StartAsync();
        await capture.StopAsync();
        server.Restore();
        capture.Query("INSERT INTO t VALUES (4, 'new'); SELECT pg_switch_wal()");
        await AssertRejectedUntilResetAsync(capture, "has other transactions before position");
    }

    [Fact]
    public async Task Replica_that_logged_a_transaction_without_a_GTID_after_the_position_is_rejected()
    {
        using var replica = new MySqlServer(MySqlFlavor.MySql);
        var database = new MySql.Source.TestDatabase(replica, Table);
        var start = await database.Source.InitializeAsync(default);

        // The stored file is that of the former primary.
        var file = System.Text.Encoding.UTF8.GetBytes($"{Guid.Empty} other.000007");
        var checkpoint = start with { State = new Dictionary<string, byte[]>(start.State) { ["binlog"] = file } };
        void RunWithoutGtids(string sql) =>
            database.Run(
                $"SET GLOBAL gtid_mode=ON_PERMISSIVE; SET GLOBAL gtid_mode=OFF_PERMISSIVE; {sql}; "
                    + "SET GLOBAL gtid_mode=ON_PERMISSIVE; SET GLOBAL gtid_mode=ON"
            );
        RunWithoutGtids("SELECT 1");
        await (await database.Source.ConnectAsync(checkpoint, default)).DisposeAsync();

        RunWithoutGtids("INSERT INTO t VALUES (3, 'unseen')");
        database.Run("INSERT INTO t VALUES (4, 'new')");
        var failure = await Assert.ThrowsAsync<ConnectException>(() => database.Source.ConnectAsync(checkpoint, default));
        Assert.Matches($"without GTIDs in binlog.*{Reset}", failure.Message);
    }

    [Theory]
    [InlineData(Engine.MariaDb, false)]
    [InlineData(Engine.MySql, true)]
    [InlineData(Engine.PostgreSql, false)]
    [InlineData(Engine.PostgreSql, true)]
    public async Task Topic_whose_last_record_is_missing_or_aborted_gets_a_snapshot(Engine engine, bool isAborted)
    {
        await using var capture = await LiveCapture.CreateAsync(engine, Table);
        await capture.StartAsync();
        await capture.StopAsync();
        await ReplaceTopicAsync(capture, isAborted);
        Assert.Contains(await capture.CheckAsync(), finding => !finding.IsError && finding.Problem.Contains("lacks the record"));

        await capture.StartAsync();
        Assert.Contains($"The capture takes a new snapshot of {capture.Schema}.t.", capture.Warnings);
        await capture.StopAsync();
        await capture.StartAsync();
        Assert.Equal("t r r", await capture.ReadOperationsAsync("t"));
    }

    [Fact]
    public async Task Missing_records_stop_a_capture_without_snapshots_but_expired_records_do_not()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.MariaDb, Table);
        capture.Settings = capture.Settings with { Snapshot = SnapshotMode.Once };
        await capture.StartAsync();
        await capture.StopAsync();
        string[] topics = [capture.GetTopic("t"), capture.GetTopic("marker")];
        await capture.Rig.Admin.Topics.DeleteRecordsAsync(topics.ToDictionary(topic => new TopicPartition(topic, 0), _ => -1L));
        await capture.StartAsync();
        await capture.StopAsync();

        await capture.Rig.Admin.Topics.DeleteAsync(topics);
        Assert.Contains(await capture.CheckAsync(), finding => finding.IsError && finding.Problem.Contains("lacks the record"));
        var failure = await capture.FailAsync();
        Assert.Contains(Reset, failure);
        await capture.ResetAsync(failure.Split('\'')[^2]);
        await capture.StartAsync();
        await capture.SyncAsync("INSERT INTO t VALUES (3, 'new')");
        Assert.Equal("c", await capture.ReadOperationsAsync("t"));
    }

    [Fact]
    public async Task Check_reports_a_record_without_its_commit_marker_only_if_the_capture_is_stopped()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.MariaDb, Table + "DELETE FROM t WHERE id > 1");
        await capture.StartAsync();
        var topic = capture.GetTopic("t");
        await capture.Rig.Admin.Topics.DeleteAsync(topic);
        await capture.Rig.CreateTopic(topic, 1, "cleanup.policy", "compact");
        Assert.Contains(await capture.CheckAsync(), finding => finding.Problem.Contains("lacks the record"));

        // A partition looks like this while the state topic has received its marker first.
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = capture.Rig.Bootstrap, TransactionalId = "open" }
        );
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "{}", "{}");
        Assert.DoesNotContain(await capture.CheckAsync(), finding => finding.Problem.Contains("lacks the record"));

        await capture.StopAsync();
        Assert.Contains(await capture.CheckAsync(), finding => finding.Problem.Contains("lacks the record"));
    }

    [Fact]
    public async Task First_start_continues_from_an_existing_slot_and_nothing_drops_it()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Table + "CREATE PUBLICATION theirs FOR ALL TABLES");
        var slot = $"theirs_{capture.Settings.Name}";
        capture.Query($"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')");
        capture.Query("INSERT INTO t VALUES (3, 'pending'), (4, 'pending'), (5, 'pending')");
        capture.Settings = capture.Settings with { Snapshot = SnapshotMode.Never, Source = capture.Settings.Source with { Slot = slot } };
        Assert.Contains(await capture.CheckAsync(), finding => finding.IsError && finding.Problem.Contains("set source.publication"));
        Assert.Contains("set source.publication", await capture.FailAsync());

        capture.Settings = capture.Settings with { Source = capture.Settings.Source with { Publication = "theirs" } };
        await capture.StartAsync();
        await capture.StopAsync();
        capture.Query("INSERT INTO t VALUES (6, 'skipped')");
        await capture.ResetAsync("now");
        await capture.StartAsync();
        await capture.StopAsync();
        Assert.Equal("c c c", await capture.ReadOperationsAsync("t"));

        await capture.ControlAsync(control => control.DeleteAsync(capture.Source, execute: true, default));
        Assert.Single(capture.Query($"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{slot}'"));
    }

    [Fact]
    public async Task State_of_the_first_release_does_not_claim_the_only_slot_of_the_database()
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Table);
        await capture.StartAsync();
        await capture.StopAsync();
        await capture.DowngradeStateAsync();
        var slot = $"theirs_{capture.Settings.Name}";
        const string Slots = "FROM pg_replication_slots WHERE database = current_database()";
        await Polling.Until(() => capture.Query($"SELECT 1 {Slots} AND active").Length == 0, () => Task.Delay(10));
        capture.Query($"SELECT pg_drop_replication_slot(slot_name) {Slots}");
        capture.Query($"SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')");
        capture.Settings = capture.Settings with { Source = capture.Settings.Source with { Slot = slot } };

        await capture.ControlAsync(control => control.DeleteAsync(capture.Source, execute: true, default));

        Assert.Equal([slot], capture.Query($"SELECT slot_name {Slots}"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Delete_drops_a_named_slot_that_the_capture_created(bool isFromFirstRelease)
    {
        await using var capture = await LiveCapture.CreateAsync(Engine.PostgreSql, Table);
        var slot = $"{(isFromFirstRelease ? "barnabas" : "mine")}_{capture.Settings.Name}";
        capture.Settings = capture.Settings with { Source = capture.Settings.Source with { Slot = slot } };
        await capture.StartAsync();
        await capture.StopAsync();
        await (isFromFirstRelease ? capture.DowngradeStateAsync() : Task.CompletedTask);

        await capture.ControlAsync(control => control.DeleteAsync(capture.Source, execute: true, default));

        Assert.Empty(capture.Query($"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{slot}'"));
    }

    private static bool IsTruncation(Message message) => (string?)message.Value?["op"] == "t";

    private static async Task AssertRejectedUntilResetAsync(LiveCapture capture, string problem)
    {
        capture.Query(string.Concat(Enumerable.Range(10, 30).Select(id => $"INSERT INTO t VALUES ({id}, 'new');")));
        Assert.Contains(await capture.CheckAsync(), finding => finding.IsError && finding.Problem.Contains(problem));
        Assert.Matches($"{problem}.*{Reset}", await capture.FailAsync());
        await capture.ResetAsync("snapshot");
        await capture.StartAsync();
        await capture.AssertReplayAsync("t", "id", "v");
    }

    /// <summary>Leaves what a forced promotion leaves of a lagging topic: no records, or records whose transaction is aborted.</summary>
    private static async Task ReplaceTopicAsync(LiveCapture capture, bool isAborted)
    {
        var topic = capture.GetTopic("t");
        var records = await capture.Rig.ReadAsync(record => (record.Topic, Headers: record.Headers.ToArray()));
        await capture.Rig.Admin.Topics.DeleteAsync(topic);
        await capture.Rig.CreateTopic(topic, 1, "cleanup.policy", "compact");
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = capture.Rig.Bootstrap, TransactionalId = "mirror" }
        );
        await using var transaction = await producer.BeginTransactionAsync();
        foreach (var record in records.Where(record => isAborted && record.Topic == topic))
        {
            await producer.SendAsync(new ProduceRecord<string, string>(topic, "{}", "{}") { Headers = record.Headers });
        }
    }
}
