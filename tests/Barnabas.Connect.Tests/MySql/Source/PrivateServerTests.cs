using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql;
using Barnabas.Connect.Capture.MySql.Snapshots;
using Barnabas.Connect.Capture.MySql.Streaming;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Connect.Tests.Output;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Source;

/// <summary>
/// Servers for tests that affect every capture of a server. Their defaults are unusual on purpose. Owned by one collection.
/// </summary>
public sealed class PrivateServers : IDisposable
{
    private readonly Dictionary<MySqlFlavor, MySqlServer> _servers = [];

    internal MySqlServer this[MySqlFlavor flavor] =>
        _servers.TryGetValue(flavor, out var server)
            ? server
            : _servers[flavor] = new(
                flavor,
                "--default-time-zone=-03:30",
                "--transaction-isolation=READ-COMMITTED",
                "--sql-mode=PAD_CHAR_TO_FULL_LENGTH,ANSI_QUOTES",
                $"--lower-case-table-names={(flavor == MySqlFlavor.MariaDb ? 1 : 0)}",
                "--loose-mysql56-temporal-format=OFF"
            );

    public void Dispose() => _servers.Values.ToList().ForEach(server => server.Dispose());
}

[CollectionDefinition(nameof(PrivateServers))]
public sealed class PrivateServersDefinition : ICollectionFixture<PrivateServers>;

[Collection(nameof(PrivateServers))]
[Trait("Category", "Slow")]
public sealed class PrivateServerTests(PrivateServers servers)
{
    private const string Table = "CREATE TABLE t (id INT PRIMARY KEY, secret LONGTEXT); CREATE TABLE other (id INT);";
    private const string Reset = "reset FILE --to snapshot";

    public static TheoryData<MySqlFlavor> Flavors => [MySqlFlavor.MariaDb, MySqlFlavor.MySql];

    [Theory]
    [MemberData(nameof(Flavors))]
    public Task Server_time_zone_and_sql_mode_do_not_change_a_value(MySqlFlavor flavor) =>
        SnapshotTests.CompareEveryTypeAsync(servers[flavor]);

