using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Cluster;

/// <summary>Lists the brokers or, on a controller listener, the controllers.</summary>
public sealed class DescribeClusterHandler(AdminContext context) : MessageHandler<DescribeClusterRequest>(ApiKey.DescribeCluster)
{
    private const sbyte Brokers = 1,
        Controllers = 2;

    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeClusterRequest message)
    {
        var listenerType = request.Connection.Listener.Handlers.Listener == ApiListeners.Controller ? Controllers : Brokers;
        if (message.EndpointType != listenerType)
        {
            request.Complete(CreateMismatchResponse(message.EndpointType, listenerType));
            return;
        }

        var response = new DescribeClusterResponse { EndpointType = listenerType, ClusterId = context.ClusterId };
        if (listenerType == Brokers)
        {
            AddBrokers(response, request.Connection.Listener.Name, message.IncludeFencedBrokers);
        }
        else
        {
            AddControllers(response);
        }

        if (message.IncludeClusterAuthorizedOperations)
        {
            response.ClusterAuthorizedOperations = AdminContext.ClusterOperations;
        }

        request.Complete(response);
    }

    private static DescribeClusterResponse CreateMismatchResponse(sbyte requestedType, sbyte listenerType) =>
        requestedType is Brokers or Controllers
            ? new DescribeClusterResponse
            {
                ErrorCode = ErrorCode.MismatchedEndpointType,
                ErrorMessage =
                    $"This is a {GetEndpointTypeName(listenerType)} listener. "
                    + $"Connect to a {GetEndpointTypeName(requestedType)} listener for this request.",
            }
            : new DescribeClusterResponse
            {
                ErrorCode = ErrorCode.UnsupportedEndpointType,
                ErrorMessage = $"Unsupported endpoint type {requestedType}",
            };

    private static string GetEndpointTypeName(sbyte type) => type == Brokers ? "BROKER" : "CONTROLLER";

    private void AddBrokers(DescribeClusterResponse response, string listener, bool includeFenced)
    {
        response.ControllerId = context.NodeId;
        foreach (var broker in context.Image.Brokers.Values)
        {
            if ((includeFenced || !broker.IsFenced) && broker.FindEndpoint(listener) is { } endpoint)
            {
                response.Brokers.Add(
                    new DescribeClusterResponse.DescribeClusterBroker
                    {
                        BrokerId = broker.Id,
                        Host = endpoint.Host,
                        Port = endpoint.Port,
                        Rack = broker.Rack,
                        IsFenced = broker.IsFenced,
                    }
                );
            }
        }
    }

    private void AddControllers(DescribeClusterResponse response)
    {
        var status = context.Quorum.Status;
        response.ControllerId = status.ActiveControllerId;
        foreach (var voter in status.Voters.Voters)
        {
            if (voter.Endpoints is [var endpoint, ..])
            {
                response.Brokers.Add(
                    new DescribeClusterResponse.DescribeClusterBroker
                    {
                        BrokerId = voter.Key.Id,
                        Host = endpoint.Host,
                        Port = endpoint.Port,
                    }
                );
            }
        }
    }
}
