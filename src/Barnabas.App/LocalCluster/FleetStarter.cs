using System.Diagnostics;
using System.Net;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;

namespace Barnabas.App.LocalCluster;

/// <summary>
/// Starts a local cluster with one child process per node. <see cref="BrokerStarter"/> is the equivalent for a single node. Stateless.
/// </summary>
internal static class FleetStarter
{
    // The time for leadership transfer at shutdown. Without a controller majority, the transfer never completes.
    private static readonly TimeSpan LeaveMax = TimeSpan.FromSeconds(1.5);

    /// <summary>Starts the nodes, and returns when all are ready.</summary>
    /// <param name="arguments">The command line.</param>
    /// <param name="config">The configuration that the arguments give a single node.</param>
    /// <param name="log">Receives the logs of the nodes.</param>
    /// <exception cref="StartupException">The configuration does not allow a local cluster, or a node failed to start.</exception>
    public static StartedBroker Start(StartArguments arguments, BrokerConfig config, OperatorLog log)
    {
        var plan = FleetPlan.Make(config, arguments.Nodes);
        NodeProcess[] nodes = [.. plan.Nodes.Select(node => new NodeProcess(node, Launch(arguments, plan, node), log))];

        // The nodes must not outlive an abrupt exit of this process.
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Array.ForEach(nodes, node => node.Kill());
        Task[] runs = [.. nodes.Select(node => node.RunAsync())];
        var ready = Task.WhenAll(nodes.Select(node => node.Ready));
        if (Task.WhenAny([ready, .. runs]).GetAwaiter().GetResult() != ready)
        {
            var first = nodes[Array.FindIndex(runs, run => run.IsCompleted)];
            StopAsync(nodes, runs, leaveMax: TimeSpan.Zero).GetAwaiter().GetResult();
            throw new StartupException(first.Complaint is { Length: > 0 } complaint ? complaint : "a node exited during startup without an error message");
        }

        return new StartedBroker([.. plan.Nodes.Select(node => node.Client)], () => StopAsync(nodes, runs, LeaveMax), FailedAsync(runs))
        {
            Nodes = nodes.Length,
            Http = [.. ready.Result.OfType<IPEndPoint>()],
        };
    }

    // All nodes transfer their leadership before any controller stops, because the transfer needs a quorum.
    private static async Task StopAsync(NodeProcess[] nodes, Task[] runs, TimeSpan leaveMax)
    {
        Array.ForEach(nodes, node => node.Leave());
        var left = Task.WhenAll(nodes.Zip(runs, (node, run) => Task.WhenAny(node.Left, run)));
        await Task.WhenAny(left, Task.Delay(leaveMax)).ConfigureAwait(false);
        Array.ForEach(nodes, node => node.Close());
        await Task.WhenAll(runs).ConfigureAwait(false);
    }

    private static async Task<Exception> FailedAsync(Task[] runs)
    {
        await Task.WhenAll(runs).ConfigureAwait(false);
        return new StartupException("all nodes have exited");
    }

    private static StartArguments ArgumentsOf(StartArguments arguments, FleetNode node) => arguments with
    {
        Nodes = 1, Data = null, Listen = null, Quiet = false, Settings = [.. arguments.Settings ?? [], .. node.Settings],
    };

    private static ProcessStartInfo Launch(StartArguments arguments, FleetPlan plan, FleetNode node)
    {
        // A managed build may run as `dotnet barnabas.dll`.
        var program = Environment.ProcessPath!;
        string[] first = Path.GetFileNameWithoutExtension(program) == "dotnet" ? [Environment.GetCommandLineArgs()[0]] : [];
        var launch = new ProcessStartInfo(program, [.. first, "start", StartArguments.Member, .. ArgumentsOf(arguments, node).ToWords()])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        launch.Environment["CLUSTER_ID"] = plan.ClusterId;
        launch.Environment.Remove(ServiceManager.Variable);
        return launch;
    }
}
