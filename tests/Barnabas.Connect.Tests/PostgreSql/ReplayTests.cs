using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.PostgreSql;
using Barnabas.Connect.Tests.Pipeline;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Runs the source with the pipeline and a broker, and compares the topics with the tables.</summary>
[Collection(TestDatabase.Collection)]
public sealed class ReplayTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Topics_equal_the_tables_after_lost_connections_restarts_and_replaced_tables()
    {
        const string Columns = "(id int PRIMARY KEY, value text)";
        using var database = new TestDatabase($"CREATE TABLE a {Columns}; INSERT INTO a SELECT i, 'old' FROM generate_series(1, 2000) i");
        await using var rig = await PipelineRig.StartAsync();
        rig.Settings = database.Settings with { Kafka = rig.Settings.Kafka };
        rig.Limits = rig.Limits with { SplitAfterBytes = 100_000, DiscoveryIntervalMs = 50 };
        var instance = rig.Run(database.Source);
        await instance.Until(status => status.Sequence > 0);
        string[] changes =
        [
            "UPDATE a SET id = id + 10000, value = 'moved' WHERE id % 3 = 0; DELETE FROM a WHERE id % 7 = 0",
            $"CREATE TABLE b {Columns}; INSERT INTO b SELECT i, 'first' FROM generate_series(1, 500) i",
            "ALTER TABLE a ADD extra int; UPDATE a SET value = md5(value)",
            $"DROP TABLE b; CREATE TABLE b {Columns}; INSERT INTO b VALUES (600, 'second')",
            "INSERT INTO b VALUES (601, 'third'); UPDATE a SET value = 'last' WHERE id < 900",
        ];
        foreach (var (index, sql) in changes.Index())
        {
            var sequence = instance.Status.Sequence;
            database.Query(sql);
            await instance.Until(status => status.Sequence > sequence);
            if (index % 2 == 0)
            {
                database.Query(
                    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() "
                        + "AND application_name LIKE 'barnabas%'"
                );
            }
            else
            {
                await instance.StopAsync();
                instance = rig.Run(database.Source);
                await instance.Until(status => status.Sequence > 0);
            }
        }

        // The start of a session lists the tables, so the stream has requested every snapshot before it passes a later position.
        await instance.StopAsync();
        instance = rig.Run(database.Source);
        await instance.UntilStreaming();
        var end = LsnPosition.Parse(database.Query("SELECT txid_current(), pg_logical_emit_message(true, 'end', '')")[0].Split('|')[1]);
        await instance.Until(status => status.Phase == CapturePhase.Streaming && LsnPosition.Parse(status.Position!).Contains(end));
        var records = await rig.ReadAsync();

        foreach (var table in new[] { "a", "b" })
        {
            SortedDictionary<int, string> rows = [];
            foreach (var record in records.Where(record => record.Topic == $"{database.Name}.public.{table}"))
            {
                if (record.Op == "t")
                {
                    rows.Clear();
                }

                rows.Remove(record.Id);
                if (record.Text is { } text)
                {
                    rows[record.Id] = text;
                }
            }

            Assert.Equal(database.Query($"SELECT id, value FROM {table} ORDER BY id"), rows.Select(row => $"{row.Key}|{row.Value}"));
        }

        await instance.StopAsync();
    }
}
