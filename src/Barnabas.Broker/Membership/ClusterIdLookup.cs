using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Broker.Peers;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership;

/// <summary>
/// Requests the cluster ID from the controllers, for a node without metadata. It queries all of them, because one address may lead to a
/// controller of another cluster. Owned by the loop of its connections.
/// </summary>
/// <param name="connections">The connections to the controllers.</param>
/// <param name="controllers">The controllers' addresses, at least one.</param>
/// <param name="expected">What the node knows about its cluster.</param>
/// <param name="report">Logs a warning, once, if the first round finds no cluster.</param>
/// <param name="found">Receives the cluster ID.</param>
internal sealed class ClusterIdLookup(
    PeerConnectionPool connections,
    IReadOnlyList<HostAndPort> controllers,
    ExpectedCluster expected,
    Action<string> report,
    Action<string> found
)
{
    private const sbyte ControllerEndpointType = 2;
    private const long RequestTimeoutMs = 5_000,
        RetryMs = 300;

    private bool _hasReported,
        _isStopped;

    /// <summary>Sends a request to every controller, and repeats that until the cluster is known.</summary>
    public void Start()
    {
        var responses = new List<(HostAndPort Address, string? Cluster, string Text)>();
        foreach (var controller in _isStopped ? [] : controllers)
        {
            connections
                .GetConnection(controller)
                .Send(
                    new PeerCall<DescribeClusterResponse>(
                        new DescribeClusterRequest { EndpointType = ControllerEndpointType },
                        (response, error) =>
                        {
                            responses.Add(
                                response is { ErrorCode: ErrorCode.None }
                                    ? (controller, response.ClusterId, $"cluster {response.ClusterId}")
                                    : (controller, null, response?.ErrorCode.ProtocolName() ?? error.ToString())
                            );
                            if (!_isStopped)
                            {
                                Decide(responses);
                            }
                        }
                    ),
                    RequestTimeoutMs
                );
        }
    }

    /// <summary>Stops polling and closes the connections.</summary>
    public void Stop()
    {
        _isStopped = true;
        connections.Close();
    }

    private void Decide(List<(HostAndPort Address, string? Cluster, string Text)> responses)
    {
        var isComplete = responses.Count == controllers.Count;
        var clusters = responses.Select(response => response.Cluster).OfType<string>().GroupBy(id => id).ToList();
        var cluster = clusters.Find(group => group.Key == expected.Id)
            ?? clusters.Find(group =>
                expected.Allows(group.Key)
                && (group.Count() > controllers.Count / 2 || (isComplete && clusters.Count == 1 && expected.Id is null))
            );
        if (cluster is not null)
        {
            Stop();
            found(cluster.Key);
        }
        else if (isComplete)
        {
            if (!_hasReported)
            {
                _hasReported = true;
                report(
                    $"this node has no metadata yet, and is waiting for a controller at {string.Join(" or ", controllers)} to "
                        + (expected.Id is null ? "provide the cluster ID" : $"confirm cluster {expected.Id}")
                        + $" ({string.Join(", ", responses.Select(response => $"{response.Address}: {response.Text}"))})"
                );
            }

            new LoopTimer(connections.Loop, Start).Set(RetryMs);
        }
    }
}
