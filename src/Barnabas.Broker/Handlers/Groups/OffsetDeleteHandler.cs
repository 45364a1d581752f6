using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using RequestTopic = OffsetDeleteRequest.OffsetDeleteRequestTopic;
using ResponsePartition = OffsetDeleteResponse.OffsetDeleteResponsePartition;
using ResponseTopic = OffsetDeleteResponse.OffsetDeleteResponseTopic;

/// <summary>Rejects unknown partitions, and has the group coordinator delete the offsets of the others.</summary>
internal sealed class OffsetDeleteHandler(GroupCoordinators coordinators) : MessageHandler<OffsetDeleteRequest>(ApiKey.OffsetDelete)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, OffsetDeleteRequest message)
    {
        var rejected = new OffsetDeleteResponse();
        message.Topics = FilterUnknownPartitions(message.Topics, rejected);
        var call = new CoordinatorCall(request);
        var operation = new DeleteOffsetsOperation(message, result => call.Respond(Merge(rejected, result)));
        coordinators.Submit(message.GroupId, operation, call.OnSubmitted);
    }

    private List<RequestTopic> FilterUnknownPartitions(List<RequestTopic> topics, OffsetDeleteResponse rejected)
    {
        var existing = new List<RequestTopic>(topics.Count);
        foreach (var topic in topics)
        {
            var known = coordinators.Image.Topics.Find(topic.Name);
            var valid = topic.Partitions.FindAll(partition => known?.Find(partition.PartitionIndex) is not null);
            foreach (var partition in topic.Partitions.Except(valid))
            {
                GetOrAddTopic(rejected, topic.Name)
                    .Partitions.Add(
                        new ResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = ErrorCode.UnknownTopicOrPartition }
                    );
            }

            if (valid.Count > 0)
            {
                existing.Add(new RequestTopic { Name = topic.Name, Partitions = valid });
            }
        }

        return existing;
    }

    private static OffsetDeleteResponse Merge(OffsetDeleteResponse rejected, OffsetDeleteResponse result)
    {
        if (result.ErrorCode != ErrorCode.None || rejected.Topics.Count == 0)
        {
            return result;
        }

        foreach (var topic in result.Topics)
        {
            GetOrAddTopic(rejected, topic.Name).Partitions.AddRange(topic.Partitions);
        }

        return rejected;
    }

    private static ResponseTopic GetOrAddTopic(OffsetDeleteResponse response, string name)
    {
        foreach (var topic in response.Topics)
        {
            if (topic.Name == name)
            {
                return topic;
            }
        }

        var added = new ResponseTopic { Name = name };
        response.Topics.Add(added);
        return added;
    }
}
