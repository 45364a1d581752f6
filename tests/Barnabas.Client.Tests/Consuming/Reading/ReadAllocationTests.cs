using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Runs without parallelism, because it counts the allocations of the whole process.</summary>
[Collection(nameof(ReadAllocationTests))]
public sealed class ReadAllocationTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Reading_allocates_nothing_per_record()
    {
        const int Records = 200_000,
            Window = 10_000;
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        for (var i = 0; i < Records; i += 5000)
        {
            WrittenRecords.Write(brokers.Port(BrokerKind.Barnabas), topic, 0, Enumerable.Repeat("12345678", 5000));
        }

        await using var consumer = new Consumer<byte, long>(
            brokers.Connect(BrokerKind.Barnabas),
            new ConsumerSettings { Reset = OffsetReset.Earliest },
            keys: new FirstByte(),
            values: Client.Serialization.Serdes.Int64
        );
        consumer.Assign(new TopicPartition(topic, 0));
        var (read, before, least) = (0, GC.GetTotalAllocatedBytes(precise: true), long.MaxValue);
        await foreach (var record in consumer.ReadAsync())
        {
            if (++read % Window == 0)
            {
                var total = GC.GetTotalAllocatedBytes(precise: true);
                (least, before) = (Math.Min(least, total - before), total);
            }

            if (read == Records)
            {
                break;
            }
        }

        // The count includes the broker, so only the quietest window matters. An object per record would fail in every window.
        Assert.InRange(least, 0, Window * 8);
    }

    private sealed class FirstByte : Client.Serialization.IDeserializer<byte>
    {
        public byte Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => bytes[0];
    }
}

/// <summary>Gives <see cref="ReadAllocationTests"/> its own broker.</summary>
[CollectionDefinition(nameof(ReadAllocationTests), DisableParallelization = true)]
public sealed class ReadAllocationCollection : ICollectionFixture<BrokersFixture>;
