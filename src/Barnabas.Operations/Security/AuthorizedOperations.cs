using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Operations.Security;

/// <summary>The operations that a broker reports as authorized for the client's principal on one resource. Immutable.</summary>
/// <param name="Bits">One bit for each <see cref="AclOperation"/>. A negative value means that the broker did not report them.</param>
internal readonly record struct AuthorizedOperations(int Bits)
{
    /// <summary>Whether the broker has reported the operations, and this one is not among them.</summary>
    public bool Denies(AclOperation operation) => Bits >= 0 && (Bits & (1 << (int)operation)) == 0;

    /// <summary>Returns the operations on the cluster. Brokers report none to a principal that may not describe the cluster.</summary>
    public static async Task<AuthorizedOperations> ForClusterAsync(Admin admin, CancellationToken cancellationToken)
    {
        var request = new DescribeClusterRequest { IncludeClusterAuthorizedOperations = true };
        var reply = await admin
            .Calls.SendAsync<DescribeClusterResponse>(
                RequestTarget.Any,
                request,
                response => response.ErrorCode,
                admin.Calls.Begin(cancellationToken)
            )
            .ConfigureAwait(false);
        return new(reply.ClusterAuthorizedOperations);
    }

    /// <summary>Returns the operations on a group of any type.</summary>
    public static async Task<AuthorizedOperations> ForGroupAsync(Admin admin, string group, CancellationToken cancellationToken)
    {
        // Later versions return an error, without the operations, unless the group is a classic one.
        var reply = await admin
            .Calls.SendAsync<DescribeGroupsResponse>(
                new RequestTarget.Coordinator(CoordinatorKind.Group, group),
                new DescribeGroupsRequest { Groups = [group], IncludeAuthorizedOperations = true },
                response => AdminCalls.GetSingle(response.Groups).ErrorCode,
                admin.Calls.Begin(cancellationToken),
                highestVersion: 5
            )
            .ConfigureAwait(false);
        return new(AdminCalls.GetSingle(reply.Groups).AuthorizedOperations);
    }

    /// <summary>Returns the operations on each of the topics, or on every visible topic for null.</summary>
    public static async Task<Dictionary<string, AuthorizedOperations>> ForTopicsAsync(
        Admin admin,
        IEnumerable<string>? topics,
        CancellationToken cancellationToken
    )
    {
        var request = new MetadataRequest
        {
            Topics = topics is null ? null : [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = true,
        };
        var reply = await admin
            .Calls.SendAsync<MetadataResponse>(
                RequestTarget.Any,
                request,
                response => response.ErrorCode,
                admin.Calls.Begin(cancellationToken)
            )
            .ConfigureAwait(false);
        return (reply.Topics ?? []).ToDictionary(
            topic => topic.Name!,
            topic => new AuthorizedOperations(topic.ErrorCode == ErrorCode.TopicAuthorizationFailed ? 0 : topic.TopicAuthorizedOperations)
        );
    }
}
