using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks that the slot retains the WAL that the capture needs, and no more.</summary>
[Collection(TestDatabase.Collection)]
public sealed class SlotTests
{
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY, v text)";

    // https://github.com/risingwavelabs/risingwave/issues/16697 and https://github.com/npgsql/npgsql/issues/6144
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Idle_capture_retains_no_WAL_while_other_tables_and_databases_are_written()
    {
        using var database = new TestDatabase($"{Table}; CREATE SCHEMA other");
        using var neighbor = new TestDatabase("");
        await using var stream = await database.StartAsync();
        database.Query("CREATE TABLE other.t AS SELECT generate_series(1, 20000)");
        neighbor.Query("CREATE TABLE t AS SELECT generate_series(1, 20000)");
        var end = database.Query("SELECT pg_current_wal_lsn()")[0];

        Assert.InRange(await stream.Session.GetRetainedBytesAsync(default) ?? 0, 2_000_000, long.MaxValue);
        stream.WaitUntil(() =>
        {
            // The server moves the slot's start only to a record of the running transactions, which a checkpoint writes.
            Assert.Empty(stream.Run());
            database.Server.Query("CHECKPOINT");
            stream.Session.Confirm(stream.Checkpoint.Position);
            Thread.Sleep(100);
            return ReadSlot(database, $"restart_lsn >= '{end}'") == "t";
        });
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Stalled_instance_responds_to_the_server_confirms_nothing_and_is_evicted_by_its_successor()
    {
        using var database = new TestDatabase(Table);
        var checkpoint = await database.Source.InitializeAsync(default);
        await using var stalled = await TestStream.StartAsync(database, checkpoint);
        await using var view = await stalled.OpenViewAsync(new Capture.Rows.TableName("public", "t"));
        var resume = new TaskCompletionSource();
        stalled.OnChange = _ => new ValueTask(resume.Task);
        try
        {
            // The rows are small on disk, but fill the socket.
            database.Query("INSERT INTO t SELECT i, repeat('x', 1000000) FROM generate_series(1, 30) i");
            var sender = $"FROM pg_stat_replication JOIN pg_stat_activity USING (pid) WHERE pid = {ReadSlot(database, "active_pid", true)}";
            Polling.Until(() => database.Query($"SELECT wait_event {sender}") is ["WalSenderWriteData"]);
            var blocked = database.Query("SELECT now()")[0];
            Polling.Until(() => database.Query($"SELECT reply_time > '{blocked}' {sender}") is ["t"]);
            Assert.Equal(checkpoint.Position.ToString(), ReadSlot(database, "confirmed_flush_lsn"));

            await using var successor = await TestStream.StartAsync(database, checkpoint);

            Assert.Equal(30, successor.Run($"SET lock_timeout = {Polling.Limit.TotalMilliseconds}; ALTER TABLE t ADD w int").Length);

            // The stalled instance then meets the closed socket with a status update rather than with a read.
            await Task.Delay(1100);
        }
        finally
        {
            resume.SetResult();
        }

        await Assert.ThrowsAsync<SourceUnavailableException>(() => stalled.Running.WaitAsync(Polling.Limit));
    }

    // https://github.com/debezium/debezium/pull/3970
    [Theory]
    [InlineData("SELECT pg_drop_replication_slot('{0}')", "does not exist")]
    [InlineData("SELECT pg_drop_replication_slot('{0}'), pg_create_logical_replication_slot('{0}', 'pgoutput')", "is ahead")]
    [InlineData("SELECT pg_replication_slot_advance('{0}', pg_current_wal_lsn())", "is ahead")]
    public async Task Slot_that_lacks_changes_stops_the_capture_until_it_is_reset(string sql, string problem)
    {
        using var database = new TestDatabase(Table);
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query("INSERT INTO t VALUES (1)");
        database.Query(string.Format(sql, database.Slot));

        await AssertRejectedAsync(database, checkpoint, problem);
        await Assert.ThrowsAsync<ConnectException>(() => database.Source.ResetAsync(checkpoint.Position, null, default));
        await using var stream = await database.StartAsync();
        Assert.Equal(["Insert t (2, null)"], stream.Run("INSERT INTO t VALUES (2)"));
    }

    [Fact]
    public async Task Reset_to_a_position_skips_the_earlier_transactions_and_rejects_a_future_one()
    {
        using var database = new TestDatabase(Table);
        await database.Source.InitializeAsync(default);
        database.Query("INSERT INTO t VALUES (1)");
        var position = database.Source.ParsePosition(database.Query("SELECT pg_current_wal_flush_lsn()")[0]);
        database.Query("INSERT INTO t VALUES (2)");

        Assert.Throws<ConnectException>(() => database.Source.ParsePosition("0-1-29"));
        await Assert.ThrowsAsync<ConnectException>(() => database.Source.ResetAsync(LsnPosition.Parse("FF/0"), null, default));
        await using var stream = await TestStream.StartAsync(database, await database.Source.ResetAsync(position, null, default));
        Assert.Equal(["Insert t (2, null)"], stream.Run());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task First_start_does_not_replace_the_slot_of_a_running_capture_with_the_same_name()
    {
        using var database = new TestDatabase(Table);
        await using var stream = await database.StartAsync();
        stream.Run("INSERT INTO t VALUES (1)");
        database.Settings = database.Settings with { Tables = new TableFilter("public.other") };

        var failure = await Assert.ThrowsAsync<SourceUnavailableException>(() => database.Source.InitializeAsync(default));

        Assert.Contains("another capture with the same name", failure.Message);
        Assert.Equal(["Insert t (2, null)"], stream.Run("INSERT INTO t VALUES (2)"));
    }

    [Fact]
    public async Task Slot_of_another_database_is_neither_used_nor_dropped()
    {
        using var owner = new TestDatabase(Table);
        using var database = new TestDatabase(Table);
        var checkpoint = await owner.Source.InitializeAsync(default);
        database.Settings = database.Settings with { Name = owner.Name };

        Assert.Contains(await database.Source.CheckAsync(default), finding => finding.Problem.Contains("belongs to another database"));
        await Assert.ThrowsAsync<ConnectException>(() => database.Source.InitializeAsync(default));
        await AssertRejectedAsync(database, checkpoint, "belongs to system and database");
        Assert.Empty(await database.Source.DeleteAsync(execute: true, null, default));
        Assert.Equal(owner.Name, ReadSlot(owner, "database"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Capture_continues_across_a_crash_and_a_promotion_but_not_across_lost_WAL()
    {
        using var primary = new PostgreSqlServer();
        using var database = new TestDatabase(Table, server: primary);
        primary.Query("ALTER SYSTEM SET max_replication_slots = 1");
        primary.Restart();
        var findings = await database.Source.CheckAsync(default);
        Assert.Equal(["wal_level", "max_replication_slots", "max_slot_wal_keep_size"], findings.Select(item => item.Problem.Split(' ')[0]));
        findings.ToList().ForEach(finding => primary.Query(finding.Sql!));
        primary.Restart();
        Assert.Empty(await database.Source.CheckAsync(default));

        // The first two hosts are down and in recovery.
        using var standby = primary.CreateStandby();
        SourceHost[] hosts = [new("127.0.0.1", Ports.Take()), new("127.0.0.1", standby.Port), new("127.0.0.1", primary.Port)];
        database.ChangeSource(source => source with { Hosts = hosts });
        await using var first = await database.StartAsync();
        Assert.Equal(hosts[2].ToString(), first.Session.Server);
        Assert.Equal(database.MajorVersion >= 17 ? "true" : "", ReadSlot(database, "to_jsonb(s) ->> 'failover'"));

        // The standby is promoted without the last published transaction.
        standby.Query("SELECT pg_promote()");
        Assert.Single(first.Run("INSERT INTO t VALUES (1)"));
        database.ChangeSource(source => source with { Hosts = [hosts[1]] });
        await AssertRejectedAsync(database, first.Checkpoint, "is on timeline 2, which left it at");

        primary.Restart(asStandby: true);
        await Assert.ThrowsAsync<SourceUnavailableException>(() => first.Running.WaitAsync(Polling.Limit));
        database.ChangeSource(source => source with { Hosts = [hosts[0], hosts[2]] });
        await Assert.ThrowsAsync<SourceUnavailableException>(() => database.Source.ConnectAsync(first.Checkpoint, default));
        primary.Query("SELECT pg_promote()");
        await using var second = await TestStream.StartAsync(database, first.Checkpoint);
        Assert.Equal(["Insert t (2, null)"], second.Run("INSERT INTO t VALUES (2)"));
        Assert.Equal("2"u8.ToArray(), second.Checkpoint.State[ServerHistory.TimelineKey]);
        await second.DisposeAsync();

        await AssertRejectedAsync(database, second.Checkpoint with { Position = LsnPosition.Parse("FF/0") }, "restored from a backup");
        primary.Query("ALTER SYSTEM SET max_slot_wal_keep_size = 0");
        primary.Query("SELECT pg_reload_conf()");
        Polling.Until(() =>
        {
            primary.Query("SELECT txid_current(), pg_logical_emit_message(false, 'p', ''), pg_switch_wal()");
            primary.Query("CHECKPOINT");
            return ReadSlot(database, "wal_status") == "lost";
        });
        await AssertRejectedAsync(database, second.Checkpoint, "is invalidated");
    }

    private static async Task AssertRejectedAsync(TestDatabase database, SourceCheckpoint checkpoint, string problem)
    {
        var failure = await Assert.ThrowsAsync<ConnectException>(() => database.Source.ConnectAsync(checkpoint, default));
        Assert.All([problem, $"{checkpoint.Position}", "reset FILE --to snapshot"], text => Assert.Contains(text, failure.Message));
    }

    private static string ReadSlot(TestDatabase database, string value, bool waitForValue = false) =>
        Polling.Retry(
            () => database.Query($"SELECT {value} FROM pg_replication_slots s WHERE slot_name = '{database.Slot}'").FirstOrDefault(""),
            result => waitForValue && result == ""
        );
}
