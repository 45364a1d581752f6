using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for group requests. Stateless.</summary>
internal static class GroupRules
{
    /// <summary>The message for a group that uses a topic which the principal may not describe.</summary>
    public const string HiddenTopics = "Access to a topic of this group is denied. Obtain the Describe permission on all of its topics.";

    private const sbyte GroupKey = 0,
        TransactionKey = 1;
    private const short FirstFindWithManyKeys = 4;
    private const ErrorCode Forbidden = ErrorCode.GroupAuthorizationFailed;

    /// <summary>Finding a coordinator requires Describe on the group or transactional ID.</summary>
    public static RequestAuthorization FindCoordinator(Permissions permissions, FindCoordinatorRequest request, short version)
    {
        var kind = request.KeyType switch
        {
            GroupKey => ResourceKind.Group,
            TransactionKey => ResourceKind.TransactionalId,
            _ => ResourceKind.Cluster,
        };
        bool Authorize(string key) =>
            kind == ResourceKind.Cluster
                ? permissions.Authorize(AclOperationCode.ClusterAction)
                : permissions.Authorize(AclOperationCode.Describe, kind, key);
        var error = Denials.GetErrorCode(kind);
        if (version < FirstFindWithManyKeys)
        {
            return Authorize(request.Key)
                ? RequestAuthorization.Allowed
                : RequestAuthorization.Denied(
                    new FindCoordinatorResponse
                    {
                        ErrorCode = error,
                        ErrorMessage = Denials.GetMessage(error),
                        NodeId = -1,
                        Host = "",
                        Port = -1,
                    }
                );
        }

        var denied = Denials.RemoveDenied(request.CoordinatorKeys, Authorize);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<FindCoordinatorResponse>(response =>
                response.Coordinators.AddRange(
                    denied.ConvertAll(key => new FindCoordinatorResponse.Coordinator
                    {
                        Key = key,
                        ErrorCode = error,
                        ErrorMessage = "",
                        NodeId = -1,
                        Host = "",
                        Port = -1,
                    })
                )
            );
    }

    public static RequestAuthorization Describe(Permissions permissions, DescribeGroupsRequest request)
    {
        var denied = RemoveDenied(permissions, AclOperationCode.Describe, request.Groups);
        return RequestAuthorization.WithAmendment<DescribeGroupsResponse>(response =>
        {
            if (request.IncludeAuthorizedOperations)
            {
                foreach (var group in response.Groups.Where(group => group.ErrorCode == ErrorCode.None))
                {
                    group.AuthorizedOperations = permissions.GetAuthorizedOperations(ResourceKind.Group, group.GroupId);
                }
            }

            response.Groups.AddRange(
                denied.ConvertAll(group => new DescribeGroupsResponse.DescribedGroup { GroupId = group, ErrorCode = Forbidden })
            );
        });
    }

    /// <summary>
    /// If the principal may not describe one of a group's topics, the members are omitted, because their assignments would reveal it.
    /// </summary>
    public static RequestAuthorization Describe(Permissions permissions, ConsumerGroupDescribeRequest request)
    {
        var denied = RemoveDenied(permissions, AclOperationCode.Describe, request.GroupIds);
        return RequestAuthorization.WithAmendment<ConsumerGroupDescribeResponse>(response =>
        {
            foreach (var group in response.Groups.Where(group => group.ErrorCode == ErrorCode.None))
            {
                if (request.IncludeAuthorizedOperations)
                {
                    group.AuthorizedOperations = permissions.GetAuthorizedOperations(ResourceKind.Group, group.GroupId);
                }

                if (!MayDescribe(permissions, GetTopics(group)))
                {
                    group.ErrorCode = ErrorCode.TopicAuthorizationFailed;
                    group.ErrorMessage = HiddenTopics;
                    group.Members = [];
                }
            }

            response.Groups.AddRange(
                denied.ConvertAll(group => new ConsumerGroupDescribeResponse.DescribedGroup { GroupId = group, ErrorCode = Forbidden })
            );
        });
    }

    /// <summary>
    /// A principal with Describe on the cluster sees all groups. Any other principal sees only the groups that it may describe.
    /// </summary>
    public static RequestAuthorization List(Permissions permissions, ListGroupsRequest request) =>
        permissions.IsAllowed(AclOperationCode.Describe)
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<ListGroupsResponse>(response =>
                response.Groups.RemoveAll(group => !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Group, group.GroupId))
            );

    public static RequestAuthorization Delete(Permissions permissions, DeleteGroupsRequest request)
    {
        var denied = RemoveDenied(permissions, AclOperationCode.Delete, request.GroupsNames);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<DeleteGroupsResponse>(response =>
                response.Results.AddRange(
                    denied
                        .Distinct(StringComparer.Ordinal)
                        .Select(group => new DeleteGroupsResponse.DeletableGroupResult { GroupId = group, ErrorCode = Forbidden })
                )
            );
    }

    /// <summary>
    /// A heartbeat requires Read on the group and Describe on each named topic. A pattern matches only topics that the member may describe.
    /// </summary>
    public static RequestAuthorization Heartbeat(Permissions permissions, ConsumerGroupHeartbeatRequest request) =>
        AuthorizeMember(permissions, request.GroupId, request.SubscribedTopicNames, error => new ConsumerGroupHeartbeatResponse
        {
            ErrorCode = error,
        });

    /// <summary>Authorizes a heartbeat of any protocol: Read on the group, and Describe on the topics that it names.</summary>
    public static RequestAuthorization AuthorizeMember(
        Permissions permissions,
        string groupId,
        List<string>? topics,
        Func<ErrorCode, IMessage> createErrorResponse
    )
    {
        var error =
            !permissions.Authorize(AclOperationCode.Read, ResourceKind.Group, groupId) ? Forbidden
            : topics?.TrueForAll(topic => permissions.Authorize(AclOperationCode.Describe, ResourceKind.Topic, topic)) == false
                ? ErrorCode.TopicAuthorizationFailed
            : ErrorCode.None;
        return error == ErrorCode.None ? RequestAuthorization.Allowed : RequestAuthorization.Denied(createErrorResponse(error));
    }

    /// <summary>Whether the principal may describe all of the topics. The checks are not audited.</summary>
    public static bool MayDescribe(Permissions permissions, IEnumerable<string> topics) =>
        topics.Distinct(StringComparer.Ordinal).All(topic => permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, topic));

    /// <summary>Removes the groups on which an operation is denied from a request's list, and returns them.</summary>
    public static List<string> RemoveDenied(Permissions permissions, AclOperationCode operation, List<string> groups) =>
        Denials.RemoveDenied(groups, group => permissions.Authorize(operation, ResourceKind.Group, group));

    private static IEnumerable<string> GetTopics(ConsumerGroupDescribeResponse.DescribedGroup group) =>
        group.Members.SelectMany(member =>
            member.SubscribedTopicNames.Concat(
                member.Assignment.TopicPartitions.Concat(member.TargetAssignment.TopicPartitions).Select(topic => topic.TopicName)
            )
        );
}
