using Barnabas.Broker.Faults;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Runtime;
using Barnabas.Connect.Tests.Copying;
using Barnabas.Messages;

namespace Barnabas.Connect.Tests.Pipeline;

/// <summary>Checks that a backlog shares commits, although each commit takes longer than the commit interval.</summary>
public sealed class SlowCommitTests
{
    private const int Backlog = 50;

    private static readonly RequestFault SlowCommit = new() { Delay = TimeSpan.FromMilliseconds(300) };

    [Theory, InlineData(0), InlineData(1)]
    [Trait("Category", "Slow")]
    public async Task Capture_with_slow_commits_batches_database_transactions(int capturedRows)
    {
        var database = new ScriptedDatabase("a");
        await using var rig = await PipelineRig.StartAsync();
        var capture = await rig.RunCaughtUp(database);
        rig.Broker.Faults.Add(ApiKey.EndTxn, SlowCommit, int.MaxValue);

        // The first transaction outlasts the intervals, so that a commit starts before the others are read.
        database.Commit(new Step(ChangeKind.Ddl, "", Call: _ => Thread.Sleep(50)));
        for (var id = 1; id <= Backlog; id++)
        {
            database.Commit(ScriptedDatabase.Inserts("a", id, capturedRows));
        }

        await capture.UntilCaughtUp(database);
        Assert.InRange(int.MaxValue - rig.Broker.Faults.Pending, 1, Backlog / 2);
        Assert.Equal(Enumerable.Range(1, Backlog * capturedRows), (await rig.ReadAsync()).Select(record => record.Id));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Mirror_with_slow_commits_batches_partitions()
    {
        await using var rig = await MirrorRig.StartAsync();
        rig.Limits = rig.Limits with { IdleIntervalMs = int.MaxValue, StatusIntervalMs = int.MaxValue };
        await rig.East.CreateAsync("orders", Backlog);
        for (var partition = 0; partition < Backlog; partition++)
        {
            await rig.East.WriteAsync("orders", ["v"], partition);
        }

        rig.West.Broker.Faults.Add(ApiKey.EndTxn, SlowCommit, int.MaxValue);
        var mirror = rig.Run();
        await mirror.UntilCopied(Backlog);
        Assert.InRange(int.MaxValue - rig.West.Broker.Faults.Pending, 1, Backlog / 2);
    }

    [Theory, InlineData(0, 0), InlineData(300, 300), InlineData(30_000, 1000)]
    public void Pause_is_as_long_as_the_commit_up_to_a_limit(long commitMs, long pauseMs)
    {
        var pacer = new CommitPacer();
        pacer.Start(5000);
        pacer.End(5000 + commitMs);
        Assert.Equal(5000 + commitMs + pauseMs, pacer.PauseEndsMs);
    }
}
