using Confluent.Kafka;

namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>The probe of librdkafka, which by default verifies no checksum. Thread-safe.</summary>
internal sealed class LibrdkafkaProbe() : Probe("librdkafka", Metric.LibrdkafkaWrites, Metric.LibrdkafkaReads)
{
    /// <summary>Returns the values that a new consumer receives, until all partitions end or nothing arrives for a time.</summary>
    public static List<string> Replay(string servers, string topic, int partitions, TimeSpan patience)
    {
        using var consumer = CreateConsumer(
            servers,
            new()
            {
                GroupId = "replay",
                EnableAutoCommit = false,
                EnablePartitionEof = true,
            }
        );
        consumer.Assign(Enumerable.Range(0, partitions).Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
        var (values, ended) = (new List<string>(), new HashSet<int>());
        for (var end = ProbeLedger.Now + patience.TotalSeconds; ended.Count < partitions && ProbeLedger.Now < end; )
        {
            switch (TryConsume(consumer))
            {
                case { IsPartitionEOF: true } result:
                    ended.Add(result.Partition);
                    break;
                case { } result:
                    values.Add(result.Message.Value);
                    end = ProbeLedger.Now + patience.TotalSeconds;
                    break;
            }
        }

        return values;
    }

    /// <inheritdoc/>
    protected override Action<int, string> Connect(string servers, string group)
    {
        var consumer = CreateConsumer(servers, new() { GroupId = group });
        consumer.Subscribe(Topic);
        RunInBackground(() =>
        {
            while (true)
            {
                Ledger.OnRead(TryConsume(consumer)?.Message.Value ?? "");
            }
        });

        var config = new ProducerConfig { BootstrapServers = servers, EnableIdempotence = true };
        var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        return (partition, value) =>
        {
            try
            {
                producer.Produce(new TopicPartition(Topic, partition), new() { Value = value }, report =>
                    Ledger.OnSent(value, !report.Error.IsError)
                );
            }
            catch (KafkaException)
            {
                Ledger.OnSent(value, isAcknowledged: false);
            }
        };
    }

    private static IConsumer<Ignore, string> CreateConsumer(string servers, ConsumerConfig config)
    {
        (config.BootstrapServers, config.AutoOffsetReset) = (servers, AutoOffsetReset.Earliest);
        return new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build();
    }

    private static ConsumeResult<Ignore, string>? TryConsume(IConsumer<Ignore, string> consumer)
    {
        try
        {
            return consumer.Consume(millisecondsTimeout: 200);
        }
        catch (ConsumeException)
        {
            return null;
        }
    }
}
