using System.CommandLine;
using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.App.Start;
using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.App.Commands.Cluster;

/// <summary>
/// <c>barnabas health</c>: checks over the Kafka protocol whether a node is ready, for container health checks. Stateless.
/// </summary>
internal static class HealthCommand
{
    private const string ContainerOption = "--container";
    private const short MetadataVersion = 4,
        DescribeClusterVersion = 1;
    private const sbyte ControllerEndpointType = 2;
    private const int DescribeOperation = 1 << (int)AclOperation.Describe;

    /// <summary>
    /// The probe's timeout. It is shorter than the usual timeout of a container health check, so that the command can still report the
    /// cause.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public static Command CreateCommand()
    {
        var command = new Command("health", "Check whether a node is ready. Exits with 0 if it is, and with 1 otherwise");
        NodeProbe.AddOptions(command);
        command.Add(
            new Option<bool>(ContainerOption)
            {
                Description = "Check the node that the image's entry point has started in this container. Without one, check --brokers",
            }
        );
        command.SetAction(Run);
        return command;
    }

    private static int Run(ParseResult parsed)
    {
        try
        {
            if (parsed.GetValue<bool>(ContainerOption) && ReadinessSocket.Read(Timeout) is { } state)
            {
                return state == ReadinessSocket.Ready ? 0 : ErrorOutput.Report(state);
            }

            // As for a client, one ready bootstrap server is enough.
            var probe = new NodeProbe(parsed);
            var problems = probe.Servers.Select(node => FindProblem(probe, node)).TakeWhile(problem => problem is not null).ToList();
            return problems.Count < probe.Servers.Count ? 0 : ErrorOutput.Report(string.Join("; ", problems));
        }
        catch (Exception error) when (CommandRunner.IsExpected(error))
        {
            return CommandRunner.Report(error);
        }
    }

    /// <summary>Returns the reason why a node is not ready, or null if it is ready.</summary>
    private static string? FindProblem(NodeProbe probe, BrokerAddress node)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        try
        {
            return CheckBrokerAsync(probe, node, timeout.Token).GetAwaiter().GetResult();
        }
        catch (OperationCanceledException)
        {
            return $"no response from {node} within {Timeout.TotalSeconds} s; the node is starting or overloaded";
        }
        catch (SocketException error)
        {
            return $"cannot connect to {node}: {error.Message}";
        }
        catch (Exception error) when (error is MalformedException or EndOfStreamException)
        {
            return $"{node} is not a Kafka listener, or needs other security settings; check the port and {ConnectionOptions.FileOption}";
        }
        catch (Exception error) when (error is AuthenticationException or IOException or UnsupportedVersionException)
        {
            return $"{node}: {error.Message}";
        }
    }

    private static async Task<string?> CheckBrokerAsync(NodeProbe probe, BrokerAddress node, CancellationToken cancellationToken)
    {
        try
        {
            var request = new MetadataRequest { Topics = [] };
            var metadata = await probe
                .RunAsync(node, connection => connection.Send<MetadataResponse>(request, MetadataVersion), cancellationToken)
                .ConfigureAwait(false);
            if (metadata.Brokers.Count == 0)
            {
                return $"the broker at {node} is fenced by the controller";
            }

            return metadata.ControllerId >= 0 && await HasControllerAsync(probe, node, cancellationToken).ConfigureAwait(false)
                ? null
                : $"the broker at {node} has no active controller";
        }
        catch (EndOfStreamException)
        {
            // A controller listener does not serve Metadata, and closes the connection.
            return await CheckControllerAsync(probe, node, cancellationToken).ConfigureAwait(false);
        }
    }

    // Metadata names a broker as the controller, even while the quorum has no leader.
    private static async Task<bool> HasControllerAsync(NodeProbe probe, BrokerAddress node, CancellationToken cancellationToken)
    {
        try
        {
            return await probe.RunAsync(node, ReachesController, cancellationToken).ConfigureAwait(false);
        }
        catch (UnsupportedVersionException)
        {
            return true; // The cluster does not use KRaft, so its metadata names the real controller.
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    // The permission is looked up first, because a denial on every probe would fill the audit log.
    private static bool ReachesController(DirectConnection broker)
    {
        var cluster = broker.Send<DescribeClusterResponse>(new DescribeClusterRequest { IncludeClusterAuthorizedOperations = true }, 0);
        return (cluster.ClusterAuthorizedOperations & DescribeOperation) == 0
            || broker.Send<DescribeQuorumResponse>(QuorumRequests.CreateRequest(), 0).Topics
                is [{ Partitions: [{ ErrorCode: ErrorCode.None }] }];
    }

    private static async Task<string?> CheckControllerAsync(NodeProbe probe, BrokerAddress node, CancellationToken cancellationToken)
    {
        try
        {
            var request = new DescribeClusterRequest { EndpointType = ControllerEndpointType };
            var cluster = await probe
                .RunAsync(node, connection => connection.Send<DescribeClusterResponse>(request, DescribeClusterVersion), cancellationToken)
                .ConfigureAwait(false);
            return cluster.ControllerId < 0 ? $"the controller at {node} has no quorum leader" : null;
        }
        catch (EndOfStreamException) when (probe.IsPlaintext)
        {
            // Without authentication, a SASL listener closes the connection on both Metadata and DescribeCluster. It accepts connections
            // only when the broker is ready, so a successful ApiVersions handshake is enough.
            return await probe.RunAsync<string?>(node, _ => null, cancellationToken).ConfigureAwait(false);
        }
    }
}
