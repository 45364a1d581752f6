using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Tells other controllers that this one has no data, and of whom it has heard the same: they are listed, with an error that tools understand.
/// </summary>
/// <param name="nodeId">This node.</param>
/// <param name="empty">The nodes of which it is known, this one among them. Any thread.</param>
internal sealed class EmptyNodeHandler(int nodeId, Func<IReadOnlyList<(int Id, HostAndPort At)>> empty)
    : MessageHandler<DescribeClusterRequest>(ApiKey.DescribeCluster)
{
    /// <summary>True for what such a node answers.</summary>
    public static bool IsAnswer(DescribeClusterResponse? response) => response is { ErrorCode: ErrorCode.LeaderNotAvailable, ClusterId: "" };

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeClusterRequest message) => request.Complete(new DescribeClusterResponse
    {
        ErrorCode = ErrorCode.LeaderNotAvailable,
        ErrorMessage = "This node has no data yet, and waits for the other controllers.",
        EndpointType = message.EndpointType,
        ClusterId = "",
        ControllerId = nodeId,
        Brokers = [.. empty().Select(node => new DescribeClusterResponse.DescribeClusterBroker
        {
            BrokerId = node.Id, Host = node.At.Host, Port = node.At.Port,
        })],
    });
}
