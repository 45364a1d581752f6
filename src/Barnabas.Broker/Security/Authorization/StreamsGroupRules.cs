using Barnabas.Base;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

using DescribedGroup = StreamsGroupDescribeResponse.DescribedGroup;

/// <summary>The authorization rules for streams group requests. Stateless.</summary>
internal static class StreamsGroupRules
{
    /// <summary>A heartbeat requires Read on the group and Describe on each topic of its topology. The handler authorizes Create.</summary>
    public static RequestAuthorization Heartbeat(Permissions permissions, StreamsGroupHeartbeatRequest request) =>
        GroupRules.AuthorizeMember(
            permissions,
            request.GroupId,
            TopologyChecks.GetTopics(request),
            error => new StreamsGroupHeartbeatResponse { ErrorCode = error }
        );

    /// <summary>Describing requires Describe on the group and on each topic of its topology.</summary>
    public static RequestAuthorization Describe(Permissions permissions, StreamsGroupDescribeRequest request)
    {
        var denied = GroupRules.RemoveDenied(permissions, AclOperationCode.Describe, request.GroupIds);
        return RequestAuthorization.WithAmendment<StreamsGroupDescribeResponse>(response =>
            response.Groups = [
                .. response.Groups.Select(Filter),
                .. denied.Select(id => new DescribedGroup { GroupId = id, ErrorCode = ErrorCode.GroupAuthorizationFailed }),
            ]
        );

        DescribedGroup Filter(DescribedGroup group)
        {
            if (request.IncludeAuthorizedOperations && group.ErrorCode == ErrorCode.None)
            {
                group.AuthorizedOperations = permissions.GetAuthorizedOperations(ResourceKind.Group, group.GroupId);
            }

            var topics = (group.Topology?.Subtopologies ?? []).SelectMany(each =>
                each.SourceTopics.Concat(each.RepartitionSinkTopics)
                    .Concat(each.RepartitionSourceTopics.Concat(each.StateChangelogTopics).Select(topic => topic.Name))
            );
            return GroupRules.MayDescribe(permissions, topics)
                ? group
                : new DescribedGroup
                {
                    GroupId = group.GroupId,
                    ErrorCode = ErrorCode.TopicAuthorizationFailed,
                    ErrorMessage = GroupRules.HiddenTopics,
                };
        }
    }
}
