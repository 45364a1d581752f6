using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for committed offsets, which require a permission on the group and on each topic. Stateless.</summary>
internal static class GroupOffsetRules
{
    private const ErrorCode ForbiddenGroup = ErrorCode.GroupAuthorizationFailed, ForbiddenTopic = ErrorCode.TopicAuthorizationFailed;
    private const short FirstFetchWithGroups = 8;

    public static Admission Commit(Permissions who, OffsetCommitRequest asked)
    {
        if (!who.May(AccessOperation.Read, ResourceKind.Group, asked.GroupId))
        {
            return Admission.Refused(new OffsetCommitResponse { Topics = asked.Topics.ConvertAll(topic => Refused(topic, ForbiddenGroup)) });
        }

        var refused = Take(who, AccessOperation.Read, asked.Topics, topic => NameOf(who.Image, topic.Name, topic.TopicId));
        return refused.Count == 0 ? Admission.Whole
            : Admission.With<OffsetCommitResponse>(answer => answer.Topics.AddRange(refused.ConvertAll(topic => Refused(topic, ForbiddenTopic))));
    }

    /// <summary>A request for all of a group's offsets returns only the topics that the principal may describe.</summary>
    public static Admission Fetch(Permissions who, OffsetFetchRequest asked, short version) =>
        version >= FirstFetchWithGroups ? FetchMany(who, asked) : FetchOne(who, asked, version);

    /// <summary>Deleting offsets requires Delete on the group and Read on the topic.</summary>
    public static Admission Delete(Permissions who, OffsetDeleteRequest asked)
    {
        if (!who.May(AccessOperation.Delete, ResourceKind.Group, asked.GroupId))
        {
            return Admission.Refused(new OffsetDeleteResponse { ErrorCode = ForbiddenGroup });
        }

        var refused = Take(who, AccessOperation.Read, asked.Topics, topic => topic.Name);
        return refused.Count == 0 ? Admission.Whole : Admission.With<OffsetDeleteResponse>(answer =>
        {
            if (answer.ErrorCode == ErrorCode.None)
            {
                answer.Topics.AddRange(refused.ConvertAll(topic => new OffsetDeleteResponse.OffsetDeleteResponseTopic
                {
                    Name = topic.Name,
                    Partitions = topic.Partitions.ConvertAll(partition =>
                        new OffsetDeleteResponse.OffsetDeleteResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = ForbiddenTopic }),
                }));
            }
        });
    }

    /// <summary>Returns the name of a topic that a request identifies by name or ID, or null for an unknown ID.</summary>
    public static string? NameOf(MetadataImage image, string name, Uuid id) => id == Uuid.Zero ? name : image.Topics.Find(id)?.Name;

    /// <summary>Removes the unauthorized topics from a request, and returns them. Unknown topic IDs remain.</summary>
    public static List<T> Take<T>(Permissions who, AccessOperation operation, List<T> topics, Func<T, string?> nameOf) =>
        Denials.Take(topics, topic => nameOf(topic) is not { } name || who.May(operation, ResourceKind.Topic, name));

    private static OffsetCommitResponse.OffsetCommitResponseTopic Refused(OffsetCommitRequest.OffsetCommitRequestTopic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        TopicId = topic.TopicId,
        Partitions = topic.Partitions.ConvertAll(partition =>
            new OffsetCommitResponse.OffsetCommitResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = error }),
    };

    private static Admission FetchMany(Permissions who, OffsetFetchRequest asked)
    {
        var groups = Denials.Take(asked.Groups, group => who.May(AccessOperation.Describe, ResourceKind.Group, group.GroupId));
        var topics = new Dictionary<string, List<OffsetFetchRequest.OffsetFetchRequestTopics>>(StringComparer.Ordinal);
        foreach (var group in asked.Groups)
        {
            topics[group.GroupId] = group.Topics is null ? []
                : Take(who, AccessOperation.Describe, group.Topics, topic => NameOf(who.Image, topic.Name, topic.TopicId));
        }

        var listed = asked.Groups.Where(group => group.Topics is null).Select(group => group.GroupId).ToHashSet(StringComparer.Ordinal);
        return Admission.With<OffsetFetchResponse>(answer =>
        {
            foreach (var group in answer.Groups.Where(group => group.ErrorCode == ErrorCode.None))
            {
                if (listed.Contains(group.GroupId))
                {
                    group.Topics.RemoveAll(topic => NameOf(who.Image, topic.Name, topic.TopicId) is not { } name
                        || !who.Has(AccessOperation.Describe, ResourceKind.Topic, name));
                }

                group.Topics.AddRange(topics[group.GroupId].ConvertAll(topic => new OffsetFetchResponse.OffsetFetchResponseTopics
                {
                    Name = topic.Name,
                    TopicId = topic.TopicId,
                    Partitions = topic.PartitionIndexes.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartitions
                    {
                        PartitionIndex = partition, CommittedOffset = -1, CommittedLeaderEpoch = -1, Metadata = "", ErrorCode = ForbiddenTopic,
                    }),
                }));
            }

            answer.Groups.AddRange(groups.ConvertAll(group => new OffsetFetchResponse.OffsetFetchResponseGroup
            {
                GroupId = group.GroupId, ErrorCode = ForbiddenGroup,
            }));
        });
    }

    private static Admission FetchOne(Permissions who, OffsetFetchRequest asked, short version)
    {
        const short FirstWithGroupError = 2;
        if (!who.May(AccessOperation.Describe, ResourceKind.Group, asked.GroupId))
        {
            // Before version 2, the response has no top-level error, so each partition carries the group's error.
            return Admission.Refused(new OffsetFetchResponse
            {
                ErrorCode = ForbiddenGroup, Topics = version >= FirstWithGroupError ? [] : asked.Topics!.ConvertAll(topic => Refused(topic, ForbiddenGroup)),
            });
        }

        var isList = asked.Topics is null;
        var refused = isList ? [] : Take(who, AccessOperation.Describe, asked.Topics!, topic => topic.Name);
        return Admission.With<OffsetFetchResponse>(answer =>
        {
            if (isList)
            {
                answer.Topics.RemoveAll(topic => !who.Has(AccessOperation.Describe, ResourceKind.Topic, topic.Name));
            }

            if (answer.ErrorCode == ErrorCode.None)
            {
                answer.Topics.AddRange(refused.ConvertAll(topic => Refused(topic, ForbiddenTopic)));
            }
        });
    }

    private static OffsetFetchResponse.OffsetFetchResponseTopic Refused(OffsetFetchRequest.OffsetFetchRequestTopic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        Partitions = topic.PartitionIndexes.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartition
        {
            PartitionIndex = partition, CommittedOffset = -1, CommittedLeaderEpoch = -1, Metadata = "", ErrorCode = error,
        }),
    };
}
