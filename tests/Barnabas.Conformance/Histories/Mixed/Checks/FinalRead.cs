using System.Text;
using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Shared;
using Confluent.Kafka;
using Partition = Barnabas.Client.TopicPartition;

namespace Barnabas.Conformance.Histories.Mixed.Checks;

/// <summary>A record as librdkafka has read it.</summary>
internal sealed record FinalRecord(long Offset, string Key, string Name, long TimestampMs);

/// <summary>All records of a partition at one isolation level, which librdkafka reads after the clients have stopped. Immutable.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Records">The records, in order.</param>
/// <param name="Position">The offset that the consumer reached. An open transaction keeps it below the end.</param>
/// <param name="End">The high watermark.</param>
internal sealed record FinalRead(Partition Partition, List<FinalRecord> Records, long Position, long End)
{
    /// <summary>Reads all partitions of the topics.</summary>
    public static List<FinalRead> Read(MixedCluster cluster, bool isCommitted, params string[] topics)
    {
        var reads = RoundTopics
            .GetPartitions(topics)
            .ToDictionary(each => each, each => new FinalRead(each, [], 0, cluster.GetEndOffset(each)));
        var config = RdkafkaSettings.CreateConsumer(cluster.Bootstrap, "final", isCommitted);
        config.EnablePartitionEof = true;
        using var consumer = new ConsumerBuilder<string, string?>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Assign(reads.Keys.Select(each => new TopicPartitionOffset(each.Topic, each.Partition, Offset.Beginning)));
        Polling.Retry(ReadAvailable, isComplete => !isComplete);
        return [.. reads.Values];

        bool ReadAvailable()
        {
            while (consumer.Consume(100) is { } result)
            {
                var read = reads[new Partition(result.Topic, result.Partition)];
                if (result.IsPartitionEOF)
                {
                    reads[read.Partition] = read with { Position = result.Offset };
                    continue;
                }

                var message = result.Message;
                var name = message.Value ?? Encoding.UTF8.GetString(message.Headers.GetLastBytes(RecordingProducer.NameHeader));
                read.Records.Add(new FinalRecord(result.Offset, message.Key, name, message.Timestamp.UnixTimestampMs));
            }

            return reads.Values.All(read => read.Position >= read.End);
        }
    }
}
