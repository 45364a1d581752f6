using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Pipeline;

/// <summary>Runs the pipeline with each real source.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class DatabaseTests
{
    private static readonly string Setup =
        "CREATE TABLE a (id int PRIMARY KEY, value varchar(9)); CREATE TABLE log (id int, value varchar(9)); "
        + $"INSERT INTO a VALUES {GetRows(1, 400)}; INSERT INTO log VALUES {GetRows(1, 5)};";

    [Theory]
    [InlineData(MySqlFlavor.MariaDb)]
    [InlineData(MySqlFlavor.MySql)]
    public async Task Binlog_capture_replays_to_the_tables(MySqlFlavor flavor)
    {
        var database = new MySql.Source.TestDatabase(flavor, Setup);
        await RunAsync(database.Settings, database.Source, database.Run);
    }

    [Fact]
    public async Task PostgreSQL_capture_replays_to_the_tables()
    {
        using var database = new PostgreSql.TestDatabase(Setup + "ALTER TABLE log REPLICA IDENTITY FULL");
        await RunAsync(database.Settings, database.Source, database.Query);
    }

    private static string GetRows(int first, int count) => string.Join(',', Enumerable.Range(first, count).Select(id => $"({id}, 'old')"));

    /// <summary>Changes the tables during a snapshot of several views, restarts, and adds a table.</summary>
    private static async Task RunAsync(CaptureSettings settings, ISource source, Func<string, string[]> query)
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Settings = settings with { Kafka = rig.Settings.Kafka };
        rig.Limits = rig.Limits with { SplitAfterBytes = 30_000, ViewLifetimeMs = 0, CommitIntervalMs = 100, DiscoveryIntervalMs = 200 };
        var capture = rig.Run(source);
        await capture.Until(status => status.Commits > 0);
        for (var round = 1; round <= 4; round++)
        {
            query(
                $"UPDATE a SET value = 'v{round}' WHERE id % 3 = {round % 3}; DELETE FROM a WHERE id % 50 = {round}; "
                    + $"UPDATE a SET id = -id WHERE id = {390 + round}; INSERT INTO log VALUES (0, 'v{round}')"
            );
            if (round == 2)
            {
                await capture.StopAsync();
                capture = rig.Run(source);
            }
        }

        query($"CREATE TABLE added (id int PRIMARY KEY, value varchar(9)); INSERT INTO added VALUES {GetRows(1, 3)}");
        await capture.Until(status => status is { Phase: CapturePhase.Streaming, Snapshot.TablesDone: 3 });
        query("INSERT INTO a VALUES (1000, 'last')");
        List<Published> records = [];
        await Polling.Until(
            () => records.Exists(record => record.Text == "last"),
            async () =>
            {
                // A commit between the partitions' end offsets would look like a gap, so the sequence is checked after the stop.
                records = await rig.ReadUncheckedAsync();
            }
        );
        await capture.StopAsync();
        records = await rig.ReadAsync();
        foreach (var table in (string[])["a", "log", "added"])
        {
            Assert.Equal(
                query($"SELECT CONCAT(id, ' ', value) FROM {table}").Order(),
                PipelineRig.Replay(records, table).Select(row => $"{row.Key} {row.Value}").Order()
            );
        }
    }
}
