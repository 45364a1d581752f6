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
}
