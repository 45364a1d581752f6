using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using RequestTopic = OffsetCommitRequest.OffsetCommitRequestTopic;
using ResponsePartition = OffsetCommitResponse.OffsetCommitResponsePartition;
using ResponseTopic = OffsetCommitResponse.OffsetCommitResponseTopic;

/// <summary>Rejects unknown partitions, and passes the remaining offsets to the group coordinator.</summary>
internal sealed class OffsetCommitHandler(GroupCoordinators coordinators) : MessageHandler<OffsetCommitRequest>(ApiKey.OffsetCommit)
{
    private const short FirstVersionWithTopicIds = 10;

    /// <inheritdoc/>
    protected override void Handle(Request request, OffsetCommitRequest message)
    {
        var rejected = new OffsetCommitResponse();
        message.Topics = FilterUnknownPartitions(message.Topics, request.ApiVersion >= FirstVersionWithTopicIds, rejected);
        if (message.Topics.Count == 0)
        {
            request.Complete(rejected);
            return;
        }

        var call = new CoordinatorCall(request);
        var caller = CoordinatorCall.CreateCaller(request);
        var operation = new CommitOffsetsOperation(message, caller, result => call.Respond(Merge(rejected, result)))
        {
            Client = request.IdentifyClient(),
        };
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }

    private List<RequestTopic> FilterUnknownPartitions(List<RequestTopic> topics, bool byId, OffsetCommitResponse rejected)
    {
        var image = coordinators.Image;
        var existing = new List<RequestTopic>(topics.Count);
        foreach (var topic in topics)
        {
            var known = byId ? image.Topics.Find(topic.TopicId) : image.Topics.Find(topic.Name);
            var valid = topic.Partitions.FindAll(partition => known?.Find(partition.PartitionIndex) is not null);
            if (valid.Count < topic.Partitions.Count)
            {
                var error = known is null && byId ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition;
                foreach (var partition in topic.Partitions.Except(valid))
                {
                    GetOrAddTopic(rejected, topic.Name, topic.TopicId)
                        .Partitions.Add(new ResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = error });
                }
            }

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
    private static OffsetCommitResponse Merge(OffsetCommitResponse rejected, OffsetCommitResponse result)
    {
        if (rejected.Topics.Count == 0)
        {
            return result;
        }

        foreach (var topic in result.Topics)
        {
            GetOrAddTopic(rejected, topic.Name, topic.TopicId).Partitions.AddRange(topic.Partitions);
        }

        return rejected;
    }

    private static ResponseTopic GetOrAddTopic(OffsetCommitResponse response, string name, Uuid id)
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
