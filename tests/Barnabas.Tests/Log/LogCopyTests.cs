using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Log;

/// <summary>Tests copying a log into an empty target, or into a partial copy left by an earlier run.</summary>
public sealed class LogCopyTests : IDisposable
{
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 1000, IndexIntervalBytes = 100 };
    private readonly LogFixture _source = new() { Config = Config };
    private readonly LogFixture _target = new() { Config = Config };

    public void Dispose()
    {
        _source.Dispose();
        _target.Dispose();
    }

    [Fact]
    public void Copy_has_the_same_bytes_offsets_epochs_producers_and_start()
    {
        for (var i = 0; i < 20; i++)
        {
            _source.Append(
                3,
                new BatchOptions
                {
                    ProducerId = 9,
                    ProducerEpoch = 0,
                    BaseSequence = i * 3,
                },
                epoch: i / 7
            );
        }

        // This offset is inside a batch, which is copied whole.
        _source.Log.AdvanceLogStart(4);
        using var copy = new LogCopy(_target.Open(logStart: 4).Log, _source.Log.View);
        CopyAll(copy);
        copy.Complete(_source.Log.View);
        Assert.Equal(4, copy.View.LogStartOffset);
        _target.Open(clean: true, recoveryPoint: 60, logStart: 4, highWatermark: 60);
        Assert.Equal((4L, 60L, 2), (_target.Log.View.LogStartOffset, _target.Log.LogEndOffset, _target.Log.LatestEpoch));
        Assert.Equal(BytesFrom(_source, 4), BytesFrom(_target, 4));
        Assert.Equal(
            60,
            _target
                .Append(
                    3,
                    new BatchOptions
                    {
                        ProducerId = 9,
                        ProducerEpoch = 0,
                        BaseSequence = 60,
                    },
                    epoch: 2
                )
                .BaseOffset
        );
        Assert.Equal(
            57,
            _target
                .Append(
                    3,
                    new BatchOptions
                    {
                        ProducerId = 9,
                        ProducerEpoch = 0,
                        BaseSequence = 57,
                    },
                    epoch: 2
                )
                .BaseOffset
        );
    }

    [Theory]
    [InlineData(3), InlineData(5)]
    public void Earlier_copy_that_shares_no_record_with_the_source_is_not_resumed(int sourceStart)
    {
        for (var i = 0; i < 5; i++)
        {
            _target.Append(epoch: 0);
        }

        // The source has discarded a diverging log, and its next epoch may have begun at any earlier offset.
        _source.Log.TruncateFully(sourceStart, _source.NowMs);
        _source.Append(epoch: 1);
        using var copy = new LogCopy(_target.Log, _source.Log.View);
        Assert.False(copy.Reconcile(_source.Log.View));
    }

    [Fact]
    public void Reopened_copy_recognizes_retries_of_the_last_five_batches()
    {
        for (var i = 0; i < 20; i++)
        {
            _source.Append(3, At(i * 3));
        }

        using var copy = new LogCopy(_target.Open().Log, _source.Log.View);
        CopyAll(copy);
        copy.Complete(_source.Log.View);
        Assert.Equal(1, Assert.Single(Reopened(start: 0, end: 60).Log.Producers.Entries).Count);

        copy.PassRecentBatches(_target.Log);
        Assert.All([45, 48, 51, 54, 57, 60, 48], sequence => Assert.Equal(sequence, _target.Append(3, At(sequence)).BaseOffset));
        Assert.Equal(63, _target.Log.LogEndOffset);

        static BatchOptions At(int sequence) =>
            new()
            {
                ProducerId = 9,
                ProducerEpoch = 0,
                BaseSequence = sequence,
            };
    }

    [Fact]
    public void Copy_restarts_when_the_log_start_passes_it()
    {
        AppendMany(_source, 10, epoch: 0);
        using var copy = new LogCopy(_target.Open().Log, _source.Log.View);
        CopyPiece(copy);
        AppendMany(_source, 20, epoch: 0);
        _source.Log.AdvanceLogStart(27);
        CopyAll(copy);
        copy.Complete(_source.Log.View);
        Assert.Equal(BytesFrom(_source, 27), BytesFrom(Reopened(start: 27, end: 30), 27));

        // The earlier part of the copy must not reappear if a crash loses the log start checkpoint.
        _target.ReopenAfterCrash();
        Assert.Equal((27L, 30L), (_target.Log.View.LogStartOffset, _target.Log.LogEndOffset));
    }

    [Fact]
    public void Copy_takes_the_high_watermark_at_completion()
    {
        AppendMany(_source, 3, epoch: 0);
        var batch = LogFixture.Batch(1, new BatchOptions());
        var lease = LogFixture.Lease(batch);
        _source.Log.AppendAsLeader(lease.Piece(0, batch.Length), 0, _source.NowMs);
        _source.Log.WriteStaged();
        lease.Release();
        _source.Log.Publish(3);
        using var copy = new LogCopy(_target.Open().Log, _source.Log.View);
        CopyAll(copy);
        Assert.Equal((3L, 4L), (copy.View.HighWatermark, copy.View.LogEndOffset));
        _source.Log.Publish(4);
        copy.Complete(_source.Log.View);
        Assert.Equal(4, copy.View.HighWatermark);
    }

    [Fact]
    public void Earlier_copy_is_truncated_where_the_log_diverged()
    {
        AppendMany(_source, 5, epoch: 0);
        AppendMany(_source, 5, epoch: 1);
        using var copy = new LogCopy(_target.Open().Log, _source.Log.View);
        CopyAll(copy);

        // A power failure lost the last three records, and new records took their offsets.
        _source.Log.TruncateTo(7);
        _source.Log.StartEpoch(2);
        AppendMany(_source, 6, epoch: 2);
        Assert.True(copy.Reconcile(_source.Log.View));
        Assert.Equal(7, copy.Log.LogEndOffset);
        CopyAll(copy);
        copy.Complete(_source.Log.View);
        Assert.Equal(BytesFrom(_source, 0), BytesFrom(Reopened(start: 0, end: 13), 0));
    }

    [Fact]
    public void Copy_that_is_ahead_is_truncated_to_the_log()
    {
        AppendMany(_source, 10, epoch: 3);
        using var copy = new LogCopy(_target.Open().Log, _source.Log.View);
        CopyAll(copy);
        _source.Log.TruncateTo(6);
        Assert.True(copy.Reconcile(_source.Log.View));
        Assert.Equal(6, copy.Log.LogEndOffset);
    }

    [Theory, InlineData(9), InlineData(-1)]
    public void Copy_without_a_common_epoch_cannot_be_reconciled(int epoch)
    {
        AppendMany(_source, 10, epoch: 3);
        AppendMany(_target, 4, epoch);
        using var copy = new LogCopy(_target.Log, _source.Log.View);
        Assert.False(copy.Reconcile(_source.Log.View));
    }

    [Theory, InlineData(0, 0), InlineData(4, 0), InlineData(4, 1), InlineData(9, 1)]
    public void Running_copy_follows_truncations_that_appends_have_hidden(int truncatedTo, int nextEpoch)
    {
        AppendMany(_source, 10, epoch: 0);
        using var copy = new LogCopy(_target.Open().Log, _source.Log.View);
        CopyAll(copy);
        _source.Log.TruncateTo(truncatedTo);
        while (_source.Log.LogEndOffset < 20)
        {
            _source.Append(1, valueBytes: 70, epoch: nextEpoch);
        }

        _source.Log.TruncateTo(15);
        CopyAll(copy);
        copy.Complete(_source.Log.View);
        Assert.Equal(BytesFrom(_source, 0), BytesFrom(Reopened(start: 0, end: 15), 0));
    }

    [Theory, InlineData(2), InlineData(8)]
    public void Running_copy_restarts_with_its_source(int newStart)
    {
        AppendMany(_source, 10, epoch: 0);
        _source.Log.AdvanceLogStart(5);
        using var copy = new LogCopy(_target.Open(logStart: 5).Log, _source.Log.View);
        CopyAll(copy);
        _source.Log.TruncateFully(newStart, _source.NowMs);
        AppendMany(_source, 12 - newStart, epoch: 1);
        CopyAll(copy);
        copy.Complete(_source.Log.View);
        Assert.Equal(BytesFrom(_source, newStart), BytesFrom(Reopened(newStart, end: 12), newStart));
    }

    [Fact]
    public void Chunk_of_a_view_from_before_a_truncation_is_not_read()
    {
        AppendMany(_source, 5, epoch: 0);
        var view = _source.Log.View;
        using var copy = new LogCopy(_target.Open().Log, view);
        _source.Log.TruncateTo(2);
        Assert.Equal((false, ErrorCode.None), (copy.Read(view, out var error), error));
    }

    [Fact]
    public void Earlier_copy_is_not_resumed_if_the_source_was_compacted_beyond_it()
    {
        using var source = new CompactedLog();
        source.Append("a=1");
        AppendMany(_target, 1, epoch: 0);
        source.Append("a=2");
        source.Roll();
        using var copy = new LogCopy(_target.Log, source.View);
        Assert.True(copy.Reconcile(source.View));
        source.CleanAll();
        Assert.False(copy.Reconcile(source.View));
    }

    [Theory, InlineData(1, 2), InlineData(1, -2), InlineData(200, 8), InlineData(200, -1), InlineData(1 << 20, 8)]
    public void Copy_stops_at_a_corrupt_base_offset_and_skips_no_batch(int chunkBytes, int change)
    {
        AppendMany(_source, 30, epoch: 0);
        var path = _source.GetPath(_source.Log.View.ListSealedSegments()[1].BaseOffset, ".log");
        var intact = File.ReadAllBytes(path);
        var position = 0;
        foreach (var header in LogFixture.ParseHeaders(intact))
        {
            var bytes = intact.ToArray();
            BatchStamp.SetBaseOffset(bytes.AsSpan(position), header.BaseOffset + change);
            File.WriteAllBytes(path, bytes);
            position += (int)header.SizeBytes;

            using var target = new LogFixture { Config = Config };
            using var copy = new LogCopy(target.Log, _source.Log.View, chunkBytes);
            Assert.True(Xunit.Record.Exception(() => CopyAll(copy)) is CorruptLogException or InvalidOperationException);
            Assert.InRange(copy.Log.LogEndOffset, 1, header.BaseOffset);
        }
    }

    [Fact]
    public void Read_that_resumes_at_a_batch_with_a_lowered_base_offset_fails()
    {
        AppendMany(_source, 30, epoch: 0);
        var view = _source.Log.View;
        var path = _source.GetPath(view.ListSealedSegments()[1].BaseOffset, ".log");
        var intact = File.ReadAllBytes(path);
        var headers = LogFixture.ParseHeaders(intact);
        var position = (int)headers[0].SizeBytes;
        foreach (var header in headers.Skip(1))
        {
            var bytes = intact.ToArray();
            BatchStamp.SetBaseOffset(bytes.AsSpan(position), header.BaseOffset - header.RecordCount);
            File.WriteAllBytes(path, bytes);
            position += (int)header.SizeBytes;

            Assert.Throws<CorruptLogException>(() => view.Slice(header.BaseOffset, 1, ReadLimit.LogEnd, minOneBatch: true));
            Assert.Equal(header.NextOffset, LogFixture.ReadAll(view, header.NextOffset)[0].BaseOffset);
        }
    }

    [Fact]
    public void Tiered_log_without_its_oldest_segment_is_not_copied()
    {
        _source.Config = _target.Config = Config with { Tiering = new() };
        _source.Log.MarkSegments();
        AppendMany(_source, 20, epoch: 0);
        _source.Log.Close();
        File.Delete(_source.GetPath(0, ".log"));
        var view = _source.Open(clean: true, recoveryPoint: 20, highWatermark: 20).Log.View;

        using var copy = new LogCopy(_target.Log, view);
        Assert.False(copy.Read(view, out var error));
        Assert.Equal(ErrorCode.KafkaStorageError, error);
    }

    private static void AppendMany(LogFixture log, int count, int epoch)
    {
        for (var i = 0; i < count; i++)
        {
            log.Append(1, valueBytes: 50, epoch: epoch);
        }
    }

    private static byte[] BytesFrom(LogFixture log, long offset)
    {
        var bytes = new List<byte>();
        while (offset < log.Log.View.LogEndOffset)
        {
            var slice = log.Log.View.Slice(offset, 1 << 20, ReadLimit.LogEnd, minOneBatch: true);
            Assert.Equal(ErrorCode.None, slice.ErrorCode);
            var read = LogFixture.ReadBytes(slice);
            bytes.AddRange(read);
            offset = LogFixture.ParseHeaders(read)[^1].NextOffset;
        }

        return [.. bytes];
    }

    private LogFixture Reopened(long start, long end)
    {
        _target.Open(clean: true, recoveryPoint: end, logStart: start, highWatermark: end);
        return _target;
    }

    private void CopyAll(LogCopy copy)
    {
        while (CopyPiece(copy)) { }

        copy.Flush();
    }

    private bool CopyPiece(LogCopy copy)
    {
        copy.Follow(_source.Log.View, _source.NowMs);
        var isRead = copy.Read(_source.Log.View, out var error);
        Assert.Equal(ErrorCode.None, error);
        return isRead
            && (copy.Write(_source.Log.View, _source.NowMs) ? true : throw new InvalidOperationException("the copy rejected the batches"));
    }
}
