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
/// <param name="local">This broker's coordinators.</param>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="brokers">The connections to other brokers; null if there are none.</param>
internal sealed class TransactionCoordinatorClient(TransactionCoordinators local, int nodeId, BrokerConnections? brokers)
{
    private const int TimeoutMs = 10_000;

    /// <summary>Has the coordinator verify that partitions belong to a transaction, or add them to it.</summary>
    public void Submit(string transactionalId, AddPartitionsOperation operation)
    {
        var leader = FindCoordinator(local.Image, transactionalId);
        if (brokers is null || leader == nodeId || leader == PartitionImage.NoLeader)
        {
            local.Submit(transactionalId, operation);
            return;
        }

        var parameters = operation.Request;
        var request = new AddPartitionsToTxnRequest
        {
            Transactions =
            [
                new()
                {
                    TransactionalId = transactionalId,
                    ProducerId = parameters.ProducerId,
                    ProducerEpoch = parameters.Epoch,
                    VerifyOnly = parameters.VerifyOnly,
                    Topics =
                    [
                        .. parameters
                            .Partitions.GroupBy(topicPartition => topicPartition.Topic)
                            .Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic
                            {
                                Name = topic.Key,
                                Partitions = [.. topic.Select(topicPartition => topicPartition.Partition)],
                            }),
                    ],
                },
            ],
        };
        bool IsLeader() => FindCoordinator(local.Image, transactionalId) == leader;
        brokers.SendToLeader<AddPartitionsToTxnResponse>(leader, request, TimeoutMs, IsLeader, response =>
            operation.Respond(Read(response))
        );
    }

    private static int FindCoordinator(MetadataImage image, string transactionalId) =>
        image.Topics.Find(TransactionPartition.Topic) is { } topic
            ? topic.Partitions[CoordinatorPartition.GetPartition(transactionalId, topic.Partitions.Length)].Leader
            : PartitionImage.NoLeader;

    private static AddedPartitions Read(AddPartitionsToTxnResponse? response)
    {
        if (response is not { ErrorCode: ErrorCode.None, ResultsByTransaction: [var result] })
        {
            return new AddedPartitions(
                response is { ErrorCode: not ErrorCode.None } failed ? failed.ErrorCode : ErrorCode.CoordinatorNotAvailable,
                []
            );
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
