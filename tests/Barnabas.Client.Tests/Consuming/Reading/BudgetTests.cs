using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests the consumer's memory use.</summary>
[Collection(BrokersCollection.Name)]
public sealed class BudgetTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Buffer_limit_applies_across_all_partitions(BrokerKind kind)
    {
        const int Partitions = 20,
            RecordBytes = 100_000,
            Budget = 1_000_000;
        var topic = brokers.NewTopic(kind, Partitions);
        var value = new string('x', RecordBytes);
        for (var i = 0; i < 3 * Partitions; i++)
        {
            WrittenRecords.Write(brokers.Port(kind), topic, i % Partitions, value);
        }

        await using var consumer = new Consumer<string, string>(
            brokers.Connect(kind),
            new ConsumerSettings { Reset = OffsetReset.Earliest, MaxBufferedBytes = Budget }
        );
        consumer.Assign([.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(topic, partition))]);
        var (peak, read) = (0L, 0);
        await foreach (var record in consumer.ReadAsync())
        {
            peak = Math.Max(peak, consumer.BufferedBytes);
            if (++read == 3 * Partitions)
            {
                break;
            }
        }

        Assert.InRange(peak, RecordBytes, Budget + RecordBytes + 1000);
    }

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

        // The count includes concurrent tests, so only the quietest window matters. An object per record would fail in every window.
        Assert.InRange(least, 0, Window * 8);
    }

    private sealed class FirstByte : Client.Serialization.IDeserializer<byte>
    {
        public byte Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => bytes[0];
    }
}
