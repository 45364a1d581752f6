using Barnabas.Broker;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Reading;

[Collection(BrokersCollection.Name)]
public sealed class FetchOrderTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Partitions_of_interleaved_topics_are_all_fetched(BrokerKind kind)
    {
        var (first, second) = (brokers.NewTopic(kind, partitions: 2), brokers.NewTopic(kind, partitions: 2));
        TopicPartition[] partitions = [new(first, 0), new(second, 0), new(first, 1), new(second, 1)];
        foreach (var (index, partition) in partitions.Index())
        {
            WrittenRecords.Write(brokers.Port(kind), partition.Topic, partition.Partition, $"{index}");
        }

        await using var consumer = Consumers.Create(brokers.Port(kind));
        consumer.Assign(partitions);
        Assert.Equal(["0", "1", "2", "3"], (await Reader.Take(consumer, 4)).Order());
    }

    [Fact]
    public async Task Backlog_does_not_starve_other_partitions_without_a_fetch_session()
    {
        var config = new Dictionary<string, string> { ["max.incremental.fetch.session.cache.slots"] = "0" };
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = config });
        foreach (var topic in new[] { "a", "b" })
        {
            // The idle partition 0 stays first, and must not take its topic's backlog with it.
            BrokersFixture.CreateTopic(broker.Port, topic, partitions: 2);
            for (var i = 0; i < 30; i++)
            {
                WrittenRecords.Write(broker.Port, topic, 1, new string('x', 2000));
            }
        }

        await using var consumer = Consumers.Create(broker.Port, configure: options => options.MaxFetchBytes = 1024);
        consumer.Assign([new("a", 0), new("a", 1), new("b", 0), new("b", 1)]);
        using var limit = new CancellationTokenSource(Consumers.Limit);
        var topics = await consumer.ReadAsync(limit.Token).Select(record => record.Topic).Take(30).ToListAsync(limit.Token);
        Assert.Equal(["a", "b"], topics.Distinct().Order());
    }
}
