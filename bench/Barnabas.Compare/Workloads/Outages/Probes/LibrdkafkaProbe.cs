using Barnabas.Compare.Workloads.Outages.Calculations;
using Confluent.Kafka;

namespace Barnabas.Compare.Workloads.Outages.Probes;

/// <summary>The probe of librdkafka, which by default verifies no checksum. Thread-safe.</summary>
internal sealed class LibrdkafkaProbe() : Probe("librdkafka", Metric.LibrdkafkaWrites, Metric.LibrdkafkaReads)
{
    /// <summary>Returns the values that a new consumer receives, until all partitions end or nothing arrives for a time.</summary>
    public static List<string> Replay(Endpoint endpoint, string topic, int partitions, TimeSpan patience)
    {
        using var consumer = CreateConsumer(
            endpoint,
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
                    end = ended.Contains(result.Partition) ? end : ProbeLedger.Now + patience.TotalSeconds;

                    // librdkafka reports the end only after an empty fetch, which a partition that is being written never returns.
                    if (result.Offset + 1 == consumer.GetWatermarkOffsets(result.TopicPartition).High)
                    {
                        ended.Add(result.Partition);
                    }

                    break;
            }
        }

        return values;
    }

    /// <inheritdoc/>
    protected override Action<int, string> Connect(Endpoint endpoint, string group)
    {
        var consumer = CreateConsumer(endpoint, new() { GroupId = group });
        consumer.Subscribe(Topic);
        RunInBackground(() =>
        {
            while (true)
            {
                Ledger.OnRead(TryConsume(consumer)?.Message.Value ?? "");
            }
        });

        var config = Configure(new ProducerConfig { EnableIdempotence = true }, endpoint);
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

    private static T Configure<T>(T config, Endpoint endpoint)
        where T : ClientConfig
    {
        config.BootstrapServers = endpoint.Servers;
        if (endpoint.CaFile is not null)
        {
            (config.SecurityProtocol, config.SslCaLocation) = (SecurityProtocol.Ssl, endpoint.CaFile);
        }

        return config;
    }

    private static IConsumer<Ignore, string> CreateConsumer(Endpoint endpoint, ConsumerConfig config)
    {
        config.AutoOffsetReset = AutoOffsetReset.Earliest;
        return new ConsumerBuilder<Ignore, string>(Configure(config, endpoint)).SetLogHandler((_, _) => { }).Build();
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
