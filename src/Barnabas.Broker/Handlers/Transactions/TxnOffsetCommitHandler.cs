using Barnabas.Base;
using Barnabas.Broker.Coordinators;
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
        var rejected = new TxnOffsetCommitResponse();
        message.Topics = FilterUnknownPartitions(
            message.Topics,
            request.ApiVersion >= CommitInTransactionOperation.FirstVersionWithTopicIds,
            rejected
        );
        if (message.Topics.Count == 0)
        {
            request.Complete(rejected);
            return;
        }

        var call = new CoordinatorCall(request);
        var operation = new CommitInTransactionOperation(message, result => call.Respond(Merge(rejected, result)), request.ApiVersion)
        {
            Client = request.IdentifyClient(),
        };
        if (groups.Admit(message.GroupId, operation) is { } replica)
        {
            new TransactionalCommit(replica, message, operation, call.OnSubmitted, request.ApiVersion).Begin(verifier);
        }
        else
        {
            call.OnSubmitted();
        }
    }

    private List<RequestTopic> FilterUnknownPartitions(List<RequestTopic> topics, bool byId, TxnOffsetCommitResponse rejected)
    {
        var existing = new List<RequestTopic>(topics.Count);
        foreach (var topic in topics)
        {
            var known = byId ? groups.Image.Topics.Find(topic.TopicId) : groups.Image.Topics.Find(topic.Name);
            var error = known is null && byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
            foreach (var partition in topic.Partitions.Where(partition => known?.Find(partition.PartitionIndex) is null))
            {
                GetOrAddTopic(rejected, topic.Name, topic.TopicId)
                    .Partitions.Add(new ResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = error });
            }

            var valid = topic.Partitions.FindAll(partition => known?.Find(partition.PartitionIndex) is not null);
            if (valid.Count > 0)
            {
                existing.Add(
                    new RequestTopic
                    {
                        Name = known!.Name,
                        TopicId = known.Id,
                        Partitions = valid,
                    }
                );
            }
        }

        return existing;
    }

    // As in Kafka, the rejected partitions come first within each topic.
    private static TxnOffsetCommitResponse Merge(TxnOffsetCommitResponse rejected, TxnOffsetCommitResponse result)
    {
        foreach (var topic in result.Topics)
        {
            GetOrAddTopic(rejected, topic.Name, topic.TopicId).Partitions.AddRange(topic.Partitions);
        }

        return rejected;
    }

    private static ResponseTopic GetOrAddTopic(TxnOffsetCommitResponse response, string name, Uuid id)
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
