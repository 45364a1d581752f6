using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks the changes that the source decodes from pgoutput.</summary>
[Collection(TestDatabase.Collection)]
public sealed class StreamTests
{
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY, v text)";

    [Fact]
    public async Task Committed_changes_arrive_in_commit_order_and_resume_after_the_position()
    {
        using var database = new TestDatabase($"{Table}; CREATE SCHEMA other; CREATE TABLE other.t (id int)");
        await using var first = await database.StartAsync();
        using var slow = database.Begin("INSERT INTO t VALUES (9, 'slow'); SAVEPOINT s; INSERT INTO t VALUES (8); ROLLBACK TO s");

        Assert.Equal(
            ["Insert t (1, 'a')", "Update t (1, 'b')", "Update t (1, absent) (2, 'b')", "Delete t (2, absent)"],
            first.Run(
                "INSERT INTO t VALUES (1, 'a'); INSERT INTO other.t VALUES (1); UPDATE t SET v = 'b'; UPDATE t SET id = 2; DELETE FROM t"
            )
        );
        Assert.Empty(first.Run("BEGIN; INSERT INTO t VALUES (7); PREPARE TRANSACTION 'undone'"));
        Assert.Empty(first.Run("BEGIN; INSERT INTO t VALUES (6); PREPARE TRANSACTION 'done'"));
        await first.DisposeAsync();
        slow.Run("COMMIT");
        slow.Run("ROLLBACK PREPARED 'undone'");
        slow.Run("COMMIT PREPARED 'done'");
        await using var second = await TestStream.StartAsync(database, first.Checkpoint);

        Assert.Equal(["Insert t (9, 'slow')", "Insert t (6, null)", "Truncate t"], second.Run("TRUNCATE t, other.t"));
    }

    [Fact]
    public async Task Transaction_that_has_begun_is_delivered_again_from_the_last_position()
    {
        using var database = new TestDatabase(Table);
        await using var first = await database.StartAsync();
        (long? Id, long Time) source = default;
        first.OnChange = change =>
        {
            source = (change.TransactionId, change.TimestampUs);
            throw new IOException("from the sink");
        };
        var row = database.Query("INSERT INTO t VALUES (1), (2) RETURNING xmin, floor(extract(epoch FROM now()) * 1e6)")[0].Split('|');

        Assert.Equal("from the sink", (await Assert.ThrowsAsync<IOException>(() => first.Running.WaitAsync(Polling.Limit))).Message);
        await first.DisposeAsync();
        await using var second = await TestStream.StartAsync(database, first.Checkpoint);

        Assert.Equal(["Insert t (1, null)", "Insert t (2, null)"], second.Run());
        Assert.Equal(long.Parse(row[0]), source.Id);
        Assert.InRange(source.Time, long.Parse(row[1]), (DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1) * 1000);
    }

    [Fact]
    public async Task Rows_have_the_columns_and_key_of_their_time_although_the_table_is_dropped()
    {
        using var database = new TestDatabase(
            "CREATE DOMAIN amount AS int; CREATE TABLE t (a int, b amount, c int, PRIMARY KEY (b, a)); "
                + "ALTER TABLE t REPLICA IDENTITY FULL"
        );
        var checkpoint = await database.Source.InitializeAsync(default);
        database.Query(
            "INSERT INTO t VALUES (1, 2, 3); ALTER TABLE t ADD d text DEFAULT 'x', DROP c; UPDATE t SET d = 'y';"
                + "ALTER TABLE t ALTER a TYPE numeric(3, 1); DELETE FROM t"
        );
        database.Query("DROP TABLE t; DROP DOMAIN amount");
        await using var stream = await TestStream.StartAsync(database, checkpoint);

        Assert.Equal(["Insert t (1, 2, 3)", "Update t (1, 2, 'x') (1, 2, 'y')", "Delete t ('1.0', 2, 'y')"], stream.Run());
        Assert.Equal([1, 0], stream.Table!.Key);
    }

    [Fact]
    public async Task Index_of_the_replica_identity_is_the_key()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL, b int NOT NULL); CREATE UNIQUE INDEX i ON t (b, a) INCLUDE (id);
            ALTER TABLE t REPLICA IDENTITY USING INDEX i; INSERT INTO t VALUES (1, 2, 3)
            """
        );
        await using var stream = await database.StartAsync();

        Assert.Equal(["Delete t (absent, 2, 3)"], stream.Run("DELETE FROM t"));
        Assert.Equal([2, 1], stream.Table!.Key);
        Assert.Equal(RowText.Describe(stream.Table), RowText.Describe((await database.Source.DescribeTablesAsync(default))[0]));
    }

    // https://github.com/airbytehq/airbyte/issues/30518
    [Fact]
    public async Task Unchanged_TOAST_value_is_never_null_and_the_warning_names_the_fix()
    {
        var large = new string('x', 100_000);
        using var database = new TestDatabase($"{Table}; ALTER TABLE t ALTER v SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, '{large}')");
        await using var stream = await database.StartAsync();

        Assert.Equal(
            ["Update t (1, unavailable)", "Update t (1, absent) (2, unavailable)"],
            stream.Run("UPDATE t SET id = 1; UPDATE t SET id = 2")
        );
        var fix = Assert.Single(stream.Warnings).Split("; run: ")[1];
        Assert.Equal([$"Update t (2, '{large}') (3, '{large}')"], stream.Run($"{fix}; UPDATE t SET id = 3"));
        Assert.Equal([$"Read t (3, '{large}')"], await stream.SnapshotAsync("t"));
    }

    [Fact]
    public async Task Partitions_appear_as_their_table_and_children_as_themselves()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY RANGE (id); CREATE TABLE low (v text, id int NOT NULL);
            ALTER TABLE t ATTACH PARTITION low FOR VALUES FROM (0) TO (10);
            CREATE TABLE parent (id int PRIMARY KEY); CREATE SCHEMA other; CREATE TABLE other.child () INHERITS (parent)
            """
        );
        await using var stream = await database.StartAsync();

        Assert.Equal(["parent", "t"], await stream.ListAsync());
        Assert.Equal(
            ["Insert t (1, 'a')", "Insert t (2, 'b')", "Delete t (1, absent)", "Insert t (11, 'a')"],
            stream.Run(
                "INSERT INTO t VALUES (1, 'a'), (2, 'b'); CREATE TABLE high PARTITION OF t DEFAULT; UPDATE t SET id = 11 WHERE id = 1;"
                    + "INSERT INTO other.child VALUES (1); UPDATE other.child SET id = 2"
            )
        );
        Assert.Equal(["Read t (2, 'b')", "Read t (11, 'a')"], await stream.SnapshotAsync("t"));
        Assert.Empty(await stream.SnapshotAsync("parent"));
    }

    [Fact]
    public async Task TOAST_value_is_not_null_if_a_partition_logs_less_than_its_table()
    {
        using var database = new TestDatabase(
            $"""
            {Table} PARTITION BY RANGE (id); ALTER TABLE t REPLICA IDENTITY FULL; CREATE TABLE p PARTITION OF t DEFAULT;
            ALTER TABLE p ALTER v SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, repeat('x', 9000))
            """
        );
        await using var stream = await database.StartAsync();
        await stream.ListAsync();

        Assert.EndsWith("(2, unavailable)", Assert.Single(stream.Run("UPDATE t SET id = 2")));
        Assert.Contains(stream.Warnings, warning => warning.EndsWith("""ALTER TABLE "public"."p" REPLICA IDENTITY FULL"""));
    }

    [Fact]
    public async Task Dropped_generated_and_excluded_columns_are_the_same_in_stream_and_snapshot()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE t (gone int, id int PRIMARY KEY, secret text, twice int GENERATED ALWAYS AS (2 * id) STORED);
            ALTER TABLE t DROP gone; CREATE TABLE bare (); ALTER TABLE bare REPLICA IDENTITY FULL
            """
        );
        database.Settings = database.Settings with { Tables = new TableFilter(@"public\..*", null, "public.t.secret,public.t.id") };
        await using var stream = await database.StartAsync();
        var row = database.MajorVersion >= 18 ? "(1, absent, 2)" : "(1, absent)";

        Assert.Equal([$"Insert t {row}", "Insert bare ()"], stream.Run("INSERT INTO t VALUES (1, 's'); INSERT INTO bare DEFAULT VALUES"));
        Assert.Equal([$"Read t {row}"], await stream.SnapshotAsync("t"));
        Assert.Equal(["Read bare ()"], await stream.SnapshotAsync("bare"));
    }

    [Fact]
    public async Task Hostile_names_are_quoted()
    {
        var name = new TableName("a\"; DROP TABLE t; --", "B'\\ @x $1 $$ /*.\t订");
        var (table, column) = (SqlText.Quote(name), SqlText.Quote(name.Name));
        using var database = new TestDatabase(
            $"""
            CREATE SCHEMA {SqlText.Quote(name.Schema)}; CREATE DOMAIN {column} AS text;
            CREATE TABLE {table} ({column} {column} PRIMARY KEY); CREATE PUBLICATION {column} FOR TABLE {table}
            """
        );
        foreach (var publication in new[] { null, name.Name })
        {
            database.Settings = database.Settings with { Tables = new TableFilter(".*") };
            database.Query($"TRUNCATE {table}");

            // Without a state, only the capture's own publication shows that the slot may be dropped.
            await TestStream.RetryAsync(() => database.Source.DeleteAsync(execute: true, null, default));
            database.ChangeSource(source => source with { Publication = publication });
            await using var stream = await database.StartAsync();

            Assert.Equal([name.Name], await stream.ListAsync());
            Assert.Equal(2, stream.Run($"INSERT INTO {table} VALUES ($k$'); \\$k$), ('z')").Length);
            await using var view = await stream.OpenViewAsync(name);
            await using var reader = (await view.ReadAsync(name, null, default))!;
            Assert.True(await reader.MoveNextAsync(default));
            await using var next = await stream.OpenViewAsync(name);
            Assert.Equal([$"Read {name.Name} ('z')"], await TestStream.ReadAsync(next, name, reader.GetKey()));
        }
    }

    [Fact]
    public void Derived_names_are_valid_and_distinct()
    {
        string[] names = ["shop", "Shop", "a-b", "a.b", "a_b", new('x', 200), new('x', 201)];
        var source = new SourceSettings
        {
            Kind = SourceKind.PostgreSql,
            Hosts = [],
            User = "u",
        };
        var settings = new CaptureSettings
        {
            Name = "shop",
            Source = source,
            Tables = new TableFilter("t"),
        };
        var objects = names.Select(name => new ObjectNames(settings with { Name = name })).ToList();

        Assert.Equal(["barnabas_shop", "barnabas_a_b_d44362d6"], [objects[0].Slot, objects[2].Slot]);
        Assert.All(objects, item => Assert.Matches("^[a-z0-9_]{1,63}$", item.Slot));
        Assert.Distinct(objects.Select(item => item.Slot));
        Assert.Distinct(objects.Select(item => item.Application[..Math.Min(item.Application.Length, 63)]));
        Assert.Throws<ConnectException>(() => new ObjectNames(settings with { Source = source with { Slot = "a b" } }));
    }
}
