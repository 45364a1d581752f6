using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log;
using Barnabas.Log.Compaction;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log.Compaction;

/// <summary>Checks how compaction treats unusual batches in and around transactions.</summary>
public sealed class CleaningPolicyTests : IDisposable
{
    private static readonly BatchOptions Transactional = new()
    {
        ProducerId = 7,
        ProducerEpoch = 0,
        BaseSequence = 0,
        IsTransactional = true,
    };

    private readonly CompactedLog _log = new(config: LogConfig.Default with { Cleanup = CleanupPolicy.Compact, DeleteRetentionMs = 1000 });

    public void Dispose() => _log.Dispose();

    [Fact]
    public void Undecodable_aborted_batch_is_removed()
    {
        var batch = CompactedLog.Batch(Transactional, 1, "a=2");
        batch[RecordBatchHeader.HeaderBytes] = 1;
        BatchStamp.SetCrc(batch);
        _log.Append("a=1");
        _log.Fixture.Append(batch);
        EndTransaction(isAbort: true);
        Assert.True(_log.Clean());
        Assert.Equal([0L, 2, 3], ReadOffsets());
    }

    [Theory, InlineData(1), InlineData(2)]
    public void Batch_whose_offsets_do_not_ascend_is_copied_unchanged(int firstOffsetDelta)
    {
        // The offset delta is a zigzag varint that follows the record's length, attributes and timestamp delta.
        var batch = CompactedLog.Batch(new BatchOptions { PartitionLeaderEpoch = 0 }, 1, "a=1", "b=1", "c=1");
        batch[RecordBatchHeader.HeaderBytes + 3] = (byte)(2 * firstOffsetDelta);
        BatchStamp.SetCrc(batch);
        Assert.Equal(ErrorCode.None, _log.Fixture.AppendVerbatim(batch).ErrorCode);
        _log.Append("c=2");
        _log.Roll();
        Assert.True(_log.Clean());
        Assert.Equal(batch, LogFixture.ReadBytes(_log.View.Slice(0, batch.Length, ReadLimit.LogEnd, minOneBatch: true)));
    }

    [Fact]
    public void Aborted_batch_beyond_the_offset_map_is_removed()
    {
        _log.Append("a=1", "b=1");
        _log.Append(Transactional, "a=2");
        EndTransaction(isAbort: true);
        var entry = Assert.Single(_log.View.GetAbortedTransactions(0, 100));
        Assert.True(_log.Clean(new CleaningMemory(2 * OffsetMap.EntryBytes, 0.9, 4096)));
        Assert.Equal(1, _log.View.FirstDirtyOffset);
        Assert.Equal([0L, 1, 3, 4], _log.Read().Select(record => record.Offset));
        Assert.Equal(entry, Assert.Single(_log.View.GetAbortedTransactions(0, 100)));
    }

    [Theory, InlineData("00000009", true), InlineData("00000009", false), InlineData("00", true), InlineData("00", false)]
    public void Control_batch_that_is_no_marker_stays_and_ends_no_transaction(string key, bool isAbort)
    {
        _log.Append(Transactional, "a=1");
        var control = AppendControl(key);
        EndTransaction(isAbort);
        Assert.True(_log.Clean());
        AssertMarkerIsUnchanged(isAbort);

        _log.Fixture.NowMs += 5000;
        _log.ForgetCheckpoint();
        Assert.True(_log.Clean());
        Assert.Equal(control, LogFixture.ReadBytes(_log.View.Slice(1, control.Length, ReadLimit.LogEnd, minOneBatch: true)));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Empty_control_batch_is_removed_and_ends_no_transaction(bool isAbort)
    {
        _log.Append(Transactional, "a=1");
        AppendControl(key: null);
        EndTransaction(isAbort);
        Assert.True(_log.Clean());
        Assert.DoesNotContain(1, ReadOffsets());
        AssertMarkerIsUnchanged(isAbort);
    }

    [Fact]
    public void Compaction_allocates_nothing_per_batch()
    {
        const int Batches = 10_000;
        for (var i = 0; i < Batches; i++)
        {
            _log.Append(Transactional with { BaseSequence = 2 * i }, "a=1", $"k{i}=1");
            if (i % 1000 == 999)
            {
                _log.Marker(7, 0, isAbort: i % 2000 == 999);
            }
        }

        _log.Roll();
        using var job = _log.Begin();

        // A few steps open files or grow buffers. Allocation per batch would affect every step of a pass.
        var (steps, allocatingSteps) = (0, 0);
        for (var state = CompactionStep.Working; state == CompactionStep.Working; steps++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            state = job.Step(1);
            allocatingSteps += GC.GetAllocatedBytesForCurrentThread() > before ? 1 : 0;
        }

        Assert.True(steps > 2 * Batches);
        Assert.InRange(allocatingSteps, 0, Batches / 100);
    }

    private IEnumerable<long> ReadOffsets() => _log.Batches().Select(batch => batch.BaseOffset);

    private void AssertMarkerIsUnchanged(bool isAbort)
    {
        Assert.False(_log.Batches().Single(batch => batch.BaseOffset == 2).HasDeleteHorizon);
        Assert.Equal(isAbort ? 1 : 0, _log.View.GetAbortedTransactions(0, 100).Count);
    }

    // The producer continues afterwards, so that no batch of the transaction is retained as its last one.
    private void EndTransaction(bool isAbort)
    {
        _log.Marker(7, 0, isAbort);
        _log.Append(Transactional with { ProducerEpoch = 1, IsTransactional = false }, "z=1");
        _log.Roll();
    }

    private byte[] AppendControl(string? key)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(Transactional with { BaseOffset = _log.Log.LogEndOffset, PartitionLeaderEpoch = 0, IsControl = true });
        if (key is not null)
        {
            builder.Append(_log.Fixture.NowMs, Convert.FromHexString(key), new byte[6]);
        }

        builder.End(lastOffsetDelta: 0);
        var batch = output.Written.ToArray();
        Assert.Equal(ErrorCode.None, _log.Fixture.AppendVerbatim(batch).ErrorCode);
        return batch;
    }
}
