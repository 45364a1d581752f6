using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

using RequestGroup = OffsetFetchRequest.OffsetFetchRequestGroup;
using ResponseGroup = OffsetFetchResponse.OffsetFetchResponseGroup;
using ResponseTopic = OffsetFetchResponse.OffsetFetchResponseTopics;

/// <summary>Returns the committed offsets of one group or, from version 8, of several.</summary>
internal sealed class OffsetFetchHandler(GroupCoordinators coordinators) : MessageHandler<OffsetFetchRequest>(ApiKey.OffsetFetch)
{
    private const short FirstVersionWithGroups = 8;
    private const short FirstVersionWithTopicIds = 10;

    /// <inheritdoc/>
    protected override void Handle(Request request, OffsetFetchRequest message)
    {
        var groups = request.ApiVersion >= FirstVersionWithGroups ? message.Groups : [SingleGroup.ToGroup(message)];
        if (groups.Count == 0)
        {
            request.Complete(new OffsetFetchResponse());
            return;
        }

        var results = new ResponseGroup[groups.Count];
        var version = request.ApiVersion;
        var call = new CoordinatorCall(request, groups.Count, () => CreateResponse(version, groups, results));
        for (var i = 0; i < groups.Count; i++)
        {
            Fetch(groups[i], i, version >= FirstVersionWithTopicIds, message.RequireStable, results, call);
        }
    }

    private void Fetch(RequestGroup group, int index, bool byId, bool requireStable, ResponseGroup[] results, CoordinatorCall call)
    {
        var unknown = byId ? ResolveIds(group) : [];
        var operation = new FetchOffsetsOperation(group, requireStable, result =>
        {
            if (byId)
            {
                ResolveNames(result);
                if (result.ErrorCode == ErrorCode.None)
                {
                    result.Topics.AddRange(unknown);
                }
            }

            results[index] = result;
            call.OnCompleted();
        });
        coordinators.Submit(group.GroupId, operation, call.OnSubmitted);
    }

    // Fills in the topic names, and removes and returns the unknown topics.
    private List<ResponseTopic> ResolveIds(RequestGroup group)
    {
        var unknown = new List<ResponseTopic>();
        if (group.Topics is null)
        {
            return unknown;
        }

        var known = new List<OffsetFetchRequest.OffsetFetchRequestTopics>(group.Topics.Count);
        foreach (var topic in group.Topics)
        {
            if (coordinators.Image.Topics.Find(topic.TopicId) is { } image)
            {
                topic.Name = image.Name;
                known.Add(topic);
                continue;
            }

            unknown.Add(
                new ResponseTopic
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.PartitionIndexes.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartitions
                    {
                        PartitionIndex = partition,
                        CommittedOffset = -1,
                        CommittedLeaderEpoch = -1,
                        Metadata = "",
                        ErrorCode = ErrorCode.UnknownTopicId,
                    }),
                }
            );
        }

        group.Topics = known;
        return unknown;
    }

    // Fills in the topic IDs for a request for all topics. Deleted topics have no ID and are omitted.
    private void ResolveNames(ResponseGroup result)
    {
        foreach (var topic in result.Topics)
        {
            if (topic.TopicId == Uuid.Zero)
            {
                topic.TopicId = coordinators.Image.Topics.Find(topic.Name)?.Id ?? Uuid.Zero;
            }
        }

        result.Topics.RemoveAll(topic => topic.TopicId == Uuid.Zero);
    }

    private static OffsetFetchResponse CreateResponse(short version, List<RequestGroup> groups, ResponseGroup[] results) =>
        version >= FirstVersionWithGroups
            ? new OffsetFetchResponse { Groups = [.. results] }
            : SingleGroup.CreateResponse(version, groups[0], results[0]);

    /// <summary>Converts the requests and responses of versions before 8, which contain a single group.</summary>
    private static class SingleGroup
    {
        private const short FirstVersionWithGroupError = 2;

        public static RequestGroup ToGroup(OffsetFetchRequest message) =>
            new()
            {
                GroupId = message.GroupId,
                Topics = message.Topics?.ConvertAll(topic => new OffsetFetchRequest.OffsetFetchRequestTopics
                {
                    Name = topic.Name,
                    PartitionIndexes = topic.PartitionIndexes,
                }),
            };

        public static OffsetFetchResponse CreateResponse(short version, RequestGroup requested, ResponseGroup result)
        {
            var response = new OffsetFetchResponse { ErrorCode = result.ErrorCode };
            if (result.ErrorCode != ErrorCode.None && version < FirstVersionWithGroupError)
            {
                // These versions have no group-level error field, so every partition carries the error.
                response.Topics = requested.Topics!.ConvertAll(topic =>
                    Topic(topic.Name, topic.PartitionIndexes.ConvertAll(partition => Partition(partition, -1, -1, "", result.ErrorCode)))
                );
                return response;
            }

            response.Topics = result.Topics.ConvertAll(topic =>
                Topic(
                    topic.Name,
                    topic.Partitions.ConvertAll(p =>
                        Partition(p.PartitionIndex, p.CommittedOffset, p.CommittedLeaderEpoch, p.Metadata, p.ErrorCode)
                    )
                )
            );
            return response;
        }

        private static OffsetFetchResponse.OffsetFetchResponseTopic Topic(
            string name,
            List<OffsetFetchResponse.OffsetFetchResponsePartition> partitions
        ) => new() { Name = name, Partitions = partitions };

        private static OffsetFetchResponse.OffsetFetchResponsePartition Partition(
            int index,
            long offset,
            int epoch,
            string? metadata,
            ErrorCode error
        ) =>
            new()
            {
                PartitionIndex = index,
                CommittedOffset = offset,
                CommittedLeaderEpoch = epoch,
                Metadata = metadata,
                ErrorCode = error,
            };
    }
}
