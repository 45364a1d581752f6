using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Recovery;

namespace Barnabas.Tests.Log;

/// <summary>Tests the holes that a power failure leaves in unflushed data. The log has batches of two records, five per segment.</summary>
public sealed class PowerFailureTests : IDisposable
{
    private readonly LogFixture _fixture = new() { ClosesHoles = true };
    private readonly int _batchBytes;

    public PowerFailureTests()
    {
        _batchBytes = LogFixture.Batch(2, new Barnabas.Protocol.Records.BatchOptions(), valueBytes: 100).Length;
        _fixture.Config = LogConfig.Default with { SegmentBytes = _batchBytes * 5, IndexIntervalBytes = 0 };
        for (var i = 0; i < 10; i++)
        {
            _fixture.Append(2, valueBytes: 100);
        }

        Assert.Equal(20, _fixture.Append(2, valueBytes: 100).BaseOffset);
        _fixture.Log.Abandon();
    }

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData(3, 5, 6, 10)]
    [InlineData(1, 3, 2, 6)]
    [InlineData(0, 5, 0, 10)]
    [InlineData(0, 1, 0, 2)]
    public void Unflushed_zeros_are_removed_and_later_batches_stay_readable(int fromBatch, int toBatch, long first, long next)
    {
        Zero(0, fromBatch, toBatch);
        var opened = _fixture.Open(recoveryPoint: 0);
        Assert.Empty(opened.Report.CorruptRanges);
        Assert.Equal([new LostRecords(first, next)], opened.Report.Lost);
        Assert.Equal((toBatch - fromBatch) * _batchBytes, opened.Report.BytesTruncated);
        AssertReads(opened.Log.View, offset => offset < first || offset >= next);
        Assert.Equal(next, LogFixture.ReadAll(opened.Log.View, first)[0].BaseOffset);
        Assert.Equal(22, _fixture.Append(2).BaseOffset);

        // The file is now valid, so later restarts find nothing to repair.
        var reopened = _fixture.ReopenAfterCrash();
        Assert.Equal((0L, 0), (reopened.Report.BytesTruncated, reopened.Report.CorruptRanges.Count));
        AssertReads(reopened.Log.View, offset => offset < first || offset >= next);
        var clean = _fixture.ReopenClean();
        AssertReads(clean.Log.View, offset => offset < first || offset >= next);
    }

    [Fact]
    public void Missing_segment_tail_before_a_later_segment_is_skipped_and_reported()
    {
        using (var file = File.OpenWrite(_fixture.GetPath(0, ".log")))
        {
            file.SetLength(_batchBytes * 4);
        }

        var opened = _fixture.Open(recoveryPoint: 4);
        Assert.Equal([new LostRecords(8, 10)], opened.Report.Lost);
        Assert.Empty(opened.Report.CorruptRanges);
        AssertReads(opened.Log.View, offset => offset is < 8 or >= 10);
    }

    [Fact]
    public void Torn_tail_is_truncated_only_after_earlier_segments_are_synced()
    {
        var disk = new FailingDisk(new Barnabas.Broker.Platform.Disk.FileDisk());
        using var fixture = new LogFixture { Disk = disk, Config = _fixture.Config };
        for (var i = 0; i < 11; i++)
        {
            fixture.Append(2, valueBytes: 100);
        }

        fixture.Log.Abandon();
        using (var file = File.OpenWrite(fixture.GetPath(20, ".log")))
        {
            file.SetLength(_batchBytes - 1);
        }

        var changes = new List<string>();
        disk.Before = (operation, path) => changes.Add($"{operation} {Path.GetFileName(path)}");
        Assert.Equal(_batchBytes - 1, fixture.Open().Report.BytesTruncated);
        (string Operation, int BaseOffset)[] expected = [("sync", 0), ("sync", 10), ("sync", 20), ("cut", 20), ("sync", 20)];
        var directorySync = $"sync-directory {Path.GetFileName(fixture.Directory)}";
        Assert.Equal([.. expected.Select(change => $"{change.Operation} {change.BaseOffset:D20}.log"), directorySync], changes);
        fixture.Log.Abandon();
    }

    [Fact]
    public void Several_holes_are_closed_in_one_recovery()
    {
        Zero(0, 1, 2);
        Zero(0, 3, 4);
        Zero(10, 0, 1);
        var opened = _fixture.Open(recoveryPoint: 0);
        Assert.Equal([new(2, 4), new(6, 8), new(10, 12)], opened.Report.Lost);
        AssertReads(opened.Log.View, offset => offset is < 2 or (>= 4 and < 6) or (>= 8 and < 10) or >= 12);
    }

    [Fact]
    public void Flushed_data_is_never_removed()
    {
        Zero(0, 1, 2);
        Zero(0, 3, 4);
        var opened = _fixture.Open(recoveryPoint: 6);
        Assert.Equal([new LostRecords(6, 8)], opened.Report.Lost);
        var corruption = Assert.Single(opened.Report.CorruptRanges);
        Assert.Equal((2L, 4L), (corruption.FirstOffset, corruption.NextOffset));
        Assert.Equal(ErrorCode.CorruptMessage, opened.Log.View.Slice(2, 1 << 20, ReadLimit.LogEnd, true).ErrorCode);
        Assert.Equal([4L, 8, 10, 12, 14, 16, 18, 20], LogFixture.ReadAll(opened.Log.View, 4).Select(h => h.BaseOffset));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Replicated_log_is_truncated_at_the_first_unflushed_hole(bool isEndMissing)
    {
        _fixture.TruncatesAtHole = true;
        Zero(0, 1, 2);
        if (isEndMissing)
        {
            using var file = File.OpenWrite(_fixture.GetPath(0, ".log"));
            file.SetLength(_batchBytes * 3);
        }
        else
        {
            Zero(0, 3, 4);
        }

        var opened = _fixture.Open(recoveryPoint: 6);
        Assert.Equal((6L, 6L), (opened.Report.HoleOffset, opened.Log.LogEndOffset));
        Assert.Empty(opened.Report.Lost);
        Assert.Equal(2, Assert.Single(opened.Report.CorruptRanges).FirstOffset);
        Assert.False(File.Exists(_fixture.GetPath(10, ".log")));
        Assert.Equal(6, _fixture.Append(2).BaseOffset);
    }

    [Theory, InlineData(0, 2), InlineData(4, 4)]
    public void Follower_fetches_a_hole_again_from_the_log_start_offset_on(long logStart, long expected)
    {
        Zero(0, 1, 3);
        Assert.Equal(expected, _fixture.Open(logStart: logStart).Log.HoleOffset);
    }

    [Theory, InlineData(0, 22), InlineData(30, 30)]
    public void Follower_fetches_an_unconfirmed_gap_again_from_the_log_start_offset_on(long logStart, long expected)
    {
        _fixture.IsReplicated = true;
        _fixture.Open();
        _fixture.AppendVerbatim(LogFixture.Batch(2, new() { BaseOffset = 30, PartitionLeaderEpoch = 0 }));
        Assert.Equal(expected, _fixture.ReopenAfterCrash(logStart: logStart).Log.HoleOffset);
    }

    [Fact]
    public void High_watermark_is_not_inside_an_unconfirmed_gap()
    {
        _fixture.IsReplicated = true;
        _fixture.Open();
        _fixture.AppendVerbatim(LogFixture.Batch(2, new() { BaseOffset = 30, PartitionLeaderEpoch = 0 }));
        _fixture.Log.Abandon();
        var log = _fixture.Open(highWatermark: 25).Log;
        Assert.Equal((22L, 22L), (log.HoleOffset, log.View.HighWatermark));
    }

    [Fact]
    public void Hole_in_the_metadata_log_is_reported_as_corruption()
    {
        _fixture.ClosesHoles = false;
        Zero(0, 3, 5);
        var opened = _fixture.Open(recoveryPoint: 0);
        Assert.Empty(opened.Report.Lost);
        Assert.Single(opened.Report.CorruptRanges);
    }

    [Fact]
    public void Crash_while_closing_a_hole_is_recovered_at_the_next_start()
    {
        Zero(0, 3, 5);
        var path = _fixture.GetPath(0, ".log.tmp");
        File.WriteAllBytes(path, new byte[100]);
        var opened = _fixture.Open(recoveryPoint: 0);
        Assert.Equal([new LostRecords(6, 10)], opened.Report.Lost);
        Assert.False(File.Exists(path));
    }

    private void Zero(long segment, int fromBatch, int toBatch)
    {
        using var file = File.OpenWrite(_fixture.GetPath(segment, ".log"));
        file.Position = fromBatch * _batchBytes;
        file.Write(new byte[(toBatch - fromBatch) * _batchBytes]);
    }

    private static void AssertReads(LogView view, Predicate<long> exists)
    {
        var expected = Enumerable.Range(0, 11).Select(i => i * 2L).Where(offset => exists(offset));
        Assert.Equal(expected, LogFixture.ReadAll(view, 0).Select(h => h.BaseOffset).Where(offset => offset < 22));
    }
}
