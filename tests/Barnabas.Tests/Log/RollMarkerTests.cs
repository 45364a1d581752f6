using Barnabas.Log.Recovery;
using Barnabas.Log.Retention;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Log;

/// <summary>Tests that the recovery of a compacted log distinguishes a segment's lost end from the gaps of compaction.</summary>
public sealed class RollMarkerTests : IDisposable
{
    private readonly CompactedLog _log = new();
    private readonly long _firstBatchBytes;

    public RollMarkerTests()
    {
        (Fixture.TruncatesAtHole, Fixture.ClosesHoles) = (true, true);
        _log.Append("a=1");
        _firstBatchBytes = _log.View.SizeBytes;
        _log.Append("b=1");
        _log.Roll();
    }

    private LogFixture Fixture => _log.Fixture;

    private string[] Markers => Directory.GetFiles(Fixture.Directory, "*.unflushed.deleted");

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData(false, false), InlineData(true, false), InlineData(true, true)]
    public void Replicated_log_ends_where_an_unflushed_segment_lost_its_last_batch(bool hasLaterBatch, bool crashesBefore)
    {
        if (hasLaterBatch)
        {
            _log.Append("c=1");
        }

        if (crashesBefore)
        {
            Fixture.ReopenAfterCrash();
        }

        Assert.Equal(1, LoseLastBatch().Log.LogEndOffset);
        Assert.Empty(Markers);
    }

    [Fact]
    public void Only_replica_keeps_the_later_batches_and_reports_the_loss()
    {
        Fixture.TruncatesAtHole = false;
        _log.Append("c=1");
        Assert.Equal([new LostRecords(1, 2)], LoseLastBatch().Report.Lost);
        Assert.Equal([0, 2], _log.Batches().Select(batch => batch.BaseOffset));
    }

    [Fact]
    public void Cleaned_segment_above_the_checkpointed_recovery_point_is_kept()
    {
        Fixture.Config = _log.Log.Config = Fixture.Config with { SegmentBytes = (int)_firstBatchBytes * 2 };
        _log.Append("b=2");
        _log.Roll();
        _log.CleanAll();
        Assert.Equal(_firstBatchBytes, new FileInfo(Fixture.GetPath(0, ".log")).Length);
        Assert.Equal(3, Fixture.ReopenAfterCrash().Log.LogEndOffset);
    }

    [Fact]
    public void Replicated_gap_after_a_truncation_is_kept()
    {
        _log.Log.TruncateTo(1);
        Assert.Empty(Markers);
        _log.Log.Config = Fixture.Config with { SegmentBytes = (int)_firstBatchBytes };
        Fixture.AppendVerbatim(CompactedLog.Batch(new BatchOptions { BaseOffset = 7 }, Fixture.NowMs, "c=1"));
        Assert.True(File.Exists(Fixture.GetPath(7, ".log")));
        Assert.Equal(8, Fixture.ReopenAfterCrash().Log.LogEndOffset);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Marker_is_deleted_with_its_segment(bool isRetention)
    {
        Assert.Single(Markers);
        if (isRetention)
        {
            _log.Log.AdvanceLogStart(2);
            var job = _log.Log.Delete(RetentionPlan.Create(_log.View, Fixture.Config, Fixture.NowMs)!, Fixture.NowMs)!;
            job.Rename();
            job.Remove();
        }
        else
        {
            _log.Log.TruncateFully(9, Fixture.NowMs);
        }

        Assert.Empty(Markers);
    }

    private OpenedLog LoseLastBatch()
    {
        _log.Log.Abandon();
        using (var file = File.OpenWrite(Fixture.GetPath(0, ".log")))
        {
            file.SetLength(_firstBatchBytes);
        }

        return Fixture.Open();
    }
}
