using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules and error responses for cluster-wide requests. Stateless.</summary>
internal static class ClusterRules
{
    /// <summary>A history needs Describe on its subject. The handler filters summaries and connections.</summary>
    public static RequestAuthorization DescribeStatistics(Permissions permissions, DescribeStatisticsRequest request)
    {
        var error = (StatisticsKind)request.Kind switch
        {
            StatisticsKind.NodeHistory
            or StatisticsKind.Failures
            or StatisticsKind.Conditions when !permissions.Authorize(AclOperationCode.Describe) => ErrorCode.ClusterAuthorizationFailed,
            StatisticsKind.TopicHistory when !permissions.Authorize(AclOperationCode.Describe, ResourceKind.Topic, request.Name) =>
                ErrorCode.TopicAuthorizationFailed,
            StatisticsKind.GroupHistory when !permissions.Authorize(AclOperationCode.Describe, ResourceKind.Group, request.Name) =>
                ErrorCode.GroupAuthorizationFailed,
            StatisticsKind.UnreadRecords or StatisticsKind.MirroredReleases when !permissions.Authorize(AclOperationCode.ClusterAction) =>
                ErrorCode.ClusterAuthorizationFailed,
            StatisticsKind.Mirrors
                when !permissions.IsAllowed(AclOperationCode.ClusterAction) && !permissions.Authorize(AclOperationCode.Describe) =>
                ErrorCode.ClusterAuthorizationFailed,
            _ => ErrorCode.None,
        };
        return error == ErrorCode.None
            ? RequestAuthorization.Allowed
            : RequestAuthorization.Denied(new DescribeStatisticsResponse { ErrorCode = error });
    }

    /// <summary>
    /// Any principal may describe the brokers. Describing the controllers requires Alter on the cluster, or ClusterAction, with which an
    /// empty node requests the cluster ID.
    /// </summary>
    public static RequestAuthorization Describe(Permissions permissions, DescribeClusterRequest request) =>
        permissions.IsController && !permissions.IsAllowed(AclOperationCode.ClusterAction) && !permissions.Authorize(AclOperationCode.Alter)
            ? RequestAuthorization.Denied(
                new DescribeClusterResponse
                {
                    ErrorCode = ErrorCode.ClusterAuthorizationFailed,
                    ErrorMessage = Denials.GetMessage(ErrorCode.ClusterAuthorizationFailed),
                }
            )
        : !request.IncludeClusterAuthorizedOperations ? RequestAuthorization.Allowed
        : RequestAuthorization.WithAmendment<DescribeClusterResponse>(response =>
            response.ClusterAuthorizedOperations = GetAuthorizedOperations(permissions)
        );

    /// <summary>Returns the principal's authorized operations on the cluster, or none if it lacks Describe.</summary>
    public static int GetAuthorizedOperations(Permissions permissions) =>
        permissions.IsAllowed(AclOperationCode.Describe)
            ? permissions.GetAuthorizedOperations(ResourceKind.Cluster, ResourceKinds.ClusterName)
            : 0;

    public static IMessage DenyReplicaMoves(AlterReplicaLogDirsRequest request, ErrorCode error) =>
        new AlterReplicaLogDirsResponse
        {
            Results =
            [
                .. request
                    .Dirs.SelectMany(directory => directory.Topics)
                    .GroupBy(topic => topic.Name, StringComparer.Ordinal)
                    .Select(topic => new AlterReplicaLogDirsResponse.AlterReplicaLogDirTopicResult
                    {
                        TopicName = topic.Key,
                        Partitions =
                        [
                            .. topic
                                .SelectMany(entry => entry.Partitions)
                                .Select(partition => new AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult
                                {
                                    PartitionIndex = partition,
                                    ErrorCode = error,
                                }),
                        ],
                    }),
            ],
        };

    public static IMessage DenyElections(ElectLeadersRequest request, ErrorCode error) =>
        ManualElections.CreateErrorResponse(request, error, Denials.GetMessage(error));

    public static IMessage DenyReassignments(AlterPartitionReassignmentsRequest request, ErrorCode error) =>
        new AlterPartitionReassignmentsResponse
        {
            ErrorCode = error,
            ErrorMessage = Denials.GetMessage(error),
            Responses = request.Topics.ConvertAll(topic => new AlterPartitionReassignmentsResponse.ReassignableTopicResponse
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(partition => new AlterPartitionReassignmentsResponse.ReassignablePartitionResponse
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = error,
                    ErrorMessage = Denials.GetMessage(error),
                }),
            }),
        };
}
