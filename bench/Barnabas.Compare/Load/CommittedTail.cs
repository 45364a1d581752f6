using Barnabas.Client;

namespace Barnabas.Compare.Load;

/// <summary>Measures the latency of a pipeline with a read_committed consumer at the end of its output topic. Stateless.</summary>
internal static class CommittedTail
{
    /// <summary>Returns the median and the 99th percentile. An additional first second of records is not measured.</summary>
    /// <param name="contender">The owner of the topic.</param>
    /// <param name="topic">The pipeline's output.</param>
    /// <param name="rate">The records per second.</param>
    /// <param name="write">Writes a number of records to the pipeline's input at that rate.</param>
    /// <param name="getDueNs">Returns the time at which a value was due.</param>
    public static (Metric, double)[] Measure(Contender contender, TopicSet topic, int rate, Action<int> write, Func<byte[], long> getDueNs)
    {
        var records = rate + (int)Math.Ceiling(rate * contender.Seconds);
        using var consumer = new Consumer<byte[]?, byte[]>(
            ConsumerOptions.FromProperties([new("bootstrap.servers", contender.Broker.Address), new("isolation.level", "read_committed")])
        );
        var partitions = Enumerable.Range(0, topic.Partitions).Select(index => new TopicPartition(topic.GetName(0), index)).ToArray();
        var ends = topic.WaitUntilServed(contender.Port);
        consumer.Assign(partitions);
        Array.ForEach(partitions, partition => consumer.Seek(partition, ends[partition.Partition]));
        var reading = consumer
            .ReadAsync()
            .Take(records)
            .Select(record => (Linux.NowNs - getDueNs(record.Value)) / 1e6)
            .ToListAsync()
            .AsTask();
        write(records);
        Wait.Until($"{topic.GetName(0)} has all records", () => reading.IsCompleted);
        return Loads.GetLatencies(reading.GetAwaiter().GetResult().Skip(rate));
    }
}
