using Barnabas.Base;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Shares.DeadLettering;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Shares;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.LogManagement;

namespace Barnabas.Tests.Cluster.Reading;

/// <summary>The reader's results, and how its callers treat offsets below the local log start offset.</summary>
public sealed class PartitionReaderTests : IDisposable
{
    private readonly CleanerFixture _logs = new();
    private readonly Replica _replica;

    public PartitionReaderTests()
    {
        _replica = _logs.Add("t");
        TieredViews.Fill(_logs, _replica);
    }

    [Theory]
    [InlineData(0, ReadStatus.Failed), InlineData(1, ReadStatus.PendingRemote), InlineData(3, ReadStatus.PendingRemote)]
    [InlineData(4, ReadStatus.Completed), InlineData(6, ReadStatus.Completed), InlineData(7, ReadStatus.Failed)]
    public void Only_offsets_outside_the_whole_log_are_out_of_range(long offset, ReadStatus status)
    {
        TieredViews.HideFirstSegment(_replica, logStart: 1);
        var expected = new ReadResult(status, status == ReadStatus.Failed ? ErrorCode.OffsetOutOfRange : ErrorCode.None);
        Assert.Equal(expected, Read(offset, mayBlock: false));
        Assert.Equal(expected, Read(offset, mayBlock: true));
        Assert.Equal(expected.Error, PartitionReader.CheckRange(_replica.View, offset));
        Assert.Equal(expected.IsPending, PartitionReader.IsRemote(_replica.View, offset));
        AssertOnline();
    }

    [Theory, InlineData(1, false, 1), InlineData(5, false, 5), InlineData(1, true, 4), InlineData(5, true, 5)]
    public void First_segment_raises_the_local_start_only_in_a_tiered_log(long logStart, bool isTiered, long localStart)
    {
        TieredViews.HideFirstSegment(_replica, logStart, isTiered);
        Assert.Equal(localStart, _replica.View.LocalLogStartOffset);
        Assert.Equal(ReadResult.Completed, Read(localStart, mayBlock: true));
        _replica.Log.Abandon();
        Assert.Equal((true, localStart), (_replica.View.IsClosed, _replica.View.LocalLogStartOffset));
    }

    [Fact]
    public void Cached_read_allocates_nothing()
    {
        Assert.Equal(ReadResult.Completed, Read(4, mayBlock: false));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Read(4, mayBlock: false);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public void Disk_error_in_local_records_takes_the_directory_offline()
    {
        var cause = new IOException("no such sector");
        var result = PartitionReader.Read(_replica, new ReadRange(0, 1000, ReadLimit.LogEnd), _ => throw cause);
        Assert.Equal(new ReadResult(ReadStatus.Failed, ErrorCode.KafkaStorageError, cause), result);
        _logs.Host.Pump();
        Assert.Single(_logs.Errors);
    }

    [Theory]
    [InlineData(SpecialOffsets.Earliest, true, 1), InlineData(SpecialOffsets.EarliestLocal, true, 4)]
    [InlineData(0, false, -1), InlineData(SpecialOffsets.MaxTimestamp, false, -1)]
    public void ListOffsets_does_not_take_the_local_log_for_the_whole_log(long timestamp, bool completes, long offset)
    {
        TieredViews.HideFirstSegment(_replica, logStart: 1);
        var response = new ListOffsetsResponse.ListOffsetsPartitionResponse();
        var lookup = new ListOffsetsLookup("t", new() { Timestamp = timestamp }, response) { Replica = _replica };
        var isComplete = lookup.TryResolve(ReadLimit.HighWatermark, isConsumer: true) || lookup.TryLookUp(ReadLimit.HighWatermark);
        Assert.Equal((completes, ErrorCode.None, offset), (isComplete, response.ErrorCode, response.Offset));
        AssertOnline();
    }

    [Fact]
    public void Unread_record_below_the_local_start_is_unknown()
    {
        TieredViews.HideFirstSegment(_replica, logStart: 1);
        Assert.Null(PartitionReader.FindUnread(_replica, 0));
        Assert.Null(PartitionReader.FindUnread(_replica, 3));
        Assert.Equal(4, PartitionReader.FindUnread(_replica, 4)?.Offset);
    }

    [Fact]
    public void Fetch_waits_for_a_pending_partition_only_until_another_has_records()
    {
        TieredViews.HideFirstSegment(_replica);
        var other = _logs.Add("u");
        var reads = new FetchPartitionReads();
        reads.Begin(minBytes: 1, maxBytes: 1000, new FetchContext { Limit = ReadLimit.HighWatermark });
        reads.Add(
            new FetchPartition
            {
                Replica = _replica,
                MaxBytes = 1000,
                LastFetchedEpoch = -1,
            }
        );
        reads.Add(
            new FetchPartition
            {
                Replica = other,
                MaxBytes = 1000,
                LastFetchedEpoch = -1,
            }
        );
        Assert.False(reads.CanComplete());
        Assert.True(reads.TryRead());
        Assert.True(reads.ShouldWaitAfterEmptyRead());
        Assert.Equal(0, reads.GetPartition(0).WaitOffset);

        _logs.Append(other, "a=0");
        Assert.True(reads.CanComplete());
        Assert.True(reads.TryRead());
        var pending = reads.GetResult(0);
        Assert.Equal((ReadStatus.PendingRemote, ErrorCode.None, 0), (pending.Status, pending.Error, pending.RecordBytes));
        Assert.Equal(_replica.View, pending.View);
        Assert.Equal(other.View.SizeBytes, reads.GetResult(1).RecordBytes);
        reads.Release();
        AssertOnline();
    }

    [Fact]
    public void Dead_letter_waits_for_a_remote_record_but_not_for_a_deleted_one()
    {
        TieredViews.HideFirstSegment(_replica, logStart: 1);
        Assert.Equal([0L], BuildLetter(0)!.OmittedOffsets);
        Assert.Null(BuildLetter(1));
        Assert.Empty(BuildLetter(4)!.OmittedOffsets);
        AssertOnline();
    }

    [Theory, InlineData(550_000, 1), InlineData(700_000, 0)]
    public void Dead_letter_omits_a_record_that_the_broker_could_not_decompress(int limit, int omitted)
    {
        _logs.OnShard(() => _replica.Log.Config = LogConfig.Default);
        _logs.Append(_replica, $"k={new string('x', 600_000)}");
        var letter = BuildLetter(6, limit)!;
        Assert.Equal((1, omitted), (letter.Count, letter.OmittedOffsets.Count));
    }

    public void Dispose() => _logs.Dispose();

    private DeadLetterBatch? BuildLetter(long offset, int maxDecompressedBytes = int.MaxValue)
    {
        var settings = new ShareGroupSettings { CopiesDeadLetterRecords = true };
        var letters = new DeadLetters("g", _replica, settings, [new DeadLetterRange(offset, offset, 1, IsRejected: true)], () => false);
        var batches = new DeadLetterBatches(letters) { MaxDecompressedBytes = maxDecompressedBytes };
        return batches.Build(LogConfig.Default with { MaxMessageBytes = 100_000 }, nowMs: 0, out _);
    }

    private ReadResult Read(long offset, bool mayBlock)
    {
        var result = PartitionReader.Read(
            _replica,
            _replica.View,
            new ReadRange(offset, 1000, ReadLimit.HighWatermark),
            mayBlock,
            out var slice
        );
        slice.Bytes.Release();
        return result;
    }

    private void AssertOnline()
    {
        _logs.Host.Pump();
        Assert.Null(_replica.Failure);
        Assert.Empty(_logs.Errors);
    }
}
