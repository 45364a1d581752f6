using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules and error responses for cluster-wide requests. Stateless.</summary>
internal static class ClusterRules
{
    /// <summary>Any principal may describe the brokers. Describing the controllers requires Alter on the cluster.</summary>
    public static Admission Describe(Permissions who, DescribeClusterRequest asked) =>
        who.IsController && !who.May(AccessOperation.Alter)
            ? Admission.Refused(new DescribeClusterResponse
            {
                ErrorCode = ErrorCode.ClusterAuthorizationFailed, ErrorMessage = Denials.TextOf(ErrorCode.ClusterAuthorizationFailed),
            })
        : !asked.IncludeClusterAuthorizedOperations ? Admission.Whole
        : Admission.With<DescribeClusterResponse>(answer => answer.ClusterAuthorizedOperations = OperationsOf(who));

    /// <summary>Returns the principal's authorized operations on the cluster, or none if it lacks Describe.</summary>
    public static int OperationsOf(Permissions who) => who.Has(AccessOperation.Describe)
        ? who.OperationsOn(ResourceKind.Cluster, ResourceKinds.ClusterName) : 0;

    public static IMessage NoMoves(AlterReplicaLogDirsRequest asked, ErrorCode error) => new AlterReplicaLogDirsResponse
    {
        Results = [.. asked.Dirs.SelectMany(directory => directory.Topics).GroupBy(topic => topic.Name, StringComparer.Ordinal)
            .Select(topic => new AlterReplicaLogDirsResponse.AlterReplicaLogDirTopicResult
            {
                TopicName = topic.Key,
                Partitions = [.. topic.SelectMany(each => each.Partitions).Select(partition =>
                    new AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult { PartitionIndex = partition, ErrorCode = error })],
            })],
    };

    public static IMessage NoElections(ElectLeadersRequest asked, ErrorCode error) => ManualElections.Refused(asked, error, Denials.TextOf(error));

    public static IMessage NoReassignments(AlterPartitionReassignmentsRequest asked, ErrorCode error) => new AlterPartitionReassignmentsResponse
    {
        ErrorCode = error,
        ErrorMessage = Denials.TextOf(error),
        Responses = asked.Topics.ConvertAll(topic => new AlterPartitionReassignmentsResponse.ReassignableTopicResponse
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(partition => new AlterPartitionReassignmentsResponse.ReassignablePartitionResponse
            {
                PartitionIndex = partition.PartitionIndex, ErrorCode = error, ErrorMessage = Denials.TextOf(error),
            }),
        }),
    };
}
