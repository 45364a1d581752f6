using Barnabas.Base;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Sends a partition leader's AddPartitionsToTxn requests to the transaction coordinator, on this broker or another. Immutable; any thread
/// may use it.
/// </summary>
/// <param name="here">This broker's coordinators.</param>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="others">The connections to other brokers; null if there are none.</param>
internal sealed class TransactionQuestions(TransactionCoordinators here, int nodeId, BrokerLinks? others)
{
    private const int TimeoutMs = 10_000;

    /// <summary>Has the coordinator verify that partitions belong to a transaction, or add them to it.</summary>
    public void Submit(string transactionalId, AddPartitionsOperation operation)
    {
        var leader = LeaderOf(here.Image, transactionalId);
        if (others is null || leader == nodeId || leader == PartitionImage.NoLeader)
        {
            here.Submit(transactionalId, operation);
            return;
        }

        var asked = operation.Asked;
        var request = new AddPartitionsToTxnRequest
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = transactionalId,
                    ProducerId = asked.ProducerId,
                    ProducerEpoch = asked.Epoch,
                    VerifyOnly = asked.VerifyOnly,
                    Topics = [.. asked.Partitions.GroupBy(at => at.Topic).Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
                    {
                        Name = topic.Key, Partitions = [.. topic.Select(at => at.Partition)],
                    })],
                },
            ],
        };
        others.Ask<AddPartitionsToTxnResponse>(leader, request, TimeoutMs, response => operation.Answer(Read(response)));
    }

    private static int LeaderOf(MetadataImage image, string transactionalId) =>
        image.Topics.Find(TransactionPartition.Topic) is { } topic
            ? topic.Partitions[CoordinatorPartition.Of(transactionalId, topic.Partitions.Length)].Leader : PartitionImage.NoLeader;

    private static AddedPartitions Read(AddPartitionsToTxnResponse? response)
    {
        if (response is not { ErrorCode: ErrorCode.None, ResultsByTransaction: [var result] })
        {
            return new AddedPartitions(response is { ErrorCode: not ErrorCode.None } refused ? refused.ErrorCode : ErrorCode.CoordinatorNotAvailable, []);
        }

        var absent = new List<TopicPartition>();
        foreach (var topic in result.TopicResults)
        {
            foreach (var partition in topic.ResultsByPartition)
            {
                if (partition.PartitionErrorCode is not (ErrorCode.None or ErrorCode.TransactionAbortable))
                {
                    return new AddedPartitions(partition.PartitionErrorCode, []);
                }

                if (partition.PartitionErrorCode == ErrorCode.TransactionAbortable)
                {
                    absent.Add(new TopicPartition(topic.Name, partition.PartitionIndex));
                }
            }
        }

        return new AddedPartitions(ErrorCode.None, absent);
    }
}
