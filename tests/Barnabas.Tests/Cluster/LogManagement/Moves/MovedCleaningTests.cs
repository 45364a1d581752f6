using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Compaction;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks a log's first dirty offset before and after a move.</summary>
public sealed class MovedCleaningTests : IDisposable
{
    private readonly MovesFixture _fixture = new()
    {
        Config = LogConfig.Default with
        {
            Cleanup = CleanupPolicy.Compact,
            SegmentBytes = 500,
            IndexIntervalBytes = 100,
            FileDeleteDelayMs = 0,
        },
    };

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Log_is_not_compacted_during_its_move_and_keeps_its_first_dirty_offset()
    {
        _fixture.CreateTopic("t");
        Write();
        Clean();
        var cleanedBefore = _fixture.Find()!.View.FirstDirtyOffset;
        Assert.InRange(cleanedBefore, 1, 24);
        Write();
        _fixture.MoveUntilAssigning(_fixture.B);
        Assert.Null(Begin());
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.Equal(cleanedBefore, _fixture.Find()!.View.FirstDirtyOffset);
    }

    [Fact]
    public void Compaction_that_began_before_a_move_changes_nothing_and_resumes_after_a_cancellation()
    {
        _fixture.CreateTopic("t");
        Write();
        using var job = Begin()!;
        _fixture.MoveUntilAssigning(_fixture.B);
        while (job.Step(4096) != CompactionStep.Cleaned) { }

        Assert.Null(_fixture.Find()!.Log.Compaction.Swap(job));
        job.Dispose();
        Assert.Equal(ErrorCode.None, _fixture.RequestMove(_fixture.A));
        _fixture.Respond();
        _fixture.Advance(1);
        using var next = Begin();
        Assert.NotNull(next);
    }

    private void Write()
    {
        for (var i = 0; i < 8; i++)
        {
            string[] records = [$"a={i}", $"b={i}", $"c={i}{new string('.', 50)}"];
            var batch = CompactedLog.Batch(new BatchOptions(), _fixture.Host.WallMs, records);
            Assert.Equal(ErrorCode.None, _fixture.Append(_fixture.Find()!, batch));
        }

        _fixture.Pump();
    }

    private CompactionJob? Begin()
    {
        var log = _fixture.Find()!.Log;
        CompactedLog.Flush(log);
        var order = new CompactionOptions(_fixture.Config, _fixture.Host.WallMs, CompactedLog.Small, new KeyHash(1, 2));
        return log.Compaction.Begin(CompactionPlan.Create(log.View, _fixture.Config, _fixture.Host.WallMs)!, order);
    }

    private void Clean() => MovesFixture.OnShard(_fixture.Find()!, () =>
        {
            using var job = Begin()!;
            CompactedLog.Run(_fixture.Find()!.Log, job);
        });
}
