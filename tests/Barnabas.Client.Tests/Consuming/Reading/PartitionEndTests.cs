using System.Collections.Concurrent;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests <see cref="ConsumerOptions.OnPartitionEnd"/>.</summary>
[Collection(BrokersCollection.Name)]
public sealed class PartitionEndTests(BrokersFixture brokers)
{
    private readonly ConcurrentQueue<(int Partition, long End, int Handled)> _ends = new();
    private int _handled;

    [Theory, OnBarnabas("records"), OnBarnabas("batches"), OnBarnabas("handlers"), OnKafka("records")]
    public async Task End_is_reported_once_after_its_records_are_processed(BrokerKind kind, string mode)
    {
        var (port, topic) = (brokers.Port(kind), brokers.NewTopic(kind, partitions: 2));
        WrittenRecords.Write(port, topic, 0, "a", "b", "c");
        await using var consumer = Create(port);
        consumer.Assign(new TopicPartition(topic, 0), new TopicPartition(topic, 1));
        var reading = Task.Run(() => ReadAsync(consumer, mode));
        Polling.Until(() => _ends.Count == 2);
        WrittenRecords.Write(port, topic, 0, "d");
        Polling.Until(() => _ends.Count == 3);
        await consumer.DisposeAsync();
        await reading;
        Assert.Equal([(3, 3), (4, 4)], _ends.Where(each => each.Partition == 0).Select(each => (each.End, each.Handled)));
        Assert.Equal(0, Assert.Single(_ends, each => each.Partition == 1).End);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task End_is_reported_again_after_a_seek_and_after_a_new_assignment(BrokerKind kind)
    {
        var (port, topic) = (brokers.Port(kind), brokers.NewTopic(kind));
        WrittenRecords.Write(port, topic, 0, "a", "b");
        await using var consumer = Create(port);
        consumer.Assign(new TopicPartition(topic, 0));
        var reading = Task.Run(() => ReadAsync(consumer, "records"));
        foreach (var (reported, offset) in new[] { (1, 2), (2, 1) })
        {
            Polling.Until(() => _ends.Count == reported);
            consumer.Seek(new TopicPartition(topic, 0), offset);
        }

        Polling.Until(() => _ends.Count == 3);
        consumer.Assign();
        consumer.Assign(new TopicPartition(topic, 0));
        consumer.Seek(new TopicPartition(topic, 0), 2);
        Polling.Until(() => _ends.Count >= 4);
        await consumer.DisposeAsync();
        await reading;
        Assert.Equal([(0, 2, 2), (0, 2, 2), (0, 2, 3)], _ends.Take(3));
        Assert.Equal(2, _ends.Last().End);
    }

    private Consumer<string, string> Create(int port) =>
        Consumers.Create(port, configure: options =>
            options.OnPartitionEnd = (partition, end) => _ends.Enqueue((partition.Partition, end, Volatile.Read(ref _handled)))
        );

    private async Task ReadAsync(Consumer<string, string> consumer, string mode)
    {
        if (mode == "handlers")
        {
            await consumer.HandleAsync((_, _) => ProcessAsync(1), concurrency: 2);
        }
        else if (mode == "batches")
        {
            await foreach (var batch in consumer.ReadBatchesAsync(2, TimeSpan.FromMilliseconds(10)))
            {
                await ProcessAsync(batch.Count);
            }
        }
        else
        {
            await foreach (var _ in consumer.ReadAsync())
            {
                await ProcessAsync(1);
            }
        }
    }

    /// <summary>Takes long enough for a premature report to arrive first.</summary>
    private async ValueTask ProcessAsync(int count)
    {
        await Task.Delay(30);
        Interlocked.Add(ref _handled, count);
    }
}
