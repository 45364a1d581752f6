using System.Buffers.Binary;
using Barnabas.Log.Producers;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Log;

/// <summary>Measures the memory of the whole process, so it must run alone.</summary>
[Collection(nameof(WholeProcess))]
public sealed class ProducerMemoryTests
{
    /// <summary>
    /// Most short-lived producers write one batch, and a million of them must not exhaust memory. A producer with an open transaction is
    /// never evicted.
    /// </summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Million_short_lived_producers_use_bounded_memory()
    {
        var states = new ProducerStates();
        var bytes = LogFixture.Batch(
            1,
            new BatchOptions
            {
                ProducerId = 5,
                ProducerEpoch = 0,
                BaseSequence = 0,
                IsTransactional = true,
            }
        );
        ProducerTests.Apply(states, bytes, 0);
        var before = GC.GetTotalMemory(forceFullCollection: true);
        bytes = LogFixture.Batch(
            1,
            new BatchOptions
            {
                ProducerId = 0,
                ProducerEpoch = 0,
                BaseSequence = 0,
            }
        );
        for (var i = 1; i < 1_000_000; i++)
        {
            BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(43), 1000 + i);
            ProducerTests.Apply(states, bytes, i);
        }

        Assert.InRange(states.Count, ProducerStates.MaxProducers / 2, ProducerStates.MaxProducers);

        // Memory from earlier tests may still be released, so there is no lower bound.
        var bytesEach = (GC.GetTotalMemory(forceFullCollection: true) - before) / states.Count;
        Assert.True(bytesEach <= 200, $"{bytesEach} bytes each");
        Assert.Contains(states.Entries, e => e.ProducerId == 5);
        Assert.Contains(states.Entries, e => e.ProducerId == 1000 + 999_999);
        GC.KeepAlive(states);
    }
}
