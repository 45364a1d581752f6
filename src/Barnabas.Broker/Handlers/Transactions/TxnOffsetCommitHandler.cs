using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers.Producing;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Transactions;

using RequestTopic = TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic;
using ResponsePartition = TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition;
using ResponseTopic = TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic;

/// <summary>
/// Commits a group's offsets within a transaction. Rejects unknown partitions, verifies that the transaction is ongoing, and passes the
/// remaining offsets to the group coordinator.
/// </summary>
internal sealed class TxnOffsetCommitHandler(GroupCoordinators groups, TransactionVerifier verifier)
    : MessageHandler<TxnOffsetCommitRequest>(ApiKey.TxnOffsetCommit)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, TxnOffsetCommitRequest message)
    {
        var refused = new TxnOffsetCommitResponse();
        message.Topics = Existing(
            message.Topics, request.ApiVersion >= CommitInTransactionOperation.FirstVersionWithTopicIds, refused);
        if (message.Topics.Count == 0)
        {
            request.Complete(refused);
            return;
        }

        var call = new CoordinatorCall(request);
        var operation = new CommitInTransactionOperation(message, answer => call.Answer(Join(refused, answer)), request.ApiVersion);
        if (groups.Admit(message.GroupId, operation) is { } replica)
        {
            new TransactionalCommit(replica, message, operation, call.Submitted, request.ApiVersion).Begin(verifier);
        }
        else
        {
            call.Submitted();
        }
    }

    private List<RequestTopic> Existing(List<RequestTopic> topics, bool byId, TxnOffsetCommitResponse refused)
    {
        var existing = new List<RequestTopic>(topics.Count);
        foreach (var topic in topics)
        {
            var known = byId ? groups.Image.Topics.Find(topic.TopicId) : groups.Image.Topics.Find(topic.Name);
            var error = known is null && byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
            foreach (var partition in topic.Partitions.Where(partition => known?.Find(partition.PartitionIndex) is null))
            {
                Of(refused, topic.Name, topic.TopicId).Partitions.Add(new ResponsePartition
                {
                    PartitionIndex = partition.PartitionIndex, ErrorCode = error,
                });
            }

            var good = topic.Partitions.FindAll(partition => known?.Find(partition.PartitionIndex) is not null);
            if (good.Count > 0)
            {
                existing.Add(new RequestTopic { Name = known!.Name, TopicId = known.Id, Partitions = good });
            }
        }

        return existing;
    }

    // As in Kafka, the rejected partitions come first within each topic.
    private static TxnOffsetCommitResponse Join(TxnOffsetCommitResponse refused, TxnOffsetCommitResponse answer)
    {
        foreach (var topic in answer.Topics)
        {
            Of(refused, topic.Name, topic.TopicId).Partitions.AddRange(topic.Partitions);
        }

        return refused;
    }

    private static ResponseTopic Of(TxnOffsetCommitResponse response, string name, Uuid id)
    {
        foreach (var topic in response.Topics)
        {
            // A rejected topic has only the name or the ID from the request. A committed topic has both.
            if (topic.TopicId != Uuid.Zero && id != Uuid.Zero ? topic.TopicId == id : topic.Name == name)
            {
                return topic;
            }
        }

        var added = new ResponseTopic { Name = name, TopicId = id };
        response.Topics.Add(added);
        return added;
    }
}
