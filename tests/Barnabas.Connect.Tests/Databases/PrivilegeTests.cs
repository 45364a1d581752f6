using Barnabas.Connect.Capture.Config;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that a snapshot waits for a missing privilege.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class PrivilegeTests
{
    [Theory]
    [InlineData(Engine.MariaDb, "SELECT ON orders")]
    [InlineData(Engine.MySql, "LOCK TABLES ON *")]
    [InlineData(Engine.PostgreSql, "SELECT ON orders")]
    public async Task Pending_snapshot_of_an_unreadable_table_is_reported_and_waits_across_a_restart(Engine engine, string privilege)
    {
        await using var capture = await LiveCapture.CreateAsync(
            engine,
            "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1), (2)"
        );
        var (user, source) = ($"reader_{capture.Settings.Name}", capture.Settings.Source);
        capture.Query(
            engine == Engine.PostgreSql
                ? $"CREATE ROLE {user} LOGIN REPLICATION PASSWORD '{source.Password}'; CREATE PUBLICATION theirs FOR ALL TABLES"
                : $"CREATE USER {user} IDENTIFIED BY '{source.Password}'; "
                    + $"GRANT REPLICATION SLAVE, REPLICATION CLIENT, RELOAD ON *.* TO {user}"
        );
        capture.Query($"GRANT SELECT ON marker TO {user}; GRANT SELECT ON orders TO {user}; GRANT {privilege} TO {user}");
        capture.Settings = capture.Settings with
        {
            Snapshot = SnapshotMode.Once,
            Source = source with { User = user, Publication = engine == Engine.PostgreSql ? "theirs" : null },
        };
        await capture.StartAsync();
        await capture.StopAsync();
        capture.Query($"REVOKE {privilege} FROM {user}");
        await capture.RequestSnapshotAsync("orders");

        for (var run = 0; run < 2; run++)
        {
            await capture.Launch().Until(status => status.Snapshot.TablesPending == 1);
            await capture.UntilToleratedAsync(errors => errors.Contains($"the snapshot of {capture.Schema}.orders waits"));
            await capture.PassMarkerAsync();
            await (run == 0 ? capture.StopAsync() : Task.CompletedTask);
        }

        capture.Query($"GRANT {privilege} TO {user}");
        await capture.UntilToleratedAsync(errors => errors == "");
        await capture.SyncAsync();
        Assert.Equal("r r t r r", await capture.ReadOperationsAsync("orders"));
    }
}
