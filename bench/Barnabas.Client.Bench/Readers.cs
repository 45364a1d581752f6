using Confluent.Kafka;

namespace Barnabas.Client.Bench;

/// <summary>Reads one partition from the beginning, record by record, with each client's default settings. Stateless.</summary>
internal static class Readers
{
    public static async Task WithBarnabas(string broker, string topic, int count)
    {
        await using var consumer = new Consumer<byte[]?, byte[]?>(new ConsumerOptions { BootstrapServers = broker });
        consumer.Assign(new TopicPartition(topic, 0));
        consumer.Seek(new TopicPartition(topic, 0), 0);
        await foreach (var _ in consumer.ReadAsync())
        {
            if (--count == 0)
            {
                return;
            }
        }
    }

    public static Task WithConfluent(string broker, string topic, int count)
    {
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(
            new ConsumerConfig { BootstrapServers = broker, GroupId = "bench" }
        ).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, 0));
        for (; count > 0; count--)
        {
            consumer.Consume();
        }

        return Task.CompletedTask;
    }
}
