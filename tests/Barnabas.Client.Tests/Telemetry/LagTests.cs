using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Telemetry;

/// <summary>Tests the consumer's lag metric.</summary>
[Collection(BrokersCollection.Name)]
public sealed class LagTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Lag_grows_while_a_partition_is_not_fetched_and_ends_with_the_consumer()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var partition = new TopicPartition(topic, 0);
        using var listener = new Listener(topic);
        WrittenRecords.Write(port, topic, 0, "a", "b", "c");
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(BrokerKind.Barnabas),
            Reader.Member(topic) with
            {
                LagIntervalMs = 10,
            }
        );
        consumer.Subscribe(topic);
        await Reader.Take(consumer, 2);
        consumer.Pause(partition);
        Polling.Until(() => listener.ObserveLags() is [2]);
        WrittenRecords.Write(port, topic, 0, "d", "e");
        Polling.Until(() => listener.ObserveLags() is [4]);
        consumer.Resume(partition);
        await using var reader = new Reader(consumer);
        Polling.Until(() => listener.ObserveLags() is [0]);
        await consumer.DisposeAsync();
        Assert.Empty(listener.ObserveLags());
    }
}
