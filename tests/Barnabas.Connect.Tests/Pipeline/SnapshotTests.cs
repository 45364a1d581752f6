using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using static Barnabas.Connect.Tests.Pipeline.ScriptedDatabase;

namespace Barnabas.Connect.Tests.Pipeline;

public sealed class SnapshotTests
{
    private readonly ScriptedDatabase _database = new();

    [Fact]
    public async Task Rows_are_read_when_the_stream_has_reached_the_view()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 3);
        _database.BeforeView = () =>
        {
            _database.Commit(new Step(ChangeKind.Update, "a", 2, "first"));
            _database.Commit(new Step(ChangeKind.Update, "a", 2, "second"), new Step(ChangeKind.Delete, "a", 3));
            return true;
        };
        _database.BeforeRow = (id, _) =>
        {
            _database.Commit(new Step(ChangeKind.Update, "a", id, "after the view"));
            return Task.CompletedTask;
        };
        await rig.RunCaughtUp(_database);
        Assert.Equal("u2 u2 d3 - r1 r2 u1 u2", await rig.ReadTextAsync());
        await rig.AssertReplayEquals(_database, "a");
    }

    [Fact]
    public async Task Interrupted_snapshot_resumes_after_the_stored_key()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 1500 };
        _database.Load("a", 30);
        FailOnceBefore(20);
        await rig.RunCaughtUp(_database);
        Assert.Equal(Enumerable.Range(1, 30).Select(id => $"r{id}"), (await rig.ReadAsync()).Select(record => $"{record}"));
    }

    [Fact]
    public async Task Interrupted_table_without_a_key_starts_again_after_a_truncation()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 1, ViewLifetimeMs = 0 };
        _database.Load("log", 3);
        FailOnceBefore(3);
        await rig.RunCaughtUp(_database);
        Assert.Equal("r1 r2 t r1 r2 r3", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Streamed_row_of_a_table_without_a_key_is_not_duplicated_by_its_snapshot()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("log", 1);
        _database.BeforeView = () =>
        {
            _database.Commit(Insert("log", 2));
            return true;
        };
        await rig.RunCaughtUp(_database);
        Assert.Equal("c2 t r1 r2", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Expired_view_is_replaced_and_the_progress_is_reported()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 1, ViewLifetimeMs = 0 };
        _database.Load("a", 4);
        var resume = new TaskCompletionSource();
        _database.BeforeRow = (id, cancellationToken) => id == 4 ? resume.Task.WaitAsync(cancellationToken) : Task.CompletedTask;
        var capture = rig.Run(_database);
        await capture.Until(status => status.Snapshot == new Capture.Pipeline.SnapshotProgress(0, 1, "db.a", 3, 4));
        resume.SetResult();
        await capture.Until(status => status.Snapshot.TablesPending == 0 && _database.OpenViews == 0);
        Assert.Equal(("r1 r2 r3 r4", 5), (await rig.ReadTextAsync(), _database.Views));
    }

    [Fact]
    public async Task View_that_the_stream_does_not_reach_is_closed()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { ViewWaitMs = 50 };
        var capture = await rig.RunCaughtUp(_database);
        _database.BeforeStep = (_, cancellationToken) => Task.Delay(Timeout.Infinite, cancellationToken);
        _database.BeforeView = () =>
        {
            _database.Commit(Insert("a", 2));
            return true;
        };
        _database.Load("a", 1);
        await capture.Until(_ => _database.Views > 0 && _database.OpenViews == 0);
        Assert.Equal(0, capture.Status.Sequence);
    }

    [Fact]
    public async Task Busy_table_does_not_hold_up_the_stream()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 1);
        _database.BeforeView = () => false;
        var capture = rig.Run(_database);
        await capture.Until(status => status.Snapshot.TablesPending == 1);
        _database.Commit(Insert("a", 2));
        await capture.Until(status => status.Position == "1");
        _database.BeforeView = null;
        await capture.UntilCaughtUp(_database);
        Assert.Equal("c2 r1 r2", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Added_table_is_read_and_a_returning_table_is_replaced()
    {
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(_database);
        _database.Load("a", 2);
        await capture.Until(status => status.Snapshot.TablesDone == 1);
        _database.Drop("a");
        await capture.Until(status => status.Snapshot.TablesDone == 0);
        _database.Load("a", 1);
        await capture.Until(status => status.Snapshot.TablesDone == 1);
        Assert.Equal("r1 r2 t r1", await rig.ReadTextAsync());
    }

    [Theory]
    [InlineData("CREATE TABLE a (id int)", "ddl c1")]
    [InlineData("create table if not exists a (id int)", "ddl c1 r1")]
    [Trait("Category", "Slow")]
    public async Task Table_needs_no_snapshot_only_if_the_stream_proves_its_creation(string sql, string expected)
    {
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(_database);
        _database.Commit(new Step(ChangeKind.Ddl, "a", Value: sql), Insert("a", 1));
        await capture.Until(status => status is { Position: "1", Snapshot.TablesDone: 1 });
        Assert.Equal(expected, await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Requests_of_the_operator_and_of_the_source_replace_the_rows_once()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 1);
        var capture = await rig.RunCaughtUp(_database);
        await rig.Control.RequestSnapshotAsync(["db.a"], default);
        await capture.Until(status => status is { Sequence: >= 3, Snapshot.TablesPending: 0 });
        _database.Commit(new Step(ChangeKind.Ddl, "", Call: sink => sink.RequestSnapshot(new("db", "a"), SnapshotCause.RowsChanged)));
        await capture.UntilCaughtUp(_database);
        await capture.StopAsync();

        capture = await rig.RunCaughtUp(_database);
        _database.Commit(Insert("a", 2));
        await capture.UntilCaughtUp(_database);
        Assert.Equal("r1 t r1 t r1 c2", await rig.ReadTextAsync());
        var unknown = await Assert.ThrowsAsync<ConnectException>(() => rig.Control.RequestSnapshotAsync(["a"], default));
        Assert.EndsWith("has no table a. Did you mean db.a?", unknown.Message);
    }

    [Fact]
    public async Task Snapshot_never_reads_only_requested_tables()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Settings = rig.Settings with { Snapshot = SnapshotMode.Never };
        _database.Load("a", 1);
        _database.Load("b", 5);
        var capture = await rig.RunCaughtUp(_database);
        _database.Commit(Insert("a", 2));
        await capture.UntilCaughtUp(_database);
        await capture.StopAsync();
        await rig.Control.RequestSnapshotAsync(["db.a"], default);
        await rig.Run(_database).Until(status => status is { Sequence: >= 4, Snapshot.TablesPending: 0 });
        Assert.Equal("c2 t r1 r2", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Delete_waits_for_the_snapshot_of_its_table_and_the_lag_shows_it()
    {
        await using var rig = await PipelineRig.StartAsync();
        rig.Limits = rig.Limits with { SplitAfterBytes = 1 };
        _database.Load("a", 2);
        var resume = new TaskCompletionSource();
        _database.BeforeRow = (id, cancellationToken) => id == 2 ? resume.Task.WaitAsync(cancellationToken) : Task.CompletedTask;
        var capture = rig.Run(_database);
        await capture.Until(status => status.Snapshot.Rows == 1);
        _database.Commit(new Step(ChangeKind.Delete, "a", 2));
        await capture.Until(status => status.LagMs > 100);
        resume.SetResult();
        await capture.UntilCaughtUp(_database);
        Assert.Equal("r1 r2 d2 -", await rig.ReadTextAsync());
    }

    [Fact]
    public async Task Stream_does_not_wait_for_a_view_to_open_and_the_overtaken_view_is_not_read()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("a", 1);
        var opened = new TaskCompletionSource();
        _database.AfterView = () => opened.Task;
        var capture = rig.Run(_database);
        await capture.Until(_ => _database.Views == 1);
        _database.Commit(new Step(ChangeKind.Update, "a", 1, "new"));
        await capture.Until(status => status.Position == "1");
        opened.SetResult();
        await capture.UntilCaughtUp(_database);
        await rig.AssertReplayEquals(_database, "a");
    }

    [Fact]
    public void Changes_that_have_overtaken_a_view_wait_for_each_opening_until_a_view_is_read()
    {
        var guard = new Capture.Pipeline.ViewGuard(new() { StreamWaitMs = 600_000 });
        var change = new Change { Kind = ChangeKind.Update, Table = new Table(new("db", "a"), [], []) };
        bool WaitsForOpening()
        {
            guard.End();
            guard.Begin([change.Table.Name]);
            return guard.GetWaitMs(change, "t5") > 0;
        }

        Assert.False(WaitsForOpening());
        var position = _database.ParsePosition("1");
        guard.SetView(position, position);

        // The first of these two openings fails, as it does while long transactions overlap.
        Assert.True(WaitsForOpening());
        Assert.True(WaitsForOpening());
        guard.SetView(position, position);
        guard.StartReading(change.Table);

        Assert.True(WaitsForOpening());
        Assert.False(WaitsForOpening());
    }

    [Fact]
    public async Task Snapshot_without_a_key_that_lacks_the_old_row_of_a_change_starts_again()
    {
        await using var rig = await PipelineRig.StartAsync();
        _database.Load("log", 2);
        var resume = new TaskCompletionSource();
        _database.BeforeRow = (id, cancellationToken) => id == 2 ? resume.Task.WaitAsync(cancellationToken) : Task.CompletedTask;
        var capture = rig.Run(_database);
        await capture.Until(status => status.Snapshot.Rows == 1);

        // The scripted old row has another value than the table's row.
        _database.Commit(new Step(ChangeKind.Delete, "log", 2));
        await capture.Until(status => status.Position == "1");
        resume.SetResult();
        await capture.UntilCaughtUp(_database);
        Assert.EndsWith("r2 t r1", await rig.ReadTextAsync());
        Assert.Contains(capture.Warnings, warning => warning.Contains("contradicts"));
    }

    [Fact]
    public void Counts_of_hashes_are_exact_beyond_the_memory_limit()
    {
        using var counts = new Capture.Pipeline.HashCounts(runLength: 7);
        var expected = new long[50];
        var random = new Random(1);
        for (var i = 0; i < 500; i++)
        {
            var (hash, count) = (random.Next(40), random.Next(-1, 3));
            counts.Add((ulong)hash << 58, count);
            expected[hash] += count;
        }

        Assert.Equal(expected, Enumerable.Range(0, 50).Select(hash => counts.Get((ulong)hash << 58)));
    }

    private void FailOnceBefore(int row) =>
        _database.BeforeRow = (id, _) =>
        {
            if (id != row)
            {
                return Task.CompletedTask;
            }

            _database.BeforeRow = null;
            throw new SourceUnavailableException("the connection broke");
        };
}
