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
            + (engine == Engine.PostgreSql ? "ALTER TABLE big REPLICA IDENTITY FULL" : ""));
        capture.Rig.Limits = capture.Rig.Limits with { SplitAfterBytes = 1, StreamWaitMs = 20 };
        capture.Rig.Broker.Faults.Add(ApiKey.EndTxn, new RequestFault { Delay = TimeSpan.FromMilliseconds(100) }, int.MaxValue);
        await capture.Launch().Until(status => status is { Phase: CapturePhase.Snapshot, Snapshot.Rows: > 0 });
        return capture;
    }
}
