using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Topics;
using Barnabas.Log.Producers;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>Returns the producer state of partitions, which it reads in the turns of their shards.</summary>
internal sealed class DescribeProducersHandler(PartitionFinder partitions)
    : MessageHandler<DescribeProducersRequest>(ApiKey.DescribeProducers)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeProducersRequest message)
    {
        var response = new DescribeProducersResponse();
        var fanOut = new ShardFanOut(() => request.Complete(response));
        foreach (var topic in message.Topics)
        {
            var results = new DescribeProducersResponse.TopicResponse { Name = topic.Name };
            response.Topics.Add(results);
            foreach (var index in topic.PartitionIndexes)
            {
                var result = new DescribeProducersResponse.PartitionResponse { PartitionIndex = index };
                results.Partitions.Add(result);
                (result.ErrorCode, result.ErrorMessage) = Find(topic.Name, index, out var replica);
                if (result.ErrorCode == ErrorCode.None)
                {
                    fanOut.Run(
                        replica,
                        () => result.ActiveProducers = replica.DescribeProducers().Select(Describe).ToList(),
                        failed: () => result.ErrorCode = ErrorCode.KafkaStorageError
                    );
                }
            }
        }

        fanOut.End();
    }

    private static DescribeProducersResponse.ProducerState Describe(ProducerDescription producer) =>
        new()
        {
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.Epoch,
            LastSequence = producer.LastSequence,
            LastTimestamp = producer.LastTimestampMs,
            CoordinatorEpoch = producer.CoordinatorEpoch,
            CurrentTxnStartOffset = producer.TransactionFirstOffset,
        };

    // As in Kafka, only topic-level errors have a message.
    private (ErrorCode Error, string? Message) Find(string topic, int partition, out Replica replica)
    {
        var error = partitions.FindLeader(topic, partition, PartitionFinder.AnyEpoch, out replica);
        if (error != ErrorCode.UnknownTopicOrPartition || partitions.IsTopicKnown(topic))
        {
            return (error, null);
        }

        return TopicNames.Validate(topic) is { } problem
            ? (ErrorCode.InvalidTopicException, problem)
            : (error, "No topic has this name. List the topics to check it.");
    }
}
