using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Responds to DescribeCluster while this controller has no data. The response lists the controllers that it has seen empty, with an error
/// that tools understand.
/// </summary>
/// <param name="nodeId">This node's ID.</param>
/// <param name="empty">Returns the controllers known to be empty, including this one. Called on any thread.</param>
internal sealed class EmptyNodeHandler(int nodeId, Func<IReadOnlyList<(int Id, HostAndPort Address)>> empty)
    : MessageHandler<DescribeClusterRequest>(ApiKey.DescribeCluster)
{
    /// <summary>Returns whether a response comes from an empty controller.</summary>
    public static bool IsEmptyResponse(DescribeClusterResponse? response) =>
        response is { ErrorCode: ErrorCode.LeaderNotAvailable, ClusterId: "" };

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeClusterRequest message) =>
        request.Complete(
            new DescribeClusterResponse
            {
                ErrorCode = ErrorCode.LeaderNotAvailable,
                ErrorMessage = "This node has no data yet and is waiting for the other controllers.",
                EndpointType = message.EndpointType,
                ClusterId = "",
                ControllerId = nodeId,
                Brokers =
                [
                    .. empty()
                        .Select(node => new DescribeClusterResponse.DescribeClusterBroker
                        {
                            BrokerId = node.Id,
                            Host = node.Address.Host,
                            Port = node.Address.Port,
                        }),
                ],
            }
        );
}
