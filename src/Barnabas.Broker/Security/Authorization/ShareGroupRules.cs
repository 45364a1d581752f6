using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

using AlterResponse = AlterShareGroupOffsetsResponse;
using DeleteResponse = DeleteShareGroupOffsetsResponse;
using OffsetsResponse = DescribeShareGroupOffsetsResponse;

/// <summary>The authorization rules for the group coordinator's share group requests. Stateless.</summary>
internal static class ShareGroupRules
{
    private const ErrorCode GroupDenied = ErrorCode.GroupAuthorizationFailed,
        TopicDenied = ErrorCode.TopicAuthorizationFailed;

    /// <summary>A heartbeat requires Read on the group and Describe on each subscribed topic.</summary>
    public static RequestAuthorization Heartbeat(Permissions permissions, ShareGroupHeartbeatRequest request) =>
        GroupRules.AuthorizeMember(permissions, request.GroupId, request.SubscribedTopicNames, error => new ShareGroupHeartbeatResponse
        {
            ErrorCode = error,
        });

    /// <summary>Describing requires Describe on the group and on each of its topics.</summary>
    public static RequestAuthorization Describe(Permissions permissions, ShareGroupDescribeRequest request)
    {
        var denied = GroupRules.RemoveDenied(permissions, AclOperationCode.Describe, request.GroupIds);
        return RequestAuthorization.WithAmendment<ShareGroupDescribeResponse>(response =>
            response.Groups = [.. response.Groups.Select(Filter), .. denied.Select(id => CreateDenial(id, GroupDenied, null))]
        );

        ShareGroupDescribeResponse.DescribedGroup Filter(ShareGroupDescribeResponse.DescribedGroup group)
        {
            if (request.IncludeAuthorizedOperations && group.ErrorCode == ErrorCode.None)
            {
                group.AuthorizedOperations = permissions.GetAuthorizedOperations(ResourceKind.Group, group.GroupId);
            }

            var topics = group.Members.SelectMany(member =>
                member.SubscribedTopicNames.Concat(member.Assignment.TopicPartitions.Select(topic => topic.TopicName))
            );
            return GroupRules.MayDescribe(permissions, topics) ? group : CreateDenial(group.GroupId, TopicDenied, GroupRules.HiddenTopics);
        }

        static ShareGroupDescribeResponse.DescribedGroup CreateDenial(string id, ErrorCode error, string? message) =>
            new()
            {
                GroupId = id,
                ErrorCode = error,
                ErrorMessage = message,
            };
    }

    /// <summary>Reading offsets requires Describe on the group and the topics. A listing of all topics omits the others.</summary>
    public static RequestAuthorization DescribeOffsets(Permissions permissions, DescribeShareGroupOffsetsRequest request)
    {
        var denied = Denials.RemoveDenied(request.Groups, group =>
            permissions.Authorize(AclOperationCode.Describe, ResourceKind.Group, group.GroupId)
        );
        var deniedTopics = request.Groups.ConvertAll(group =>
            TopicRules.RemoveDenied(permissions, AclOperationCode.Describe, group.Topics ?? [], topic => topic.TopicName)
        );
        return RequestAuthorization.WithAmendment<OffsetsResponse>(response =>
        {
            foreach (var (group, topics) in response.Groups.Zip(deniedTopics))
            {
                group.Topics.RemoveAll(topic => !GroupRules.MayDescribe(permissions, [topic.TopicName]));
                group.Topics.AddRange(
                    topics.Select(topic => new OffsetsResponse.DescribeShareGroupOffsetsResponseTopic
                    {
                        TopicName = topic.TopicName,
                        Partitions = topic.Partitions.ConvertAll(index => new OffsetsResponse.DescribeShareGroupOffsetsResponsePartition
                        {
                            PartitionIndex = index,
                            StartOffset = -1,
                            ErrorCode = TopicDenied,
                            ErrorMessage = Denials.GetMessage(TopicDenied),
                        }),
                    })
                );
            }

            response.Groups.AddRange(
                denied.Select(group => new OffsetsResponse.DescribeShareGroupOffsetsResponseGroup
                {
                    GroupId = group.GroupId,
                    ErrorCode = GroupDenied,
                })
            );
        });
    }

    /// <summary>Setting offsets requires Read on the group and the topics.</summary>
    public static RequestAuthorization AlterOffsets(Permissions permissions, AlterShareGroupOffsetsRequest request)
    {
        if (!permissions.Authorize(AclOperationCode.Read, ResourceKind.Group, request.GroupId))
        {
            return RequestAuthorization.Denied(
                new AlterResponse { ErrorCode = GroupDenied, ErrorMessage = Denials.GetMessage(GroupDenied) }
            );
        }

        var denied = TopicRules.RemoveDenied(permissions, AclOperationCode.Read, request.Topics, topic => topic.TopicName);
        return RequestAuthorization.WithAmendment<AlterResponse>(response =>
            response.Responses.AddRange(
                denied.Select(topic => new AlterResponse.AlterShareGroupOffsetsResponseTopic
                {
                    TopicName = topic.TopicName,
                    Partitions = topic.Partitions.ConvertAll(partition => new AlterResponse.AlterShareGroupOffsetsResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = TopicDenied,
                        ErrorMessage = Denials.GetMessage(TopicDenied),
                    }),
                })
            )
        );
    }

    /// <summary>Deleting offsets requires Delete on the group and Read on the topics.</summary>
    public static RequestAuthorization DeleteOffsets(Permissions permissions, DeleteShareGroupOffsetsRequest request)
    {
        if (!permissions.Authorize(AclOperationCode.Delete, ResourceKind.Group, request.GroupId))
        {
            return RequestAuthorization.Denied(
                new DeleteResponse { ErrorCode = GroupDenied, ErrorMessage = Denials.GetMessage(GroupDenied) }
            );
        }

        var denied = TopicRules.RemoveDenied(permissions, AclOperationCode.Read, request.Topics, topic => topic.TopicName);
        return RequestAuthorization.WithAmendment<DeleteResponse>(response =>
            response.Responses.AddRange(
                denied.Select(topic => new DeleteResponse.DeleteShareGroupOffsetsResponseTopic
                {
                    TopicName = topic.TopicName,
                    ErrorCode = TopicDenied,
                    ErrorMessage = Denials.GetMessage(TopicDenied),
                })
            )
        );
    }
}
