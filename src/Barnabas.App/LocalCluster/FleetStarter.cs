using System.Diagnostics;
using System.Net;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;

namespace Barnabas.App.LocalCluster;

/// <summary>Starts several nodes, each in a process of its own below this one, as <see cref="BrokerStarter"/> starts one. Stateless.</summary>
internal static class FleetStarter
{
    // Where fewer than a majority run, nobody can be told who leads instead.
    private static readonly TimeSpan LeaveMax = TimeSpan.FromSeconds(1.5);

    /// <summary>Returns when all nodes answer.</summary>
    /// <param name="arguments">Of the call.</param>
    /// <param name="config">What the arguments mean for a single node.</param>
    /// <param name="log">Takes what the nodes log.</param>
    /// <exception cref="StartupException">The nodes cannot be started so, or one has not come up and has said why.</exception>
    public static StartedBroker Start(StartArguments arguments, BrokerConfig config, OperatorLog log)
    {
        var plan = FleetPlan.Make(config, arguments.Nodes);
        NodeProcess[] nodes = [.. plan.Nodes.Select(node => new NodeProcess(node, Launch(arguments, plan, node), log))];

        // Whatever ends this program in a hurry.
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Array.ForEach(nodes, node => node.Kill());
        Task[] runs = [.. nodes.Select(node => node.RunAsync())];
        var ready = Task.WhenAll(nodes.Select(node => node.Ready));
        if (Task.WhenAny([ready, .. runs]).GetAwaiter().GetResult() != ready)
        {
            var first = nodes[Array.FindIndex(runs, run => run.IsCompleted)];
            StopAsync(nodes, runs, leaveMax: TimeSpan.Zero).GetAwaiter().GetResult();
            throw new StartupException(first.Complaint is { Length: > 0 } complaint ? complaint : "a node has ended during its start, and said nothing");
        }

        return new StartedBroker([.. plan.Nodes.Select(node => node.Client)], () => StopAsync(nodes, runs, LeaveMax), FailedAsync(runs))
        {
            Nodes = nodes.Length,
            Http = [.. ready.Result.OfType<IPEndPoint>()],
        };
    }

    // All of them have others lead before the first controller goes, without which the last ones could not.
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
        return new StartupException("none of the nodes runs any more");
    }

    private static StartArguments ArgumentsOf(StartArguments arguments, FleetNode node) => arguments with
    {
        Nodes = 1, Data = null, Listen = null, Quiet = false, Settings = [.. arguments.Settings ?? [], .. node.Settings],
    };

    private static ProcessStartInfo Launch(StartArguments arguments, FleetPlan plan, FleetNode node)
    {
        // A build without machine code may run as `dotnet barnabas.dll`.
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
