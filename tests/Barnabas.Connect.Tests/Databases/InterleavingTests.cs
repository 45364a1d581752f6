using System.Text.Json.Nodes;
using Barnabas.Broker.Faults;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Messages;

namespace Barnabas.Connect.Tests.Databases;

/// <summary>Checks that the stream runs during a snapshot, and that no stale row follows a change.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class InterleavingTests
{
    private const int Rows = 200;

    [Theory]
    [InlineData(Engine.MariaDb, "PRIMARY KEY")]
    [InlineData(Engine.MySql, "")]
    [InlineData(Engine.PostgreSql, "")]
    public async Task Inserts_are_published_during_the_snapshot_of_a_table(Engine engine, string key)
    {
        await using var capture = await StartSnapshotAsync(engine, key);
        capture.Query("INSERT INTO big VALUES (0, 0)");
        await FinishAsync(capture);

        Assert.Matches("^(r )+c( r)+$", await capture.ReadOperationsAsync("big"));
        Assert.Equal(Rows + 1, (await capture.ReadAsync("big")).Count);
    }

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Update_of_a_table_ends_its_view_instead_of_waiting_for_the_snapshot(Engine engine)
    {
        await using var capture = await StartSnapshotAsync(engine, "PRIMARY KEY");
        capture.Query($"UPDATE big SET v = 1 WHERE id IN (1, {Rows}); DELETE FROM big WHERE id = {Rows - 1}");
        await FinishAsync(capture);

        Assert.Matches("u (r )*u (r )*d( r)+$", await capture.ReadOperationsAsync("big"));
        await capture.AssertReplayAsync("big", "id", "v");
    }

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Changes_of_a_table_without_a_key_do_not_wait_for_its_snapshot(Engine engine)
    {
        await using var capture = await StartSnapshotAsync(engine, "");
        capture.Query(
            $"""
            UPDATE big SET v = 1 WHERE id IN (1, {Rows}); INSERT INTO big VALUES ({Rows - 1}, 0); DELETE FROM big WHERE id = {Rows - 1};
            UPDATE big SET v = 2 WHERE id = {Rows}
            """
        );
        await FinishAsync(capture);

        Assert.Matches("^[^t]*u( r)+$", await capture.ReadOperationsAsync("big"));
        List<string> rows = [];
        foreach (var value in (await capture.ReadAsync("big")).Select(message => message.Value).OfType<JsonNode>())
        {
            Assert.True(value["before"] is not { } before || rows.Remove($"{before["id"]}|{before["v"]}"));
            rows.AddRange(value["after"] is { } after ? [$"{after["id"]}|{after["v"]}"] : []);
        }

        Assert.Equal(capture.Query("SELECT id, v FROM big").Order(), rows.Order());
    }

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Snapshot_whose_rows_stop_arriving_does_not_stall_the_stream(Engine engine)
    {
        var rows = string.Join(',', Enumerable.Range(1, Rows).Select(id => $"({id}, '{(id == Rows ? StallingRelay.Trigger : "early")}')"));

        // A start reads the last transaction of the binlog again, so that transaction must not contain the trigger.
        await using var capture = await LiveCapture.CreateAsync(
            engine,
            $"CREATE TABLE big (id int PRIMARY KEY, v text); INSERT INTO big VALUES {rows}; INSERT INTO marker VALUES (0)"
        );
        capture.Rig.Limits = capture.Rig.Limits with { StreamWaitMs = 20 };
        var source = capture.Settings.Source;
        await using var relay = new StallingRelay(source.Hosts[0].Port);
        capture.Settings = capture.Settings with { Source = source with { Hosts = [source.Hosts[0] with { Port = relay.Port }] } };
        await capture.Launch().Until(status => status.Snapshot.Rows == Rows - 1);

        await capture.PassMarkerAsync();
        relay.Resume();
        await capture.Instance.UntilStreaming();
        Assert.Equal(Rows, (await capture.ReadAsync("big")).Count);
        await capture.StopAsync();
    }

    private static async Task FinishAsync(LiveCapture capture)
    {
        await capture.PassMarkerAsync();
        capture.Rig.Broker.Faults.Clear();
        await capture.Instance.UntilStreaming();
    }

    /// <summary>Starts a capture whose snapshot is slow, because it commits each row and the broker delays each commit.</summary>
    private static async Task<LiveCapture> StartSnapshotAsync(Engine engine, string key)
    {
        var rows = string.Join(',', Enumerable.Range(1, Rows).Select(id => $"({id}, 0)"));
        var capture = await LiveCapture.CreateAsync(
            engine,
            $"CREATE TABLE big (id int {key}, v int); INSERT INTO big VALUES {rows};"
                + (engine == Engine.PostgreSql ? "ALTER TABLE big REPLICA IDENTITY FULL" : "")
        );
        capture.Rig.Limits = capture.Rig.Limits with { SplitAfterBytes = 1, StreamWaitMs = 20 };
        capture.Rig.Broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Delay = TimeSpan.FromMilliseconds(100) }, int.MaxValue);
        await capture.Launch().Until(status => status is { Phase: CapturePhase.Snapshot, Snapshot.Rows: > 0 });
        return capture;
    }
}
