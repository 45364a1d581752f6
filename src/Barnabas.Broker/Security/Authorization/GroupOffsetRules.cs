using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for committed offsets, which require a permission on the group and on each topic. Stateless.</summary>
internal static class GroupOffsetRules
{
    private const ErrorCode ForbiddenGroup = ErrorCode.GroupAuthorizationFailed,
        ForbiddenTopic = ErrorCode.TopicAuthorizationFailed;
    private const short FirstFetchWithGroups = 8;

    public static RequestAuthorization Commit(Permissions permissions, OffsetCommitRequest request)
    {
        if (!permissions.Authorize(AclOperationCode.Read, ResourceKind.Group, request.GroupId))
        {
            return RequestAuthorization.Denied(
                new OffsetCommitResponse { Topics = request.Topics.ConvertAll(topic => CreateTopicError(topic, ForbiddenGroup)) }
            );
        }

        var denied = RemoveDenied(permissions, AclOperationCode.Read, request.Topics, topic =>
            GetTopicName(permissions.Image, topic.Name, topic.TopicId)
        );
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<OffsetCommitResponse>(response =>
                response.Topics.AddRange(denied.ConvertAll(topic => CreateTopicError(topic, ForbiddenTopic)))
            );
    }

    /// <summary>A request for all of a group's offsets returns only the topics that the principal may describe.</summary>
    public static RequestAuthorization Fetch(Permissions permissions, OffsetFetchRequest request, short version) =>
        version >= FirstFetchWithGroups ? FetchMany(permissions, request) : FetchOne(permissions, request, version);

    /// <summary>Deleting offsets requires Delete on the group and Read on the topic.</summary>
    public static RequestAuthorization Delete(Permissions permissions, OffsetDeleteRequest request)
    {
        if (!permissions.Authorize(AclOperationCode.Delete, ResourceKind.Group, request.GroupId))
        {
            return RequestAuthorization.Denied(new OffsetDeleteResponse { ErrorCode = ForbiddenGroup });
        }

        var denied = RemoveDenied(permissions, AclOperationCode.Read, request.Topics, topic => topic.Name);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<OffsetDeleteResponse>(response =>
            {
                if (response.ErrorCode == ErrorCode.None)
                {
                    response.Topics.AddRange(
                        denied.ConvertAll(topic => new OffsetDeleteResponse.OffsetDeleteResponseTopic
                        {
                            Name = topic.Name,
                            Partitions = topic.Partitions.ConvertAll(partition => new OffsetDeleteResponse.OffsetDeleteResponsePartition
                            {
                                PartitionIndex = partition.PartitionIndex,
                                ErrorCode = ForbiddenTopic,
                            }),
                        })
                    );
                }
            });
    }

    /// <summary>Returns the name of a topic that a request identifies by name or ID, or null for an unknown ID.</summary>
    public static string? GetTopicName(MetadataImage image, string name, Uuid id) => id == Uuid.Zero ? name : image.Topics.Find(id)?.Name;

    /// <summary>Removes the unauthorized topics from a request, and returns them. Unknown topic IDs remain.</summary>
    public static List<T> RemoveDenied<T>(Permissions permissions, AclOperationCode operation, List<T> topics, Func<T, string?> getName) =>
        Denials.RemoveDenied(topics, topic => getName(topic) is not { } name || permissions.Authorize(operation, ResourceKind.Topic, name));

    private static OffsetCommitResponse.OffsetCommitResponseTopic CreateTopicError(
        OffsetCommitRequest.OffsetCommitRequestTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(partition => new OffsetCommitResponse.OffsetCommitResponsePartition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = error,
            }),
        };

    private static RequestAuthorization FetchMany(Permissions permissions, OffsetFetchRequest request)
    {
        var groups = Denials.RemoveDenied(request.Groups, group =>
            permissions.Authorize(AclOperationCode.Describe, ResourceKind.Group, group.GroupId)
        );
        var topics = new Dictionary<string, List<OffsetFetchRequest.OffsetFetchRequestTopics>>(StringComparer.Ordinal);
        foreach (var group in request.Groups)
        {
            topics[group.GroupId] = group.Topics is null
                ? []
                : RemoveDenied(permissions, AclOperationCode.Describe, group.Topics, topic =>
                    GetTopicName(permissions.Image, topic.Name, topic.TopicId)
                );
        }

        var listed = request.Groups.Where(group => group.Topics is null).Select(group => group.GroupId).ToHashSet(StringComparer.Ordinal);
        return RequestAuthorization.WithAmendment<OffsetFetchResponse>(response =>
        {
            foreach (var group in response.Groups.Where(group => group.ErrorCode == ErrorCode.None))
            {
                if (listed.Contains(group.GroupId))
                {
                    group.Topics.RemoveAll(topic =>
                        GetTopicName(permissions.Image, topic.Name, topic.TopicId) is not { } name
                        || !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, name)
                    );
                }

                group.Topics.AddRange(
                    topics[group.GroupId]
                        .ConvertAll(topic => new OffsetFetchResponse.OffsetFetchResponseTopics
                        {
                            Name = topic.Name,
                            TopicId = topic.TopicId,
                            Partitions = topic.PartitionIndexes.ConvertAll(
                                partition => new OffsetFetchResponse.OffsetFetchResponsePartitions
                                {
                                    PartitionIndex = partition,
                                    CommittedOffset = -1,
                                    CommittedLeaderEpoch = -1,
                                    Metadata = "",
                                    ErrorCode = ForbiddenTopic,
                                }
                            ),
                        })
                );
            }

            response.Groups.AddRange(
                groups.ConvertAll(group => new OffsetFetchResponse.OffsetFetchResponseGroup
                {
                    GroupId = group.GroupId,
                    ErrorCode = ForbiddenGroup,
                })
            );
        });
    }

    private static RequestAuthorization FetchOne(Permissions permissions, OffsetFetchRequest request, short version)
    {
        const short FirstWithGroupError = 2;
        if (!permissions.Authorize(AclOperationCode.Describe, ResourceKind.Group, request.GroupId))
        {
            // Before version 2, the response has no top-level error, so each partition carries the group's error.
            return RequestAuthorization.Denied(
                new OffsetFetchResponse
                {
                    ErrorCode = ForbiddenGroup,
                    Topics =
                        version >= FirstWithGroupError ? [] : request.Topics!.ConvertAll(topic => CreateTopicError(topic, ForbiddenGroup)),
                }
            );
        }

        var isList = request.Topics is null;
        var denied = isList ? [] : RemoveDenied(permissions, AclOperationCode.Describe, request.Topics!, topic => topic.Name);
        return RequestAuthorization.WithAmendment<OffsetFetchResponse>(response =>
        {
            if (isList)
            {
                response.Topics.RemoveAll(topic => !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, topic.Name));
            }

            if (response.ErrorCode == ErrorCode.None)
            {
                response.Topics.AddRange(denied.ConvertAll(topic => CreateTopicError(topic, ForbiddenTopic)));
            }
        });
    }

    private static OffsetFetchResponse.OffsetFetchResponseTopic CreateTopicError(
        OffsetFetchRequest.OffsetFetchRequestTopic topic,
        ErrorCode error
    ) =>
        new()
        {
            Name = topic.Name,
            Partitions = topic.PartitionIndexes.ConvertAll(partition => new OffsetFetchResponse.OffsetFetchResponsePartition
            {
                PartitionIndex = partition,
                CommittedOffset = -1,
                CommittedLeaderEpoch = -1,
                Metadata = "",
                ErrorCode = error,
            }),
        };
}