    // The state also follows the renames of other databases, so no other test may write to the server.
    [Fact]
    public async Task Uuid_column_keeps_its_type_after_the_table_is_dropped()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb]);
        const string Insert = "INSERT INTO t VALUES ('123e4567-e89b-12d3-a456-426655440000', '::1', '[1]');";
        const string Line = "Insert t 123e4567-e89b-12d3-a456-426655440000,::1,[1]";
        SourceCheckpoint checkpoint;
        await using (var stream = await database.StreamAsync())
        {
            Assert.Equal(["CreateTable t", Line], stream.Run("CREATE TABLE t (u UUID, i INET6, j JSON);" + Insert));
            checkpoint = stream.Checkpoint;
        }

        database.Run(Insert + "DROP TABLE t");
        await using var resumed = await database.StreamAsync(checkpoint);
        Assert.Equal([Line, "Truncate t", "DropTable t"], resumed.CatchUp());
        Assert.Equal(ColumnType.Json, resumed.Changes[0].Table.Columns[2].Type);
        Assert.DoesNotContain(resumed.Checkpoint.State.Keys, key => key != BinlogFiles.StateKey);
    }

    // https://github.com/zendesk/maxwell/pull/1358
    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Xa_rows_are_delivered_at_the_commit_also_after_a_restart(MySqlFlavor flavor)
    {
        var database = new TestDatabase(servers[flavor], Table);
        SourceCheckpoint checkpoint;
        await using (var stream = await database.StreamAsync())
        {
            Prepare(database, "'z','é',3", "INSERT INTO t VALUES (1, REPEAT('x', 1500000)), (2, '')");
            Prepare(database, "'undone'", "INSERT INTO t VALUES (3, '')");
            Prepare(database, "'empty'", "INSERT INTO other VALUES (1)");
            Assert.Equal(
                ["Insert t 4,excluded"],
                stream.Run("XA START 'one'; INSERT INTO t VALUES (4, ''); XA END 'one'; XA COMMIT 'one' ONE PHASE")
            );
            checkpoint = stream.Checkpoint;
        }

        await using var resumed = await database.StreamAsync(checkpoint);
        Assert.Equal(
            ["Insert t 5,excluded", "Insert t 1,excluded", "Insert t 2,excluded"],
            resumed.Run("XA ROLLBACK 'undone'; INSERT INTO t VALUES (5, ''); XA COMMIT 'z','é',3; XA COMMIT 'empty'")
        );
        Assert.DoesNotContain(resumed.Checkpoint.State.Keys, key => key.StartsWith("xa:"));
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Xa_rows_that_precede_the_start_are_read_from_the_earlier_binlog(MySqlFlavor flavor)
    {
        var database = new TestDatabase(servers[flavor], Table);
        Prepare(database, "'far'", "INSERT INTO t VALUES (1, '')");
        database.Run("XA COMMIT 'far'");
        Prepare(database, "'far'", "INSERT INTO t VALUES (2, ''); INSERT INTO other VALUES (1)");
        database.Run("INSERT INTO t VALUES (3, ''); FLUSH BINARY LOGS; FLUSH BINARY LOGS");
        Prepare(database, "'near'", "INSERT INTO t VALUES (4, '')");
        Prepare(database, "'foreign'", "INSERT INTO other VALUES (2)");
        var start = await database.Source.ResetAsync(database.GetEnd(), null, default);
        database.Run("XA COMMIT 'near'; XA COMMIT 'foreign'; XA COMMIT 'far'");
        Prepare(database, "'far'", "INSERT INTO t VALUES (5, '')");
        database.Run("XA COMMIT 'far'");

        await using var stream = await database.StreamAsync(start);
        Assert.Equal(["Insert t 4,excluded", "Insert t 2,excluded", "Insert t 5,excluded"], stream.CatchUp());
    }

    [Theory]
    [InlineData(MySqlFlavor.MariaDb, true)]
    [InlineData(MySqlFlavor.MySql, true)]
    [InlineData(MySqlFlavor.MariaDb, false)]
    public async Task Unreadable_xa_rows_stop_the_capture_unless_a_snapshot_repairs_them(MySqlFlavor flavor, bool isPurged)
    {
        var database = new TestDatabase(servers[flavor], Table);
        database.Run(isPurged ? "" : "SET GLOBAL binlog_row_metadata=MINIMAL");
        Prepare(database, "'early'", "INSERT INTO t VALUES (1, '')");
        var file = database.Run("SET GLOBAL binlog_row_metadata=FULL; FLUSH BINARY LOGS; SHOW BINARY LOGS")[^1].Split('|')[0];
        var start = await database.Source.InitializeAsync(default);
        database.Run("XA COMMIT 'early'");
        Polling.Until(() => !isPurged || database.Run($"PURGE BINARY LOGS TO '{file}'; SHOW BINARY LOGS").Length == 1);

        var initial = database.Settings;
        Assert.Equal(["Snapshot t"], await ReadAsync(initial));
        foreach (var settings in new[] { initial with { Snapshot = SnapshotMode.Once }, initial.WithOutput("outbox.tables=.*") })
        {
            var error = await Assert.ThrowsAsync<ConnectException>(() => ReadAsync(settings));
            Assert.Equal(["Snapshot t"], await ReadAsync(settings.Accepting(error.Message)));
        }

        async Task<List<string>> ReadAsync(CaptureSettings settings)
        {
            database.Settings = settings;
            await using var stream = await database.StreamAsync(start);
            return stream.CatchUp();
        }
    }

    [Theory]
    [MemberData(nameof(Flavors))]
    public Task View_is_exact_while_xa_transactions_commit(MySqlFlavor flavor) =>
        SnapshotTests.CompareViewsAsync(
            servers[flavor],
            "XA START 'w?'",
            "UPDATE t SET n=n+1 WHERE id=?",
            "XA END 'w?'",
            "XA PREPARE 'w?'",
            "XA COMMIT 'w?'"
        );

    [Fact]
    public async Task View_waits_for_an_xa_transaction_that_could_be_committing_to_its_tables()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb], Table + "CREATE TABLE u (id INT PRIMARY KEY)");
        database.Run(
            $"CREATE USER reader IDENTIFIED BY '{MySqlServer.Password}'; "
                + "GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader"
        );
        database.Settings = database.Settings with { Source = database.Settings.Source with { User = "reader" } };
        await using var stream = await database.StreamAsync();
        Assert.True(await OpensAsync("t"));
        Prepare(database, "X'ff00'", "INSERT INTO t VALUES (1, '')");
        try
        {
            stream.CatchUp();
            Assert.False(await OpensAsync("u"));
            Assert.Contains($"LOCK TABLES on `{database.Name}`.*", Assert.Single(stream.Warnings));
            database.Run(
                Assert
                    .Single(await database.Source.CheckAsync(default), finding =>
                        finding.Problem.Contains("LOCK TABLES") && !finding.IsError
                    )
                    .Sql!
            );
            Assert.True(await OpensAsync("u"));
            Assert.False(await OpensAsync("t"));
            Assert.Contains("XA RECOVER", stream.Warnings[^1]);
        }
        finally
        {
            database.Run("XA COMMIT X'ff00'");
        }

        Assert.True(await OpensAsync("t"));

        async Task<bool> OpensAsync(string table)
        {
            await using var view = await stream.Session.OpenSnapshotAsync([database.GetName(table)], default);
            return view is not null;
        }
    }

    [Fact]
    public async Task Snapshot_position_ignores_the_status_queries_of_other_sessions()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb], Table);
        using var session = database.Server.OpenSession();
        using var monitor = database.Server.OpenSession();
        session.Execute(SnapshotView.StartStatement);
        var position = MariaDbSnapshot.ReadPosition(session);
        database.Run("INSERT INTO t VALUES (1, '')");
        var reading = Task.Factory.StartNew(
            () => Enumerable.Range(0, 500).Select(_ => MariaDbSnapshot.ReadPosition(session)).ToHashSet(),
            TaskCreationOptions.LongRunning
        );
        while (!reading.IsCompleted)
        {
            monitor.Query("SHOW GLOBAL STATUS LIKE 'Uptime'");
        }

        Assert.Equal(position, Assert.Single(await reading));
    }

    [Fact]
    public async Task Xa_transaction_beyond_the_limit_stops_the_capture()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb], "CREATE TABLE t (v LONGBLOB)");
        await using var stream = await database.StreamAsync();
        Prepare(database, "'big'", $"INSERT INTO t VALUES (REPEAT('x', {PreparedTransactions.MaxBytes}))");
        database.Run("XA ROLLBACK 'big'");
        Assert.Matches($@"table {database.Name}\.t.*32 MiB.*{Reset}", await stream.WaitForFailureAsync<ConnectException>());
    }

    // https://github.com/zendesk/maxwell/issues/345
    [Theory]
    [InlineData(MySqlFlavor.MariaDb, "binlog_format=STATEMENT", "binlog_format=ROW")]
    [InlineData(MySqlFlavor.MySql, "binlog_format=STATEMENT", "binlog_format=ROW")]
    [InlineData(MySqlFlavor.MariaDb, "binlog_row_image=MINIMAL", "binlog_row_image=FULL")]
    [InlineData(MySqlFlavor.MySql, "binlog_row_image=NOBLOB", "binlog_row_image=FULL")]
    public async Task Session_that_does_not_log_whole_rows_stops_the_capture(MySqlFlavor flavor, string setting, string remedy)
    {
        var database = new TestDatabase(servers[flavor], Table + "INSERT INTO t VALUES (1, 'a')");
        var session = $"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET {setting};";
        await using var stream = await database.StreamAsync();
        Assert.Empty(stream.Run(session + "INSERT INTO other SELECT id FROM t; DELETE FROM other"));
        Assert.Equal(setting.Contains("STATEMENT") ? 1 : 0, stream.Warnings.Count);

        var failure = Assert.Throws<ConnectException>(() => stream.Run(session + "UPDATE t SET id=2"));
        Assert.Matches($@"transaction \S+ changes table {database.Name}\.t.*{remedy}.*{Reset}", failure.Message);
        Assert.Empty(stream.TakeLines());
    }

    // https://github.com/alibaba/canal/issues/236, https://github.com/alibaba/canal/issues/1010
    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Purged_binlog_stops_a_capture_but_not_a_first_start(MySqlFlavor flavor)
    {
        var database = new TestDatabase(servers[flavor], Table);
        var old = await database.Source.InitializeAsync(default);
        database.Run("INSERT INTO t VALUES (1, ''); FLUSH BINARY LOGS");
        Polling.Until(() =>
            database.Run($"PURGE BINARY LOGS TO '{database.Run("SHOW BINARY LOGS")[^1].Split('|')[0]}'; SHOW BINARY LOGS").Length == 1
        );

        var failure = await Assert.ThrowsAsync<ConnectException>(() => database.Source.ConnectAsync(old, default));
        Assert.Matches($"purged the binlog after position '{old.Position}'.*{Reset}", failure.Message);
        await Assert.ThrowsAsync<ConnectException>(() => database.Source.ResetAsync(old.Position, null, default));
        Assert.Equal(["Insert t 2,excluded"], await database.CaptureAsync("INSERT INTO t VALUES (2, '')"));
    }

    [Fact]
    public async Task Transaction_that_was_logged_while_gtid_mode_was_off_stops_the_capture()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MySql], Table);
        void RunWithoutGtids(string sql) =>
            database.Run(
                $"SET GLOBAL gtid_mode=ON_PERMISSIVE; SET GLOBAL gtid_mode=OFF_PERMISSIVE; {sql}; "
                    + "SET GLOBAL gtid_mode=ON_PERMISSIVE; SET GLOBAL gtid_mode=ON"
            );

        // Skipped files without a transaction are harmless.
        var start = await database.Source.InitializeAsync(default);
        RunWithoutGtids("SELECT 1");
        SourceCheckpoint streamed;
        await using (var stream = await database.StreamAsync(start))
        {
            Assert.Equal(["Insert t 1,excluded"], stream.Run("INSERT INTO t VALUES (1, '')"));
            Assert.Empty(stream.Warnings);
            streamed = stream.Checkpoint;
        }

        var reset = await database.Source.InitializeAsync(default);
        RunWithoutGtids("INSERT INTO t VALUES (2, '')");
        foreach (var checkpoint in new[] { streamed, reset })
        {
            var failure = await Assert.ThrowsAsync<ConnectException>(() => database.Source.ConnectAsync(checkpoint, default));
            Assert.Matches($"without GTIDs in binlog.*after position '{checkpoint.Position}'.*{Reset}", failure.Message);
        }

        Assert.Equal(["Insert t 3,excluded"], await database.CaptureAsync("INSERT INTO t VALUES (3, '')"));

        // A purge removes the evidence, so the capture can only warn.
        Polling.Until(() =>
            database.Run($"PURGE BINARY LOGS TO '{database.Run("SHOW BINARY LOGS")[^1].Split('|')[0]}'; SHOW BINARY LOGS").Length == 1
        );
        await using var late = await database.StreamAsync(streamed);
        Assert.Equal(["Insert t 3,excluded"], late.CatchUp());
        Assert.Contains("If gtid_mode was off", Assert.Single(late.Warnings));
    }

    [Fact]
    public async Task Hidden_columns_of_functional_indexes_are_not_delivered()
    {
        var database = new TestDatabase(
            servers[MySqlFlavor.MySql],
            "CREATE TABLE t (id INT PRIMARY KEY, j JSON, INDEX ((id + 1)), INDEX ((CAST(j->'$' AS UNSIGNED ARRAY))));"
                + "ALTER TABLE t ADD n INT UNSIGNED"
        );
        Assert.Equal(
            ["Insert t 1,[2],4294967295", "Update t 1,[2],4294967295>1,[3],4294967295"],
            await database.CaptureAsync("INSERT INTO t VALUES (1, '[2]', 4294967295); UPDATE t SET j = '[3]'")
        );
    }

    [Fact]
    public async Task Ddl_names_a_table_in_the_case_that_the_server_stores() =>
        Assert.Equal(["Truncate t"], await new TestDatabase(servers[MySqlFlavor.MariaDb], Table).CaptureAsync("TRUNCATE T"));

    [Fact]
    public async Task Failed_two_phase_alter_is_not_delivered()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb], Table + "INSERT INTO t VALUES (1, ''), (2, '')");
        await using var stream = await database.StreamAsync();
        const string Alter = "SET binlog_alter_two_phase=ON; ALTER TABLE t ADD ";
        Assert.Throws<InvalidOperationException>(() => database.Run(Alter + "UNIQUE (secret(1))"));
        Assert.Equal(["AlterTable t"], stream.Run(Alter + "v INT"));
    }

    [Fact]
    public async Task Old_time_format_without_a_definition_stops_the_capture()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb]);
        var start = await database.Source.InitializeAsync(default);
        database.Run("CREATE TABLE t (v TIME(2)); INSERT INTO t VALUES (1); DROP TABLE t");
        await using var stream = await database.StreamAsync(start);
        Assert.Contains("precision is unknown", await stream.WaitForFailureAsync<ConnectException>());
    }

    [Fact]
    public async Task Frozen_server_is_detected_by_its_missing_heartbeats()
    {
        var database = new TestDatabase(servers[MySqlFlavor.MariaDb], Table);
        var source = new MySqlSource(database.Settings) { HeartbeatInterval = TimeSpan.FromMilliseconds(100) };
        var start = await source.InitializeAsync(default);
        database.Run("INSERT INTO t VALUES (1, '')");
        await using var stream = new RecordedStream(database, await source.ConnectAsync(start, default), start);
        Polling.Until(() => stream.Checkpoint.Position != start.Position || stream.HasEnded);
        database.Server.Freeze();
        try
        {
            Assert.Contains("did not respond", await stream.WaitForFailureAsync<SourceUnavailableException>());
        }
        finally
        {
            database.Server.Thaw();
        }
    }

    // https://github.com/go-mysql-org/go-mysql/issues/731
    [Theory]
    [MemberData(nameof(Flavors))]
    public async Task Failover_continues_by_gtid_and_rejects_a_server_that_lacks_transactions(MySqlFlavor flavor)
    {
        var database = new TestDatabase(servers[flavor]);
        var primary = database.Server;
        using var replica = new MySqlServer(flavor);
        replica.Query(
            $"SET sql_log_bin=0; CREATE DATABASE {database.Name};"
                + (
                    primary.IsMariaDb
                        ? $"SET GLOBAL gtid_slave_pos='{database.GetEnd()}'; CHANGE MASTER TO MASTER_HOST='127.0.0.1', "
                            + $"MASTER_PORT={primary.Port}, MASTER_USER='{MySqlServer.User}', "
                            + $"MASTER_PASSWORD='{MySqlServer.Password}', MASTER_USE_GTID=slave_pos; START REPLICA"
                        : $"SET GLOBAL gtid_purged='{database.GetEnd()}'; CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', "
                            + $"SOURCE_SSL=1, SOURCE_PORT={primary.Port}, SOURCE_USER='{MySqlServer.User}', "
                            + $"SOURCE_PASSWORD='{MySqlServer.Password}', SOURCE_AUTO_POSITION=1; START REPLICA"
                )
        );
        SourceHost[] hosts = [new("127.0.0.1", primary.Port), new("127.0.0.1", replica.Port)];
        void UseHosts(params SourceHost[] list) =>
            database.Settings = database.Settings with { Source = database.Settings.Source with { Hosts = list } };

        // The new replica has logged nothing yet, but has every transaction.
        var first = await database.Source.InitializeAsync(default);
        UseHosts(hosts[1]);
        await using var early = await database.StreamAsync(first);

        UseHosts(hosts);
        SourceCheckpoint replicated,
            ahead;
        await using (var stream = await database.StreamAsync())
        {
            stream.Run(Table + "INSERT INTO t VALUES (1, '')");
            replicated = stream.Checkpoint;
            database.Run("INSERT INTO t VALUES (2, '')");
            Polling.Until(() => database.GetEnd(replica).Contains(database.GetEnd()));
            replica.Query("STOP REPLICA");
            Assert.Equal(["CreateTable t", "Insert t 1,excluded", "Insert t 2,excluded"], early.CatchUp(replica));
            stream.Run("INSERT INTO t VALUES (3, '')");
            ahead = stream.Checkpoint;
        }

        // The promoted replica never received row 3. On MariaDB, it reuses and passes that transaction's number.
        replica.Query("INSERT INTO t VALUES (4, ''); INSERT INTO t VALUES (5, '')", database.Name);
        UseHosts(hosts[0] with { Port = Ports.Take() }, hosts[1]);
        Assert.Contains(await database.Source.CheckAsync(default), finding => finding.Problem.Contains("a failover to"));
        await using (var stream = await database.StreamAsync(replicated))
        {
            Assert.Equal($"{hosts[1]}", stream.Session.Server);
            Assert.Equal(["Insert t 2,excluded", "Insert t 4,excluded", "Insert t 5,excluded"], stream.CatchUp(replica));
            Assert.Equal(4, (await SnapshotTests.ReadAsync(stream, database.GetName("t"))).Rows.Count);
        }

        // The capture waits while the host that has row 3 may return.
        var waiting = await Assert.ThrowsAsync<SourceUnavailableException>(() => database.Source.ConnectAsync(ahead, default));
        Assert.Contains($"{hosts[1]} lacks transactions", waiting.Message);
        UseHosts(hosts[1]);
        Assert.Contains(Reset, (await Assert.ThrowsAsync<ConnectException>(() => database.Source.ConnectAsync(ahead, default))).Message);
    }

    // The server detaches a prepared transaction from its session only after the session has ended.
    private static void Prepare(TestDatabase database, string xid, string sql)
    {
        var id = database.Run($"XA START {xid}; {sql}; XA END {xid}; XA PREPARE {xid}; SELECT CONNECTION_ID()")[0];
        using var session = database.Server.OpenSession();
        Polling.Until(() => session.QueryValue($"SELECT 1 FROM information_schema.processlist WHERE id={id}") is null);
    }
}
