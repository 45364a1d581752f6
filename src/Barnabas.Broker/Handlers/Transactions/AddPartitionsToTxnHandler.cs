using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Topics;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Transactions;

using PartitionResult = AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult;
using RequestTopic = AddPartitionsToTxnRequest.AddPartitionsToTxnTopic;
using TopicResult = AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult;
using TransactionResult = AddPartitionsToTxnResponse.AddPartitionsToTxnResult;

/// <summary>
/// Adds partitions to a transaction, all or none. A producer sends one transaction. A broker can send several, and can request verification
/// only.
/// </summary>
internal sealed class AddPartitionsToTxnHandler(TransactionCoordinators coordinators)
    : MessageHandler<AddPartitionsToTxnRequest>(ApiKey.AddPartitionsToTxn)
{
    private const short FirstVersionWithProducerFenced = 2,
        FirstVersionForBrokers = 4;

    /// <inheritdoc/>
    protected override void Handle(Request request, AddPartitionsToTxnRequest message)
    {
        var isBroker = request.ApiVersion >= FirstVersionForBrokers;
        if (isBroker)
        {
            request.ExemptFromQuotas();
        }

        var requested = isBroker ? message.Transactions : [FromProducerRequest(message)];
        var results = new TransactionResult?[requested.Count];
        if (requested.Count == 0)
        {
            request.Complete(new AddPartitionsToTxnResponse());
            return;
        }

        var client = request.IdentifyClient();
        var call = new CoordinatorCall(request, requested.Count, () =>
            isBroker
                ? new AddPartitionsToTxnResponse { ResultsByTransaction = [.. results.OfType<TransactionResult>()] }
                : new AddPartitionsToTxnResponse { ResultsByTopicV3AndBelow = results[0]!.TopicResults }
        );
        for (var i = 0; i < requested.Count; i++)
        {
            var index = i;
            Submit(requested[i], request.ApiVersion, client, call, result => results[index] = result);
        }
    }

    private void Submit(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction requested,
        short version,
        ClientIdentity client,
        CoordinatorCall call,
        Action<TransactionResult> callback
    )
    {
        var isBroker = version >= FirstVersionForBrokers;
        if (requested.Topics.Exists(topic => topic.Partitions.Exists(p => ValidatePartition(topic.Name, p, isBroker) != ErrorCode.None)))
        {
            callback(
                CreateResult(requested, at =>
                    ValidatePartition(at.Topic, at.Partition, isBroker) is var problem and not ErrorCode.None
                        ? problem
                        : ErrorCode.OperationNotAttempted
                )
            );
            call.OnCompleted();
            call.OnSubmitted();
            return;
        }

        var partitions = requested.Topics.SelectMany(topic => topic.Partitions, (topic, p) => new TopicPartition(topic.Name, p)).ToList();
        var addPartitions = new AddPartitions(requested.TransactionalId, requested.ProducerId, requested.ProducerEpoch, partitions)
        {
            ClientVersion = isBroker ? (short)2 : (short)0,
            VerifyOnly = requested.VerifyOnly,
        };
        var operation = new AddPartitionsOperation(addPartitions, added =>
        {
            callback(CreateResult(requested, at => LegacyErrorCodes.Map(added.GetError(at), version >= FirstVersionWithProducerFenced)));
            call.OnCompleted();
        }) { Client = client };
        coordinators.Submit(requested.TransactionalId, operation, call.OnSubmitted);
    }

    // Only brokers may add the offsets topic, on behalf of their groups. Producers use AddOffsetsToTxn.
    private ErrorCode ValidatePartition(string topic, int partition, bool isBroker) =>
        !isBroker && TopicNames.IsInternal(topic) ? ErrorCode.TopicAuthorizationFailed
        : coordinators.Image.Topics.Find(topic)?.Find(partition) is null ? ErrorCode.UnknownTopicOrPartition
        : ErrorCode.None;

    private static TransactionResult CreateResult(
        AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction requested,
        Func<TopicPartition, ErrorCode> getError
    ) =>
        new()
        {
            TransactionalId = requested.TransactionalId,
            TopicResults = requested.Topics.ConvertAll(topic => new TopicResult
            {
                Name = topic.Name,
                ResultsByPartition = topic.Partitions.ConvertAll(partition => new PartitionResult
                {
                    PartitionIndex = partition,
                    PartitionErrorCode = getError(new TopicPartition(topic.Name, partition)),
                }),
            }),
        };

    private static AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction FromProducerRequest(AddPartitionsToTxnRequest message) =>
        new()
        {
            TransactionalId = message.V3AndBelowTransactionalId,
            ProducerId = message.V3AndBelowProducerId,
            ProducerEpoch = message.V3AndBelowProducerEpoch,
            Topics = [.. message.V3AndBelowTopics.Select(topic => new RequestTopic { Name = topic.Name, Partitions = topic.Partitions })],
        };
}
