using System.Buffers.Binary;
using Barnabas.Log.Producers;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log;

/// <summary>Checks which producers a log evicts when memory is short.</summary>
public sealed class IdleProducerTests : IDisposable
{
    private const long IdleUs = 1000;
    private readonly LogFixture _fixture = new();

    private IEnumerable<long> Ids => _fixture.Log.DescribeProducers().Select(producer => producer.ProducerId);

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Only_producers_that_were_idle_for_the_whole_time_and_have_no_transaction_are_evicted()
    {
        _fixture.Append(1, CreateOptions(1), timestampMs: long.MaxValue / 2);
        _fixture.Append(1, CreateOptions(2) with { IsTransactional = true });
        _fixture.Append(1, CreateOptions(3));
        _fixture.Log.SweepProducers(0, IdleUs, evicts: true);
        _fixture.Append(1, CreateOptions(3) with { BaseSequence = 1 }, timestampMs: 1);
        _fixture.Log.SweepProducers(IdleUs - 1, IdleUs, evicts: true);
        _fixture.Log.SweepProducers(IdleUs, IdleUs, evicts: false);
        Assert.Equal([1, 2, 3], Ids);

        _fixture.Log.SweepProducers(IdleUs, IdleUs, evicts: true);
        Assert.Equal([2, 3], Ids);
        Assert.True(_fixture.Append(1, CreateOptions(3) with { BaseSequence = 1 }).IsDuplicate);
    }

    [Fact]
    public void Full_partition_keeps_an_active_producer_with_old_timestamps()
    {
        var states = new ProducerStates();
        var bytes = LogFixture.Batch(1, CreateOptions(0));
        for (var id = 1; id <= ProducerStates.MaxProducers + 1; id++)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(43), id);
            Assert.True(RecordBatchHeader.TryRead(bytes, out var header));
            states.Update(header, bytes, id, timestampMs: id == ProducerStates.MaxProducers ? 0 : id);
        }

        Assert.False(states.Contains(1));
        Assert.True(states.Contains(ProducerStates.MaxProducers));
    }

    private static BatchOptions CreateOptions(long id) =>
        new()
        {
            ProducerId = id,
            ProducerEpoch = 0,
            BaseSequence = 0,
        };
}
