using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Messages;

namespace Barnabas.App.Commands;

/// <summary>
/// <c>barnabas health</c>: asks a broker over Kafka's port whether it serves clients, for containers that have to know it every few
/// seconds. Stateless.
/// </summary>
internal static class HealthCommand
{
    /// <summary>An alias of <c>--brokers</c>.</summary>
    public const string FormerOption = "--bootstrap";

    private const short MetadataVersion = 4, DescribeClusterVersion = 1, ApiVersionsVersion = 3;

    // What DescribeCluster calls the two kinds of listeners.
    private const sbyte OfControllers = 2;

    /// <summary>Shorter than the time that those who run such checks give them.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(3);

    /// <summary>The exit code of the process: 0 for a broker, or a controller alone, that is ready, else 1 behind one sentence.</summary>
    public static int Run(ReadOnlySpan<string> args)
    {
        try
        {
            var (brokers, access) = BrokerAccess.Parse(args, other => throw new ArgumentException(
                $"health has no option {other}; it takes --brokers HOST:PORT, {ClusterFlags.FileOption} FILE and -X KEY=VALUE"));

            // As for a client, one of the bootstrap servers is enough.
            var problems = brokers.Select(broker => ProblemOf(broker, access)).TakeWhile(problem => problem is not null).ToList();
            return problems.Count < brokers.Count ? 0 : WrongCall.Tell(string.Join("; ", problems));
        }
        catch (Exception fault) when (ToolRun.IsExpected(fault))
        {
            return ToolRun.Report(fault);
        }
    }

    /// <summary>Why the broker does not serve clients, or the controller brokers; null when it does.</summary>
    public static string? ProblemOf(HostAndPort broker, BrokerAccess? access = null)
    {
        using var patience = new CancellationTokenSource(TimeMax);
        try
        {
            return ProblemOfAsync(broker, access ?? BrokerAccess.Free, patience.Token).GetAwaiter().GetResult();
        }
        catch (OperationCanceledException)
        {
            return $"the broker at {broker} has not answered in {TimeMax.TotalSeconds} s: it starts, or is overloaded";
        }
        catch (SocketException fault)
        {
            return $"nothing answers at {broker}: {fault.Message}";
        }
        catch (Exception fault) when (fault is MalformedException or EndOfStreamException)
        {
            return $"what answers at {broker} is no broker that lets everybody in";
        }
        catch (Exception fault) when (fault is AuthenticationException or IOException)
        {
            return $"{broker}: {fault.Message}";
        }
    }

    private static async Task<string?> ProblemOfAsync(HostAndPort broker, BrokerAccess access, CancellationToken patience)
    {
        MetadataResponse answer;
        try
        {
            answer = await AskAsync<MetadataResponse>(broker, access, new MetadataRequest { Topics = [] }, MetadataVersion, patience).ConfigureAwait(false);
        }
        catch (EndOfStreamException)
        {
            return await ProblemOfOtherAsync(broker, access, patience).ConfigureAwait(false);
        }

        return answer.Brokers.Count == 0 ? $"the broker at {broker} is fenced: the controller does not let it serve"
            : answer.ControllerId < 0 ? $"the broker at {broker} knows no controller"
            : null;
    }

    private static async Task<string?> ProblemOfOtherAsync(HostAndPort broker, BrokerAccess access, CancellationToken patience)
    {
        try
        {
            // A controller's listener does not serve metadata, and hangs up.
            var cluster = await AskAsync<DescribeClusterResponse>(
                broker, access, new DescribeClusterRequest { EndpointType = OfControllers }, DescribeClusterVersion, patience).ConfigureAwait(false);
            return cluster.ControllerId < 0 ? $"the controller at {broker} knows no active one" : null;
        }
        catch (EndOfStreamException) when (access == BrokerAccess.Free)
        {
            // So does one where clients have to log in. It lets nobody connect before the broker is ready.
            await AskAsync<ApiVersionsResponse>(
                broker, access, new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" }, ApiVersionsVersion, patience)
                .ConfigureAwait(false);
            return null;
        }
    }

    private static async Task<TResponse> AskAsync<TResponse>(HostAndPort broker, BrokerAccess access, IMessage question, short version, CancellationToken patience)
        where TResponse : IMessage<TResponse>
    {
        using var connection = await BrokerConnection.ConnectAsync(broker, access, patience).ConfigureAwait(false);
        return await connection.AskAsync<TResponse>(question, version, patience).ConfigureAwait(false);
    }
}
