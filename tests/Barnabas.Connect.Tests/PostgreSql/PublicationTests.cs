using Barnabas.Connect.Capture.Config;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks how the publication follows the selected tables.</summary>
[Collection(TestDatabase.Collection)]
public sealed class PublicationTests
{
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY)";

    private const string InsertUnderPartitionName =
        "ALTER PUBLICATION theirs SET (publish_via_partition_root = false); CREATE TABLE a PARTITION OF t DEFAULT; "
        + "INSERT INTO t VALUES (1); ALTER PUBLICATION theirs SET (publish_via_partition_root = true)";

    [Fact]
    public async Task New_table_has_no_gap_although_a_transaction_spans_its_addition()
    {
        using var database = new TestDatabase("");
        await using var stream = await database.StartAsync();
        database.Query($"{Table}; INSERT INTO t VALUES (1)");
        using var spanning = database.Begin("INSERT INTO t VALUES (2)");

        Assert.Equal(["t"], await stream.ListAsync());
        var snapshot = Task.Run(() => stream.SnapshotAsync("t"));
        stream.WaitUntil(() => database.Query("SELECT 1 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted") is not []);
        spanning.Run("COMMIT");

        Assert.Equal(["Read t (1)", "Read t (2)"], await snapshot);
        Assert.Equal(["Insert t (3)"], stream.Run("INSERT INTO t VALUES (3)"));
    }

    [Fact]
    public async Task Table_without_a_replica_identity_is_never_left_in_the_publication()
    {
        using var database = new TestDatabase($"{Table}; INSERT INTO t VALUES (1)");
        await using var stream = await database.StartAsync();
        database.Query(
            """
            CREATE TABLE keyless AS SELECT 1 id; ALTER TABLE t DROP CONSTRAINT t_pkey;
            CREATE TABLE deferred (id int PRIMARY KEY DEFERRABLE); INSERT INTO deferred VALUES (1)
            """
        );

        Assert.Empty(await stream.ListAsync());
        Assert.Empty(stream.Run("UPDATE keyless SET id = 2; UPDATE t SET id = 2; UPDATE deferred SET id = 2"));
        Assert.Equal(3, stream.Warnings.Count(warning => warning.Contains("has no replica identity")));
        database.Query(string.Join(';', stream.Warnings.Select(warning => warning.Split("; run: ")[1])));
        Assert.Equal(["deferred", "keyless", "t"], await stream.ListAsync());
        Assert.Equal(["Snapshot t", "Update keyless (2) (3)"], stream.Run("UPDATE keyless SET id = 3"));
    }

    [Theory]
    [InlineData($"DROP TABLE t; {Table}")]
    [InlineData("CREATE TABLE copy (LIKE t INCLUDING ALL); ALTER TABLE t RENAME TO old; ALTER TABLE copy RENAME TO t")]
    [InlineData("ALTER PUBLICATION {0} DROP TABLE t")]
    [InlineData("ALTER TABLE t RENAME TO old; INSERT INTO old VALUES (1); ALTER TABLE old RENAME TO t")]
    [Trait("Category", "Slow")]
    public async Task Table_whose_changes_were_missed_while_the_capture_was_stopped_is_read_again_once(string sql)
    {
        using var database = new TestDatabase(Table);
        database.Settings = database.Settings with { Tables = new TableFilter("public.t") };
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query(string.Format(sql, database.Slot));
        await using var first = await TestStream.StartAsync(database, checkpoint);

        Assert.Empty(first.Run());
        await first.ListAsync();
        Assert.Equal(["Snapshot t"], first.Run());
        await first.DisposeAsync();
        await using var second = await TestStream.StartAsync(database, first.Checkpoint);
        await second.ListAsync();
        Assert.Equal(["Insert t (2)"], second.Run("INSERT INTO t VALUES (2)"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Change_of_partitions_that_PostgreSQL_does_not_publish_causes_a_snapshot_or_a_warning()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY RANGE (id); CREATE SCHEMA s;
            CREATE TABLE s.a PARTITION OF t FOR VALUES FROM (0) TO (10); INSERT INTO t VALUES (1)
            """
        );
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query("DROP TABLE s.a");
        await using var stream = await TestStream.StartAsync(database, checkpoint);
        async Task AssertEffect(string sql, string? warning, params string[] events)
        {
            var streamed = stream.Run(sql);
            await stream.ListAsync();
            Assert.Equal(events, streamed.Concat(stream.Run()));
            Assert.Equal(warning is null ? 0 : 1, stream.Warnings.Count);
            Assert.Contains(warning ?? "", string.Concat(stream.Warnings));
            stream.Warnings.Clear();
        }

        await AssertEffect("", "A partition of public.t was dropped or detached", "Snapshot t");
        await AssertEffect(
            "CREATE TABLE s.b PARTITION OF t FOR VALUES FROM (10) TO (20); INSERT INTO t VALUES (11);"
                + "CREATE TABLE s.c (LIKE t); ALTER TABLE t ATTACH PARTITION s.c FOR VALUES FROM (20) TO (30)",
            null,
            "Insert t (11, null)"
        );
        await AssertEffect(
            "CREATE TABLE s.d (LIKE t); INSERT INTO s.d VALUES (31); ALTER TABLE t ATTACH PARTITION s.d FOR VALUES FROM (30) TO (40)",
            "Partition s.d was attached to public.t",
            "Snapshot t"
        );
        await AssertEffect(
            "CREATE TABLE s.e (LIKE t) PARTITION BY RANGE (id); CREATE TABLE s.f PARTITION OF s.e DEFAULT; INSERT INTO s.e VALUES (41);"
                + "ALTER TABLE t ATTACH PARTITION s.e FOR VALUES FROM (40) TO (50)",
            "Partition s.f was attached to public.t",
            "Snapshot t"
        );
        await AssertEffect("TRUNCATE s.b", $"run: barnabas capture snapshot {database.Name} public.t");
        await AssertEffect("ALTER TABLE t DETACH PARTITION s.d", "dropped or detached", "Snapshot t");

        await stream.DisposeAsync();
        await using var resumed = await TestStream.StartAsync(database, stream.Checkpoint);
        await resumed.ListAsync();
        Assert.Empty(resumed.Run().Concat(resumed.Warnings));
    }

    [Theory]
    [InlineData("CREATE TABLE b PARTITION OF t DEFAULT; INSERT INTO t VALUES (2); DROP TABLE b")]
    [InlineData("ALTER TABLE t DETACH PARTITION a; INSERT INTO a VALUES (1); ALTER TABLE t ATTACH PARTITION a FOR VALUES IN (1)")]
    [InlineData("INSERT INTO t VALUES (1); ALTER TABLE t DETACH PARTITION a; TRUNCATE a; ALTER TABLE t ATTACH PARTITION a DEFAULT")]
    public async Task Partition_that_comes_and_goes_between_two_listings_causes_one_snapshot(string sql)
    {
        using var database = new TestDatabase(
            "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE a PARTITION OF t FOR VALUES IN (1)"
        );
        await using var first = await database.StartAsync();
        first.Run(sql);
        await first.DisposeAsync();

        await using var second = await TestStream.StartAsync(database, first.Checkpoint);
        await second.ListAsync();
        await second.ListAsync();
        Assert.Equal(["Snapshot t"], second.Run());
        Assert.DoesNotContain(second.Checkpoint.State.Keys, key => key.Contains("streamed"));
    }

    [Fact]
    public async Task Row_that_precedes_an_attachment_is_omitted_although_the_partition_is_dropped_during_its_lookup()
    {
        using var database = new TestDatabase(
            $"{Table} PARTITION BY LIST (id); CREATE TABLE a PARTITION OF t FOR VALUES IN (1); CREATE SCHEMA s; "
                + "CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)"
        );
        database.ChangeSource(source => source with { Publication = "theirs" });
        await using var stream = await database.StartAsync();
        TaskCompletionSource arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        stream.OnChange = _ =>
        {
            stream.OnChange = null;
            arrived.SetResult();
            return new(released.Task);
        };
        database.Query("INSERT INTO t VALUES (1)");
        await arrived.Task;
        database.Query("CREATE TABLE s.b (LIKE t INCLUDING ALL); INSERT INTO s.b VALUES (2); ALTER TABLE t ATTACH PARTITION s.b DEFAULT");

        // The lock on this index holds the lookup between its planning and its execution.
        using var dropping = database.Begin("DROP TABLE s.b; REINDEX INDEX pg_inherits_parent_index");
        released.SetResult();
        stream.WaitUntil(() =>
            database.Query("SELECT FROM pg_locks WHERE relation = 'pg_inherits_parent_index'::regclass AND NOT granted") is not []
        );
        dropping.Run("COMMIT");

        Assert.Empty(stream.Run());
    }

    [Fact]
    public async Task Partition_that_is_streamed_under_its_own_name_and_dropped_before_a_listing_causes_a_snapshot()
    {
        using var database = new TestDatabase(
            $"{Table} PARTITION BY LIST (id); CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)"
        );
        database.ChangeSource(source => source with { Publication = "theirs" });
        await using var stream = await database.StartAsync();
        Assert.Equal(["Insert t (1)"], stream.Run($"BEGIN; {InsertUnderPartitionName}; COMMIT"));

        stream.Run("DROP TABLE a");
        await stream.ListAsync();

        Assert.Equal(["Snapshot t"], stream.Run());
    }

    [Theory]
    [InlineData(""), InlineData("REVOKE SELECT ON pg_locks FROM public")]
    public async Task Partition_is_looked_up_only_after_the_catalog_shows_the_transaction_that_created_it(string revocation)
    {
        using var server = new PostgreSqlServer("wal_level=logical", "synchronous_standby_names=absent", "synchronous_commit=local");
        using var database = new TestDatabase(
            $"{Table} PARTITION BY LIST (id); CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)",
            server: server
        );
        database.ChangeSource(source => source with { Publication = "theirs" });
        database.UseNewUser("REPLICATION");
        database.Query($"GRANT SELECT ON t TO {database.Name}; {revocation}");
        await using var stream = await database.StartAsync();

        await stream.RunWithDelayedVisibilityAsync(InsertUnderPartitionName);

        Assert.Equal(["Insert t (1)"], stream.Run());
    }

    [Fact]
    public async Task Streamed_partition_that_is_dropped_before_the_first_listing_of_its_table_causes_a_snapshot()
    {
        using var database = new TestDatabase("CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)");
        database.ChangeSource(source => source with { Publication = "theirs" });
        await using var stream = await database.StartAsync();
        Assert.Equal(
            ["Insert t (1)"],
            stream.Run($"{Table} PARTITION BY LIST (id); CREATE TABLE a PARTITION OF t DEFAULT; INSERT INTO t VALUES (1); DROP TABLE a")
        );

        await stream.ListAsync();

        Assert.Equal(["Snapshot t"], stream.Run());
    }

    [Theory]
    [InlineData("DROP TABLE a; GRANT SELECT ON t TO {0}", "Snapshot t")]
    [InlineData("GRANT SELECT ON t TO {0}", "")]
    [InlineData("DROP TABLE t", "")]
    public async Task Partition_lost_while_its_table_is_unreadable_causes_a_snapshot(string sql, string expected)
    {
        using var database = new TestDatabase("CREATE PUBLICATION theirs FOR ALL TABLES WITH (publish_via_partition_root = true)");
        database.ChangeSource(source => source with { Publication = "theirs" });
        database.UseNewUser("REPLICATION");
        await using var stream = await database.StartAsync();
        Assert.Equal(
            ["Insert t (1)"],
            stream.Run($"{Table} PARTITION BY LIST (id); CREATE TABLE a PARTITION OF t DEFAULT; INSERT INTO t VALUES (1)")
        );

        // Each change of the table's definition repeats the description of the partition.
        stream.Run("ALTER TABLE t ADD note text; INSERT INTO t VALUES (2)");
        Assert.Empty(await stream.ListAsync());
        Assert.Single(stream.Checkpoint.State.Keys, key => key.Contains("streamed"));

        stream.Run(string.Format(sql, database.Name));
        await stream.ListAsync();

        Assert.Equal(expected, string.Join(';', stream.Run()));
        Assert.DoesNotContain(stream.Checkpoint.State.Keys, key => key.Contains("streamed"));
    }

    [Theory]
    [InlineData("ALTER TABLE t RENAME TO u;", "ALTER TABLE u RENAME TO t", "Snapshot t")]
    [InlineData(
        "ALTER TABLE u RENAME TO v; ALTER TABLE t RENAME TO u;",
        "ALTER TABLE u RENAME TO t; ALTER TABLE v RENAME TO u",
        "Snapshot t;Snapshot u"
    )]
    public async Task Rows_under_another_selected_name_cause_a_snapshot(string away, string back, string expected)
    {
        using var database = new TestDatabase(Table + (away.Contains("TO v") ? "; CREATE TABLE u (id int PRIMARY KEY)" : ""));
        await using var first = await database.StartAsync();
        await first.ListAsync();
        Assert.Equal(["Insert u (1)"], first.Run($"{away} INSERT INTO u VALUES (1); {back}"));
        await first.DisposeAsync();

        await using var second = await TestStream.StartAsync(database, first.Checkpoint);
        await second.ListAsync();
        Assert.Equal(expected, string.Join(';', second.Run()));
        await second.ListAsync();
        Assert.Empty(second.Run());
    }

    [Fact]
    public async Task Empty_partition_that_is_attached_again_causes_a_snapshot_only_if_it_had_rows()
    {
        const string Detach = "ALTER TABLE t DETACH PARTITION d",
            Attach = "ALTER TABLE t ATTACH PARTITION d DEFAULT";
        using var database = new TestDatabase(
            "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE d PARTITION OF t DEFAULT"
        );
        await using var stream = await database.StartAsync();
        stream.Run($"{Detach}; CREATE TABLE a PARTITION OF t FOR VALUES IN (1); {Attach}; INSERT INTO t VALUES (1)");
        await stream.ListAsync();
        database.Query("VACUUM (FULL, FREEZE) pg_depend");
        await stream.ListAsync();
        Assert.Empty(stream.Run());

        stream.Run($"INSERT INTO t VALUES (2); {Detach}; DELETE FROM d; {Attach}");
        database.Query("VACUUM d");
        stream.WaitUntil(() => database.Query("SELECT n_tup_del FROM pg_stat_user_tables WHERE relname = 'd'") is ["1"]);
        await stream.ListAsync();
        Assert.Equal(["Snapshot t"], stream.Run());
    }

    [Fact]
    public async Task Renamed_enum_value_causes_one_snapshot_of_each_table_that_publishes_the_type()
    {
        using var database = new TestDatabase(
            $"""
            {Table}; CREATE TYPE e AS ENUM ('a'); CREATE DOMAIN d AS e; CREATE TYPE pair AS (x d[], y int);
            CREATE TABLE direct (id e PRIMARY KEY, v e); CREATE TABLE nested (id int PRIMARY KEY, v pair); ALTER TABLE t ADD secret e
            """
        );
        database.Settings = database.Settings with { Tables = new TableFilter(@"public\..*", null, "public.t.secret") };
        await using var first = await database.StartAsync();
        await first.ListAsync();
        database.Query("ALTER TYPE e ADD VALUE 'b' BEFORE 'a'");
        await first.ListAsync();
        Assert.Empty(first.Run());
        await first.DisposeAsync();

        database.Query("ALTER TYPE e RENAME VALUE 'b' TO 'c'");
        await using var second = await TestStream.StartAsync(database, first.Checkpoint);
        await second.ListAsync();
        await second.ListAsync();
        Assert.Equal(["Snapshot direct", "Snapshot nested"], second.Run());
    }

    [Fact]
    public async Task New_table_is_reported_as_incomplete_if_snapshots_are_off()
    {
        using var database = new TestDatabase(Table);
        database.Settings = database.Settings with { Snapshot = SnapshotMode.Never };
        await using var stream = await database.StartAsync();
        database.Query("CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1)");

        await stream.ListAsync();

        Assert.Equal(["Snapshot later"], stream.Run());
    }

    [Fact]
    public async Task Dropped_publication_stops_the_capture()
    {
        using var database = new TestDatabase(Table);
        await using var stream = await database.StartAsync();
        database.Query($"DROP PUBLICATION {database.Slot}");

        var failure = await Assert.ThrowsAsync<ConnectException>(() => stream.Session.ListTablesAsync(default));

        Assert.Contains("reset FILE --to snapshot", failure.Message);
    }

    [Fact]
    public async Task Existing_publication_is_not_changed_and_its_filters_apply_to_snapshots()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY, a int, b int); CREATE TABLE u (id int PRIMARY KEY)");
        var hasFilters = database.MajorVersion >= 15;
        database.Query($"CREATE PUBLICATION theirs FOR TABLE t {(hasFilters ? "(id, b) WHERE (id > 1)" : "")}");
        database.ChangeSource(source => source with { Publication = "theirs" });
        await using var stream = await database.StartAsync();
        string[] rows = hasFilters ? ["t (2, 4)"] : ["t (1, 1, 1)", "t (2, 3, 4)"];

        Assert.Equal(["t"], await stream.ListAsync());
        Assert.Contains("public.u is not in publication theirs", Assert.Single(stream.Warnings));
        Assert.Equal(rows.Select(row => $"Insert {row}"), stream.Run("INSERT INTO t VALUES (1, 1, 1), (2, 3, 4)"));
        Assert.Equal(rows.Select(row => $"Read {row}"), await stream.SnapshotAsync("t"));
        await stream.DisposeAsync();

        // With another program's publication, only the state shows that the capture created the slot.
        Assert.Empty(await database.Source.DeleteAsync(true, null, default));
        Assert.Equal(
            [$"replication slot {database.Slot}"],
            await TestStream.RetryAsync(() => database.Source.DeleteAsync(true, stream.Checkpoint.State, default))
        );
        Assert.Equal(["theirs|t"], database.Query("SELECT pubname, tablename FROM pg_publication_tables"));
    }

    [Fact]
    public async Task Delete_drops_the_slot_and_only_the_publication_that_the_capture_created()
    {
        using var database = new TestDatabase(Table);
        await database.Source.InitializeAsync(default);
        string[] objects = [$"replication slot {database.Slot}", $"publication {database.Slot}"];

        Assert.Equal(objects, await database.Source.DeleteAsync(execute: false, null, default));
        Assert.Equal(objects, await database.Source.DeleteAsync(execute: true, null, default));
        Assert.Empty(
            database.Query(
                $"SELECT pubname FROM pg_publication UNION SELECT slot_name FROM pg_replication_slots WHERE slot_name = '{database.Slot}'"
            )
        );
        database.Query($"CREATE PUBLICATION {database.Slot}");
        Assert.Empty(await database.Source.DeleteAsync(execute: true, null, default));
        await Assert.ThrowsAsync<ConnectException>(() => database.Source.InitializeAsync(default));
        Assert.Equal(["1|0"], database.Query("SELECT count(*), (SELECT count(*) FROM pg_publication_rel) FROM pg_publication"));
    }
}
