using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>Adds the partition that stores a group's offsets to a transaction.</summary>
/// <param name="coordinators">The transaction coordinators of this broker.</param>
/// <param name="defaultOffsetsPartitions">The partition count to assume if the offsets topic does not exist yet.</param>
internal sealed class AddOffsetsToTxnHandler(TransactionCoordinators coordinators, int defaultOffsetsPartitions)
    : MessageHandler<AddOffsetsToTxnRequest>(ApiKey.AddOffsetsToTxn)
{
    private const short FirstVersionWithProducerFenced = 2;

    /// <inheritdoc/>
    protected override void Handle(Request request, AddOffsetsToTxnRequest message)
    {
        var topic = coordinators.Image.Topics.Find(GroupPartition.Topic);
        var partition = CoordinatorPartition.GetPartition(message.GroupId, topic?.Partitions.Length ?? defaultOffsetsPartitions);
        var addPartitions = new AddPartitions(
            message.TransactionalId,
            message.ProducerId,
            message.ProducerEpoch,
            [new TopicPartition(GroupPartition.Topic, partition)]
        );
        var call = new CoordinatorCall(request);
        var version = request.ApiVersion;
        var operation = new AddPartitionsOperation(addPartitions, result =>
            call.Respond(
                new AddOffsetsToTxnResponse { ErrorCode = LegacyErrorCodes.Map(result.Error, version >= FirstVersionWithProducerFenced) }
            )
        );
        coordinators.Submit(message.TransactionalId, operation, call.OnSubmitted);
    }
}
