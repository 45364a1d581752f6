using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>
/// A batch that needs verification is held. It is then appended only if its transaction has not ended in between, because it would
/// otherwise leave a hanging transaction.
/// </summary>
public sealed class TransactionGuardTests : IDisposable
{
    private readonly ReplicaFixture _fixture = new(isr: [1]);

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void First_batch_is_held_until_verified_and_the_next_batch_is_not()
    {
        var first = Part(sequence: 0);
        Append(first);
        Assert.True(first.IsHeld);
        Assert.Equal(0, _fixture.View.LogEndOffset);
        first.Check = TransactionCheck.Passed;
        Append(first);
        Assert.Equal((false, ErrorCode.None, 0L), (first.IsHeld, first.Error, first.BaseOffset));
        var second = Part(sequence: 1);
        Append(second);
        Assert.Equal((false, ErrorCode.None, 1L), (second.IsHeld, second.Error, second.BaseOffset));
    }

    [Fact]
    public void Marker_during_verification_rejects_the_batch()
    {
        var part = Part(sequence: 0);
        Append(part);
        Append(Marker());
        part.Check = TransactionCheck.Passed;
        Append(part);
        Assert.Equal((false, ErrorCode.NotEnoughReplicas), (part.IsHeld, part.Error));
        Assert.Equal(1, _fixture.View.LogEndOffset);

        // The retry is verified again, so a transaction that is still ongoing continues.
        var retry = Part(sequence: 0);
        Append(retry);
        Assert.True(retry.IsHeld);
        retry.Check = TransactionCheck.Passed;
        Append(retry);
        Assert.Equal((ErrorCode.None, 1L), (retry.Error, retry.BaseOffset));
    }

    [Fact]
    public void Marker_of_another_producer_does_not_reject_the_batch()
    {
        var part = Part(sequence: 0);
        Append(part);
        Append(Marker(producerId: 78));
        part.Check = TransactionCheck.Passed;
        Append(part);
        Assert.Equal(ErrorCode.None, part.Error);
    }

    [Fact]
    public void Leader_change_during_verification_rejects_the_batch()
    {
        var part = Part(sequence: 0);
        Append(part);
        _fixture.UpdateState(state => state with { LeaderEpoch = 6, PartitionEpoch = 2 });
        part.Check = TransactionCheck.Passed;
        Append(part);
        Assert.Equal(ErrorCode.NotEnoughReplicas, part.Error);
    }

    [Theory]
    [InlineData(0, false, ErrorCode.OutOfOrderSequenceNumber)]
    [InlineData(1, false, ErrorCode.None)]
    [InlineData(0, true, ErrorCode.None)]
    public void Unverified_batch_blocks_later_sequences_only_in_its_epochs(short producerEpoch, bool isReelected, ErrorCode expected)
    {
        Append(Part(sequence: 5));
        if (isReelected)
        {
            _fixture.UpdateState(state => state with { LeaderEpoch = 6, PartitionEpoch = 2 });
        }

        var next = Part(sequence: 6, producerEpoch);
        Append(next);
        next.Check = TransactionCheck.Passed;
        Append(next);
        Assert.Equal(expected, next.Error);
    }

    [Fact]
    public void Expired_producer_continues_although_a_marker_interrupted_its_first_verification()
    {
        Append(Part(sequence: 0));
        Append(Marker());
        Assert.Equal(ErrorCode.None, AppendVerified(sequence: 0));
        Append(Marker());
        _fixture.Turn(() => _fixture.Replica.Log.ExpireProducers(long.MaxValue / 2));
        Assert.Equal(ErrorCode.None, AppendVerified(sequence: 1));
    }

    [Fact]
    public void Verified_batch_that_the_log_rejects_is_not_overtaken()
    {
        _fixture.UpdateState(state => state with { Config = state.Config with { MaxMessageBytes = 10 } });
        Assert.Equal(ErrorCode.MessageTooLarge, AppendVerified(sequence: 0));
        _fixture.UpdateState(state => state with { Config = LogConfig.Default });
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, AppendVerified(sequence: 1));
        Assert.Equal(ErrorCode.None, AppendVerified(sequence: 0));
    }

    [Fact]
    public void Open_transaction_of_another_epoch_does_not_skip_verification()
    {
        var first = Part(sequence: 0);
        first.Check = TransactionCheck.None;
        Append(first);
        var other = Part(sequence: 0, epoch: 1);
        Append(other);
        Assert.True(other.IsHeld);
    }

    [Fact]
    public void Transactional_offset_commit_uses_the_same_guard()
    {
        TransactionGuard? guard = null;
        var holds = false;
        _fixture.Turn(
            () => guard = TransactionGuard.Create(_fixture.Replica, 77, 0),
            () => holds = guard!.Value.IsValid(_fixture.Replica, 77)
        );
        Assert.True(holds);
        Append(Marker());
        _fixture.Turn(() => holds = guard!.Value.IsValid(_fixture.Replica, 77));
        Assert.False(holds);
        var part = Part(sequence: 0);
        part.Check = TransactionCheck.None;
        Append(part);
        _fixture.Turn(() => guard = TransactionGuard.Create(_fixture.Replica, 77, 0));
        Assert.Null(guard);
    }

    /// <summary>Creates an abort marker, ready to be appended.</summary>
    internal static PartitionAppend Marker(Replica replica, long producerId)
    {
        using var bytes = new ByteWriter();
        using var builder = new RecordBatchBuilder(bytes);
        builder.Begin(
            new BatchOptions
            {
                ProducerId = producerId,
                ProducerEpoch = 0,
                IsTransactional = true,
                IsControl = true,
            }
        );
        ControlRecords.AppendMarker(builder, 1, commit: false, 0);
        builder.End();
        var part = new PartitionAppend { Replica = replica, Origin = AppendOrigin.TransactionEnd };
        part.ReplaceBatch(bytes.Written);
        return part;
    }

    private PartitionAppend Marker(long producerId = 77) => Marker(_fixture.Replica, producerId);

    private void Append(PartitionAppend part) => _fixture.Turn(() => _fixture.Replica.Append(part));

    private ErrorCode AppendVerified(int sequence)
    {
        var part = Part(sequence);
        Append(part);
        part.Check = TransactionCheck.Passed;
        Append(part);
        return part.Error;
    }

    private PartitionAppend Part(int sequence, short epoch = 0)
    {
        var batch = LogFixture.Batch(
            1,
            new BatchOptions
            {
                ProducerId = 77,
                ProducerEpoch = epoch,
                BaseSequence = sequence,
                IsTransactional = true,
            }
        );
        RecordBatchHeader.TryRead(batch, out var header);
        var part = new PartitionAppend
        {
            Replica = _fixture.Replica,
            Header = header,
            Check = TransactionCheck.Required,
        };
        part.ReplaceBatch(batch);
        return part;
    }
}
