using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks the views from which snapshots are read.</summary>
[Collection(TestDatabase.Collection)]
public sealed class SnapshotTests
{
    private static readonly TableName T = new("public", "t");

    [Fact]
    public async Task View_shows_exactly_the_transactions_before_its_position_under_concurrent_writes()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)");
        await using var stream = await database.StartAsync();
        List<SourcePosition> commits = [];
        stream.OnChange = _ =>
        {
            commits.Add(stream.Checkpoint.Position);
            return default;
        };
        using var stop = new CancellationTokenSource();
        var writer = Task.Run(async () =>
        {
            using var session = database.Begin("COMMIT");
            for (; !stop.IsCancellationRequested; await Task.Delay(1))
            {
                session.Run("UPDATE t SET n = n + 1");
            }
        });
        List<(SourcePosition Position, string Row)> views = [];
        while (views.DistinctBy(view => view.Row).Count() < 5 && !writer.IsCompleted)
        {
            await using var view = await stream.OpenViewAsync(T);
            views.Add((view.Position, Assert.Single(await TestStream.ReadAsync(view, T))));
        }

        await stop.CancelAsync();
        await writer;
        stream.Run();

        Assert.All(views, view => Assert.Equal($"Read t (1, {commits.Count(commit => !commit.Contains(view.Position))})", view.Row));
    }

    [Fact]
    public async Task Idle_stream_reaches_the_position_of_a_view()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2); ANALYZE t");
        await using var stream = await database.StartAsync();
        await using var view = await stream.OpenViewAsync(T, new TableName("public", "missing"));

        stream.WaitUntil(() => stream.Checkpoint.Position.Contains(view.Position));

        Assert.Null(await view.ReadAsync(new TableName("public", "missing"), null, default));
        Assert.Equal(2, (await view.ReadAsync(T, null, default))!.EstimatedRows);
    }

    [Theory]
    [InlineData("b, a", "a int, b text", @"(2, 'a'), (1, E'b\t\\'), (2, E'b\t\\'), (1, 'c''')")]
    [InlineData(
        "a, b",
        "a bytea, b timestamptz",
        @"('\x00', 'infinity'), ('\x5c', '0044-03-15 BC'), ('\x5c', '2024-01-01'), ('\xff', 'epoch')"
    )]
    [InlineData("a, b", "a text[], b float8", """('{"\""}', 0.3), ('{"\""}', 0.30000000000000004), ('{"\""}', 'NaN'), ('{b}', 0)""")]
    [InlineData("a", "a citext", "('a'), ('B'), ('c'), ('D')")]
    [InlineData("a, b", "a citext, b int", "('a', 1), ('B', 1), ('b', 2), ('C', 0)")]
    public async Task Reading_resumes_after_each_stored_key(string key, string columns, string rows)
    {
        using var database = new TestDatabase(
            $"CREATE EXTENSION citext; CREATE TABLE t ({columns}, PRIMARY KEY ({key})); INSERT INTO t VALUES {rows}"
        );
        await using var stream = await database.StartAsync();
        await using var view = await stream.OpenViewAsync(T);
        List<(string Key, string Row)> all = [];
        await using (var reader = (await view.ReadAsync(T, null, default))!)
        {
            while (await reader.MoveNextAsync(default))
            {
                all.Add((reader.GetKey(), RowText.Describe(reader.Current)));
            }
        }

        Assert.Equal(4, all.Count);
        for (var i = 0; i < all.Count; i++)
        {
            Assert.Equal(all.Skip(i + 1).Select(item => item.Row), await TestStream.ReadAsync(view, T, all[i].Key));
        }
    }

    [Fact]
    public async Task Abandoned_reader_releases_its_locks_and_a_changed_key_restarts_the_table()
    {
        using var database = new TestDatabase(
            """
            CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t SELECT i, repeat('x', 1000000) FROM generate_series(1, 30) i
            """
        );
        await using var stream = await database.StartAsync();
        string key;
        await using (var view = await stream.OpenViewAsync(T))
        {
            await using var reader = (await view.ReadAsync(T, null, default))!;
            Assert.True(await reader.MoveNextAsync(default));
            key = reader.GetKey();
        }

        database.Query($"SET lock_timeout = {Polling.Limit.TotalMilliseconds}; ALTER TABLE t DROP v, ALTER id TYPE text");
        await using var next = await stream.OpenViewAsync(T);

        Assert.Equal(30, (await TestStream.ReadAsync(next, T, key)).Length);
    }

    [Fact]
    public async Task Table_that_is_rewritten_between_snapshot_and_lock_does_not_appear_empty()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 2)");
        await using var stream = await database.StartAsync();

        // The view's lock queues behind an exclusive one. The slot would wait for a transaction ID, which LOCK assigns, so the lock is
        // taken by a transaction that starts after the slot's last wait: each of the first two ends only when the slot waits for it.
        using var first = database.Begin("SELECT txid_current()");
        var snapshot = Task.Run(() => stream.SnapshotAsync("t"));
        WaitForBlocked("transactionid");
        using var second = database.Begin("SELECT txid_current()");
        first.Run("COMMIT");
        WaitForBlocked("transactionid");
        using var rewrite = database.Begin("ALTER TABLE t ALTER v TYPE text");
        second.Run("COMMIT");
        WaitForBlocked("relation");
        rewrite.Run("COMMIT");

        Assert.Equal(["Read t (1, '2')"], await snapshot);

        // On a slow host an attempt times out, and the next one waits for the rewrite itself.
        void WaitForBlocked(string type) =>
            Polling.Until(() =>
                !stream.Warnings.IsEmpty
                || database.Query(
                    $"SELECT 1 FROM pg_locks WHERE locktype = '{type}' AND NOT granted AND cardinality(pg_blocking_pids(pid)) > 0"
                )
                    is not []
            );
    }

    [Fact]
    public async Task Row_level_security_fails_a_snapshot_instead_of_hiding_rows()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)");
        database.UseNewUser("REPLICATION");
        database.Query($"ALTER TABLE t OWNER TO {database.Name}; GRANT CREATE ON DATABASE {database.Name} TO {database.Name}");
        await using var stream = await database.StartAsync();
        database.Query("ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY");
        TableName[] tables = [new("public", "t")];

        var failure = await Assert.ThrowsAsync<ConnectException>(() => stream.Session.OpenSnapshotAsync(tables, default));

        Assert.Contains("row-level security", failure.Message);
        Assert.Contains("row-level security", Assert.Single(await stream.Session.FindUnreadableAsync(tables, default)).Value.Problem);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Open_transaction_postpones_a_view_with_a_warning()
    {
        using var database = new TestDatabase("CREATE TABLE t (id int PRIMARY KEY)");
        await using var stream = await database.StartAsync();
        using var open = database.Begin("INSERT INTO t VALUES (1)");

        Assert.Null(await stream.Session.OpenSnapshotAsync([T], default));

        stream.WaitUntil(() => stream.Warnings.Any(warning => warning.Contains("waits for open write transactions")));
        open.Run("COMMIT");
        Assert.Equal(["Read t (1)"], await stream.SnapshotAsync("t"));
    }
}
