using Barnabas.Client;
using Orders.Tour.Hosting;

namespace Orders.Tour;

internal static class TopicReader
{
    /// <summary>Returns the orders that a topic contains now, in the offset order of each partition. It needs no consumer group.</summary>
    public static async Task<List<Order>> ReadAllAsync(string servers, string topic, CancellationToken cancellationToken)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers, OnWarning = Narrator.Warn });
        var description = await admin.Topics.DescribeAsync(topic, cancellationToken);
        TopicPartition[] partitions = [.. description.Partitions.Select(partition => new TopicPartition(topic, partition.Partition))];
        var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, cancellationToken);
        var ends = await admin.Topics.GetEndOffsetsAsync(partitions, cancellationToken);
        var unfinished = partitions.Where(partition => starts[partition] < ends[partition]).ToHashSet();
        List<Order> orders = [];
        if (unfinished.Count == 0)
        {
            return orders;
        }

        var options = new ConsumerOptions
        {
            BootstrapServers = servers,
            OffsetReset = OffsetReset.Earliest,
            OnWarning = Narrator.Warn,
        };
        await using var consumer = new Consumer<string, Order>(options, values: Order.Serde);
        consumer.Assign([.. unfinished]);
        await foreach (var record in consumer.ReadAsync(cancellationToken))
        {
            orders.Add(record.Value);
            if (record.Offset + 1 == ends[record.Partition] && unfinished.Remove(record.Partition) && unfinished.Count == 0)
            {
                break;
            }
        }

        return orders;
    }
}
