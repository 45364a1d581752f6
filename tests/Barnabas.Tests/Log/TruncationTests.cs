using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log;

public sealed class TruncationTests : IDisposable
{
    private readonly LogFixture _fixture = new() { Config = LogConfig.Default with { SegmentBytes = 500 } };

    public void Dispose() => _fixture.Dispose();

    [Theory, InlineData(0), InlineData(1), InlineData(12), InlineData(13), InlineData(38), InlineData(40)]
    public void Truncation_removes_whole_batches_at_and_after_the_offset(long offset)
    {
        for (var i = 0; i < 20; i++)
        {
            var options = new BatchOptions
            {
                ProducerId = 1,
                ProducerEpoch = 0,
                BaseSequence = i * 2,
            };
            _fixture.Append(2, options, valueBytes: 50, epoch: i / 5);
        }

        _fixture.Log.TruncateTo(offset);
        var end = Math.Min(40, offset / 2 * 2);
        AssertEnd(end);
        _fixture.ReopenAfterCrash(recoveryPoint: 40);
        AssertEnd(end);
        var options2 = new BatchOptions
        {
            ProducerId = 1,
            ProducerEpoch = 0,
            BaseSequence = (int)end,
        };
        Assert.Equal(end, _fixture.Append(2, options2, epoch: 9).BaseOffset);
        Assert.Equal(9, _fixture.Log.View.Epochs.Latest);
        _fixture.ReopenClean();
        AssertEnd(end + 2, 9);
    }

    [Fact]
    public void Truncation_below_the_first_segment_restarts_the_log_at_that_offset()
    {
        _fixture.Log.TruncateFully(100, nowMs: 1);
        _fixture.Append(3);

        _fixture.Log.TruncateTo(40);

        Assert.Equal(40, _fixture.Append(2).BaseOffset);
        Assert.Equal(40, _fixture.Log.View.FirstSegmentOffset);
        _fixture.ReopenClean();
        Assert.Equal((40, 42), (_fixture.Log.View.LogStartOffset, _fixture.Log.LogEndOffset));
    }

    [Fact]
    public void New_segment_never_overwrites_a_non_empty_file()
    {
        _fixture.Append(3);
        _fixture.Log.Close();
        var path = _fixture.GetPath(0, ".log");
        var bytes = File.ReadAllBytes(path);

        // Pretend that no segment was listed, so that the log restarts at its first offset.
        var exception = Assert.Throws<CorruptLogException>(() => Truncation.Restart(_fixture.Disk, _fixture.Directory, ([], 0), 0, 1));
        Assert.Contains(path, exception.Message);
        Assert.Equal(bytes, File.ReadAllBytes(path));
    }

    [Fact]
    public void Full_truncation_leaves_an_empty_log_at_the_new_start()
    {
        _fixture.Append(5);
        _fixture.Log.TruncateFully(100, _fixture.NowMs);
        Assert.Equal(
            (100L, 100L, 100L),
            (_fixture.Log.View.LogStartOffset, _fixture.Log.View.LogEndOffset, _fixture.Log.View.HighWatermark)
        );
        Assert.Equal(100, _fixture.Append(1).BaseOffset);
        _fixture.ReopenAfterCrash();
        Assert.Equal((100L, 101L), (_fixture.Log.View.LogStartOffset, _fixture.Log.View.LogEndOffset));
    }

    /// <summary>A log that came back empty at offset 0 would reuse offsets that were already assigned.</summary>
    [Theory, InlineData(20), InlineData(40), InlineData(100)]
    [Trait("Category", "Slow")]
    public void Crash_during_full_truncation_leaves_the_old_log_or_the_new_start(long newStart)
    {
        var isDone = false;
        for (var at = 1; !isDone; at++)
        {
            var disk = new FailingDisk(new FileDisk());
            using var fixture = new LogFixture { Disk = disk, Config = _fixture.Config };
            fixture.Open();
            for (var i = 0; i < 20; i++)
            {
                fixture.Append(
                    2,
                    new BatchOptions
                    {
                        ProducerId = 1,
                        ProducerEpoch = 0,
                        BaseSequence = i * 2,
                    },
                    valueBytes: 50,
                    epoch: 3
                );
            }

            var job = fixture.Log.BeginFlush(includeActive: true); // This writes the snapshots and indexes.
            job.Run();
            fixture.Log.CompleteFlush(job);
            disk.FailAt = disk.Changes + at;
            try
            {
                fixture.Log.TruncateFully(newStart, fixture.NowMs);
                isDone = true;
            }
            catch (IOException)
            {
                // The crash has interrupted the truncation.
            }

            disk.FailAt = int.MaxValue;
            fixture.ReopenAfterCrash(recoveryPoint: 40);
            var view = fixture.Log.View;
            var isOld = view.LogEndOffset >= Math.Min(newStart, 40) && view.LogEndOffset <= 40;
            Assert.True(isOld || view.LogEndOffset == newStart, $"change {at}: ends at {view.LogEndOffset}");
            var records = LogFixture.ReadAll(view, view.LogStartOffset).Sum(h => h.RecordCount);
            Assert.Equal(isOld ? view.LogEndOffset - view.LogStartOffset : 0, records);
            Assert.True(view.LogStartOffset < view.LogEndOffset || fixture.Log.DescribeProducers().Count == 0, $"change {at}");
            Assert.True(!isDone || at > 10);
        }
    }

