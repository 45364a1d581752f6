using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for group requests. Stateless.</summary>
internal static class GroupRules
{
    private const sbyte GroupKey = 0, TransactionKey = 1;
    private const short FirstFindWithManyKeys = 4;
    private const ErrorCode Forbidden = ErrorCode.GroupAuthorizationFailed;

    // This is Kafka's message.
    private const string HiddenTopics = "The group has described topic(s) that the client is not authorized to describe.";

    /// <summary>Finding a coordinator requires Describe on the group or transactional ID.</summary>
    public static Admission FindCoordinator(Permissions who, FindCoordinatorRequest asked, short version)
    {
        var kind = asked.KeyType switch
        {
            GroupKey => ResourceKind.Group, TransactionKey => ResourceKind.TransactionalId, _ => ResourceKind.Cluster,
        };
        bool May(string key) => kind == ResourceKind.Cluster ? who.May(AccessOperation.ClusterAction) : who.May(AccessOperation.Describe, kind, key);
        var error = Denials.CodeOf(kind);
        if (version < FirstFindWithManyKeys)
        {
            return May(asked.Key) ? Admission.Whole : Admission.Refused(new FindCoordinatorResponse
            {
                ErrorCode = error, ErrorMessage = Denials.TextOf(error), NodeId = -1, Host = "", Port = -1,
            });
        }

        var refused = Denials.Take(asked.CoordinatorKeys, May);
        return refused.Count == 0 ? Admission.Whole : Admission.With<FindCoordinatorResponse>(answer => answer.Coordinators.AddRange(
            refused.ConvertAll(key => new FindCoordinatorResponse.Coordinator
            {
                Key = key, ErrorCode = error, ErrorMessage = "", NodeId = -1, Host = "", Port = -1,
            })));
    }

    public static Admission Describe(Permissions who, DescribeGroupsRequest asked)
    {
        var refused = Take(who, AccessOperation.Describe, asked.Groups);
        return Admission.With<DescribeGroupsResponse>(answer =>
        {
            if (asked.IncludeAuthorizedOperations)
            {
                foreach (var group in answer.Groups.Where(group => group.ErrorCode == ErrorCode.None))
                {
                    group.AuthorizedOperations = who.OperationsOn(ResourceKind.Group, group.GroupId);
                }
            }

            answer.Groups.AddRange(refused.ConvertAll(group => new DescribeGroupsResponse.DescribedGroup { GroupId = group, ErrorCode = Forbidden }));
        });
    }

    /// <summary>
    /// If the principal may not describe one of a group's topics, the members are omitted, because their assignments would reveal it.
    /// </summary>
    public static Admission Describe(Permissions who, ConsumerGroupDescribeRequest asked)
    {
        var refused = Take(who, AccessOperation.Describe, asked.GroupIds);
        return Admission.With<ConsumerGroupDescribeResponse>(answer =>
        {
            foreach (var group in answer.Groups.Where(group => group.ErrorCode == ErrorCode.None))
            {
                if (asked.IncludeAuthorizedOperations)
                {
                    group.AuthorizedOperations = who.OperationsOn(ResourceKind.Group, group.GroupId);
                }

                if (!TopicsOf(group).All(topic => who.Has(AccessOperation.Describe, ResourceKind.Topic, topic)))
                {
                    (group.ErrorCode, group.ErrorMessage, group.Members) = (ErrorCode.TopicAuthorizationFailed, HiddenTopics, []);
                }
            }

            answer.Groups.AddRange(refused.ConvertAll(group => new ConsumerGroupDescribeResponse.DescribedGroup { GroupId = group, ErrorCode = Forbidden }));
        });
    }

    /// <summary>Describe on the cluster lists all groups.</summary>
    public static Admission List(Permissions who, ListGroupsRequest asked) => who.Has(AccessOperation.Describe) ? Admission.Whole
        : Admission.With<ListGroupsResponse>(answer => answer.Groups.RemoveAll(group => !who.Has(AccessOperation.Describe, ResourceKind.Group, group.GroupId)));

    public static Admission Delete(Permissions who, DeleteGroupsRequest asked)
    {
        var refused = Take(who, AccessOperation.Delete, asked.GroupsNames);
        return refused.Count == 0 ? Admission.Whole : Admission.With<DeleteGroupsResponse>(answer => answer.Results.AddRange(
            refused.Distinct(StringComparer.Ordinal).Select(group => new DeleteGroupsResponse.DeletableGroupResult { GroupId = group, ErrorCode = Forbidden })));
    }

    /// <summary>
    /// A heartbeat requires Read on the group and Describe on each named topic. A pattern matches only topics that the member may describe.
    /// </summary>
    public static Admission Heartbeat(Permissions who, ConsumerGroupHeartbeatRequest asked)
    {
        var error = !who.May(AccessOperation.Read, ResourceKind.Group, asked.GroupId) ? Forbidden
            : asked.SubscribedTopicNames?.TrueForAll(topic => who.May(AccessOperation.Describe, ResourceKind.Topic, topic)) == false
                ? ErrorCode.TopicAuthorizationFailed : ErrorCode.None;
        return error == ErrorCode.None ? Admission.Whole
            : Admission.Refused(new ConsumerGroupHeartbeatResponse { ErrorCode = error });
    }

    private static IEnumerable<string> TopicsOf(ConsumerGroupDescribeResponse.DescribedGroup group) => group.Members.SelectMany(member =>
        member.SubscribedTopicNames.Concat(member.Assignment.TopicPartitions.Concat(member.TargetAssignment.TopicPartitions).Select(topic => topic.TopicName)))
        .Distinct(StringComparer.Ordinal);

    private static List<string> Take(Permissions who, AccessOperation operation, List<string> groups) =>
        Denials.Take(groups, group => who.May(operation, ResourceKind.Group, group));
}
