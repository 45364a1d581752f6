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
            Cleanup = CleanupPolicy.Compact, SegmentBytes = 500, IndexIntervalBytes = 100, FileDeleteDelayMs = 0,
        },
    };

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Records_compacted_after_they_were_copied_are_dirty_in_the_moved_log()
    {
        _fixture.CreateTopic("t");
        Write();
        Clean();
        var cleanedBefore = _fixture.Find()!.View.FirstDirtyOffset;
        Assert.InRange(cleanedBefore, 1, 24);
        Write();
        _fixture.MoveUntilAssigning(_fixture.B);
        Clean();
        Assert.True(_fixture.Find()!.View.FirstDirtyOffset > cleanedBefore);
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal((0, "t-0"), (_fixture.ListDirectory("a").Length, _fixture.ListDirectory("b").Single()));
        Assert.Equal(cleanedBefore, _fixture.Find()!.View.FirstDirtyOffset);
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

    private void Clean() => MovesFixture.OnShard(_fixture.Find()!, () =>
    {
        var log = _fixture.Find()!.Log;
        CompactedLog.Flush(log);
        var order = new CompactionOptions(_fixture.Config, _fixture.Host.WallMs, CompactedLog.Small, new KeyHash(1, 2));
        using var job = log.Compaction.Begin(CompactionPlan.Create(log.View, _fixture.Config, _fixture.Host.WallMs)!, order)!;
        CompactedLog.Run(log, job);
    });
}
