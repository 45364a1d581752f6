using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log;
using Barnabas.Log.Retention;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Log;

/// <summary>Tests that a log rolls back an append that hits a full disk, and accepts appends again once space is available.</summary>
public sealed class RewindTests
{
    [Theory, InlineData(0), InlineData(40), InlineData(100_000)]
    public void Append_to_a_full_disk_is_rolled_back(int bytesThrough)
    {
        var disk = new FaultyDisk(new FileDisk()) { PartialWriteBytes = bytesThrough };
        using var fixture = new LogFixture { Disk = disk };
        fixture.Append(3, Producer(0));
        var length = new FileInfo(fixture.GetPath(0, ".log")).Length;
        disk.Before = (call, path) => FailIf(call == "write", path);
        Assert.Throws<DiskFullException>(() => fixture.Append(2, Producer(3)));
        Assert.True(fixture.Log.IsFailed);

        disk.Before = null;
        fixture.Log.Rewind();
        Assert.Equal((3L, length), (fixture.Log.LogEndOffset, new FileInfo(fixture.GetPath(0, ".log")).Length));

        // The producer may resend the failed batch, but may not skip it.
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, fixture.Append(1, Producer(5)).ErrorCode);
        Assert.Equal((ErrorCode.None, 3L), GetOutcome(fixture.Append(2, Producer(3))));
        Assert.Equal((ErrorCode.None, 3L), GetOutcome(fixture.Append(2, Producer(3))));
        Assert.Equal([3, 2], LogFixture.ReadAll(fixture.Log.View, 0).Select(h => h.RecordCount));
        fixture.ReopenAfterCrash();
        Assert.Equal([3, 2], LogFixture.ReadAll(fixture.Log.View, 0).Select(h => h.RecordCount));
    }

    [Theory, InlineData("create", false), InlineData("reserve", true), InlineData("write", false)]
    public void Roll_on_a_full_disk_leaves_no_segment_file(string call, bool preallocates)
    {
        var disk = new FaultyDisk(new FileDisk());
        using var fixture = new LogFixture
        {
            Disk = disk,
            Config = LogConfig.Default with { SegmentBytes = 550, Preallocate = preallocates },
        };
        fixture.Append(3);
        disk.Before = (now, path) => FailIf(now == call && path.EndsWith("3.log", StringComparison.Ordinal), path);
        Assert.Throws<DiskFullException>(() => fixture.Append(2, valueBytes: 200));
        disk.Before = null;
        fixture.Log.Rewind();

        // This batch fits in the first segment. A leftover file with base offset 3 would hide it.
        fixture.Append(1);
        fixture.Append(2, valueBytes: 200);
        Assert.Equal([3, 1, 2], LogFixture.ReadAll(fixture.Log.View, 0).Select(h => h.RecordCount));
        fixture.Log.BeginFlush(includeActive: true).Run();
        fixture.ReopenClean();
        Assert.Equal([3, 1, 2], LogFixture.ReadAll(fixture.Log.View, 0).Select(h => h.RecordCount));
        fixture.ReopenAfterCrash();
        Assert.Equal([3, 1, 2], LogFixture.ReadAll(fixture.Log.View, 0).Select(h => h.RecordCount));
    }

    [Theory, InlineData(2), InlineData(4), InlineData(7)]
    public void Retries_of_batches_before_a_snapshot_are_duplicates_after_a_rewind(int stored)
    {
        var disk = new FaultyDisk(new FileDisk());
        using var fixture = new LogFixture { Disk = disk };
        for (var sequence = 0; sequence < stored; sequence++)
        {
            fixture.Append(1, Producer(sequence));
        }

        fixture.Log.Roll(fixture.NowMs);
        fixture.Log.BeginFlush(includeActive: false).Run();
        disk.Before = (call, path) => FailIf(call == "write", path);
        Assert.Throws<DiskFullException>(() => fixture.Append(1, Producer(stored)));
        disk.Before = null;
        fixture.Log.Rewind();

        // A producer has at most five batches in flight.
        for (var sequence = Math.Max(0, stored - 4); sequence <= stored; sequence++)
        {
            var result = fixture.Append(1, Producer(sequence));
            Assert.Equal((ErrorCode.None, sequence, sequence < stored), (result.ErrorCode, result.BaseOffset, result.IsDuplicate));
        }
    }

    [Fact]
    public void Producer_whose_batches_are_deleted_is_kept_although_the_disk_has_no_space_for_its_snapshot()
    {
        var disk = new FaultyDisk(new FileDisk());
        using var fixture = new LogFixture { Disk = disk };
        fixture.Append(3, Producer(0));
        var job = fixture.Log.Delete(RetentionPlan.Create(fixture.Log.View, LogConfig.Default, long.MaxValue)!, fixture.NowMs)!;
        disk.Before = (call, path) => FailIf(call == "write", path);
        Assert.Throws<DiskFullException>(job.Rename);
        Assert.Throws<DiskFullException>(() => fixture.Append(2, Producer(3)));
        disk.Before = null;
        fixture.Log.Rewind();
        job.Abandon();

        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, fixture.Append(1, Producer(5)).ErrorCode);
        Assert.True(fixture.Append(3, Producer(0)).IsDuplicate);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void View_is_published_although_no_file_can_be_read(bool isTrimmedInTransaction)
    {
        var disk = new FaultyDisk(new FileDisk());
        using var fixture = new LogFixture { Disk = disk };
        fixture.Append(3, Producer(0) with { IsTransactional = isTrimmedInTransaction });
        fixture.Append(3);
        fixture.Append(3);
        fixture.ReopenAfterCrash();
        var failures = 0;
        disk.BeforeRead = path => throw new ResourceExhaustedException($"open {path}: failure {++failures}", 24);
        fixture.Log.Publish(6, leaderLogStartOffset: 4);
        disk.BeforeRead = null;

        var view = fixture.Log.View;
        Assert.NotEqual(0, failures);
        Assert.Equal((4, 6, isTrimmedInTransaction ? 0 : 6), (view.LogStartOffset, view.HighWatermark, view.LastStableOffset));
        Assert.Equal(3, Assert.Single(LogFixture.ReadAll(view, 4, limit: ReadLimit.HighWatermark)).BaseOffset);
    }

    [Fact]
    public void Interrupted_truncation_inside_a_batch_ends_before_that_batch()
    {
        var disk = new FaultyDisk(new FileDisk());
        using var fixture = new LogFixture { Disk = disk };
        fixture.Append(3);
        fixture.Append(3);
        disk.Before = (call, path) => FailIf(call == "sync" && path.EndsWith(".log", StringComparison.Ordinal), path);
        Assert.Throws<DiskFullException>(() => fixture.Log.TruncateTo(5));
        disk.Before = null;
        fixture.Log.Rewind();
        Assert.Equal(3, fixture.Log.LogEndOffset);
    }

    [Fact]
    public void Interrupted_truncation_leaves_no_view_with_a_released_segment()
    {
        var disk = new FaultyDisk(new FileDisk());
        using var fixture = new LogFixture { Disk = disk };
        fixture.Append(3);
        fixture.Log.Roll(fixture.NowMs);
        fixture.Append(3);
        var listings = 0;
        disk.Before = (call, path) => FailIf(call == "list" && ++listings > 1, path);
        Assert.Throws<DiskFullException>(() => fixture.Log.TruncateTo(0));
        Assert.Equal(0, fixture.Log.View.LogEndOffset);
    }

    [Fact]
    public void Log_that_has_failed_for_another_reason_stays_failed()
    {
        using var fixture = new LogFixture();
        fixture.Append();
        fixture.Log.Fail();
        fixture.Log.Rewind();
        Assert.Equal(ErrorCode.KafkaStorageError, fixture.Append().ErrorCode);
    }

    private static BatchOptions Producer(int sequence) =>
        new()
        {
            ProducerId = 7,
            ProducerEpoch = 0,
            BaseSequence = sequence,
        };

    private static (ErrorCode Error, long Offset) GetOutcome(AppendResult result) => (result.ErrorCode, result.BaseOffset);

    private static void FailIf(bool condition, string path)
    {
        if (condition)
        {
            throw new DiskFullException($"write {path}: ENOSPC", 28);
        }
    }
}