    [Fact]
    public void Flush_started_before_a_truncation_does_not_advance_the_recovery_point()
    {
        _fixture.Append(5);
        var job = _fixture.Log.BeginFlush(includeActive: true);
        job.Run();
        _fixture.Log.TruncateTo(2);
        _fixture.Log.CompleteFlush(job);
        Assert.Equal(0, _fixture.Log.RecoveryPoint);
        var after = _fixture.Log.BeginFlush(includeActive: true);
        after.Run();
        _fixture.Log.CompleteFlush(after);
        Assert.Equal(_fixture.Log.LogEndOffset, _fixture.Log.RecoveryPoint);
    }

    [Fact]
    public void Truncating_a_segment_with_unloaded_indexes_keeps_its_aborted_transactions()
    {
        _fixture.Append(
            1,
            new BatchOptions
            {
                ProducerId = 9,
                ProducerEpoch = 0,
                BaseSequence = 0,
                IsTransactional = true,
            }
        );
        _fixture.Append(LogFixture.Marker(9, 0, isAbort: true));
        _fixture.Append(1);
        _fixture.Log.Roll(_fixture.NowMs);
        _fixture.Append(1);
        _fixture.ReopenClean();
        _fixture.Log.TruncateTo(2);
        var aborted = _fixture.Log.View.GetAbortedTransactions(0, 2).Single();
        Assert.Equal((9L, 0L, 1L), (aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset));
    }

    [Fact]
    public void Truncation_keeps_a_transaction_whose_marker_is_not_replicated()
    {
        var transaction = new BatchOptions
        {
            ProducerId = 9,
            ProducerEpoch = 0,
            BaseSequence = 0,
            IsTransactional = true,
        };
        AppendAhead(LogFixture.Batch(1, transaction), LogFixture.Marker(9, 0, isAbort: false));
        _fixture.Log.Roll(_fixture.NowMs);
        AppendAhead(LogFixture.Batch(1, new BatchOptions()), LogFixture.Batch(1, new BatchOptions()));
        var job = _fixture.Log.BeginFlush(includeActive: true);
        job.Run();
        _fixture.Log.CompleteFlush(job);
        _fixture.Log.TruncateTo(3);
        Assert.Equal((3L, 1L, 0L), (_fixture.Log.View.LogEndOffset, _fixture.Log.View.HighWatermark, _fixture.Log.View.LastStableOffset));
    }

    // Only the first record is below the high watermark.
    private void AppendAhead(params byte[][] batches)
    {
        foreach (var batch in batches)
        {
            var lease = LogFixture.Lease(batch);
            _fixture.Log.AppendAsLeader(lease.Piece(0, batch.Length), 0, _fixture.NowMs);
            _fixture.Log.WriteStaged();
            _fixture.Log.Publish(1);
            lease.Release();
        }
    }

    private void AssertEnd(long end, int latestEpoch = -2)
    {
        Assert.Equal(end, _fixture.Log.View.LogEndOffset);
        var headers = LogFixture.ReadAll(_fixture.Log.View, 0);
        Assert.Equal(end / 2, headers.Count);
        Assert.Equal(end, headers.Count == 0 ? 0 : headers[^1].NextOffset);
        var expected =
            latestEpoch > -2 ? latestEpoch
            : end == 0 ? -1
            : (end - 1) / 10;
        Assert.Equal(expected, _fixture.Log.View.Epochs.Latest);
    }
}
