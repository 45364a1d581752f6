using Barnabas.Broker.Network;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Client = Barnabas.Messages.DescribeStatisticsResponse.Client;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// Collects the busiest connections of a network. Owned by one network loop at a time, because it visits the loops one after the other.
/// </summary>
/// <param name="owner">The connection whose principal's connections are listed, or null to list all.</param>
/// <param name="maxCount">The most connections to return.</param>
internal sealed class ConnectionListing(Connection? owner, int maxCount = 1000)
{
    private readonly Principal? _principal = owner?.Principal;
    private readonly PriorityQueue<Client, double> _busiest = new();
    private int _count;

    /// <summary>Visits all connections, and then passes the response to <paramref name="done"/>.</summary>
    public void Start(NetworkServer network, Action<DescribeStatisticsResponse> done) => network.VisitConnections(Visit, () => done(
                new()
                {
                    ConnectionCount = _count,
                    IsLimited = _count > maxCount,
                    Connections = [.. _busiest.UnorderedItems.OrderByDescending(item => item.Priority).Select(item => item.Element)],
                }
            ));

    private static Client Describe(Connection connection, ConnectionRates rates) =>
        new()
        {
            Principal = connection.Principal.ToString(),
            Address = connection.RemoteEndPoint.ToString(),
            Listener = connection.Listener.Name,
            SecurityProtocol = (connection.Authenticator is null ? "" : "SASL_") + (connection.Listener.Tls is null ? "PLAINTEXT" : "SSL"),
            ClientId = connection.Activity.ClientId ?? "",
            SoftwareName = connection.Activity.SoftwareName,
            SoftwareVersion = connection.Activity.SoftwareVersion,
            ConnectedMs = connection.Activity.ConnectedMs,
            Requests = rates.Requests,
            BytesIn = rates.BytesIn,
            BytesOut = rates.BytesOut,
            ThrottledMs = connection.Activity.ThrottledMs,
        };

    // Connections to other listeners are anonymous until they authenticate, which does not make them an anonymous client's own.
    private bool IsVisible(Connection connection) =>
        _principal is null
        || (
            connection.Principal.Type == _principal.Type
            && connection.Principal.Name == _principal.Name
            && (connection.Listener == owner!.Listener || _principal != Principal.Anonymous)
        );

    private void Visit(Connection connection)
    {
        if (!IsVisible(connection))
        {
            return;
        }

        var rates = connection.Activity.GetRates(connection.Loop.NowUs);
        var bytes = rates.BytesIn + rates.BytesOut;
        if (++_count <= maxCount)
        {
            _busiest.Enqueue(Describe(connection, rates), bytes);
        }
        else if (_busiest.TryPeek(out _, out var least) && bytes > least)
        {
            _busiest.DequeueEnqueue(Describe(connection, rates), bytes);
        }
    }
}
