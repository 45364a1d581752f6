using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Reading;

[Collection(BrokersCollection.Name)]
public sealed class ReadTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Assigned_partitions_are_read_from_the_beginning(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, partitions: 3);
        for (var partition = 0; partition < 3; partition++)
        {
            WrittenRecords.Write(brokers.Port(kind), topic, partition, $"{partition}a", $"{partition}b");
            WrittenRecords.Write(brokers.Port(kind), topic, partition, $"{partition}c");
        }

        await using var consumer = new Consumer<string, string>(
            brokers.Connect(kind),
            new ConsumerSettings { Reset = OffsetReset.Earliest }
        );
        consumer.Assign([.. Enumerable.Range(0, 3).Select(partition => new TopicPartition(topic, partition))]);
        var read = new List<string>();
        await foreach (var record in consumer.ReadAsync())
        {
            Assert.Equal((topic, "k", WrittenRecords.TimestampMs), (record.Topic, record.Key, record.TimestampMs));
            read.Add(record.Value);
            if (read.Count == 9)
            {
                break;
            }
        }

        Assert.Equal(["0a", "0b", "0c", "1a", "1b", "1c", "2a", "2b", "2c"], read.Order());
        Assert.Equal(["0a", "0b", "0c"], read.Where(value => value[0] == '0'));
    }
}
