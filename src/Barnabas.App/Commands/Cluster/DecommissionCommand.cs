using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.Decommissioning;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster decommission</c>: removes nodes from a cluster. Stateless.</summary>
internal static class DecommissionCommand
{
    public static Command CreateCommand()
    {
        var options = new MoveOptions();
        var nodes = new Argument<string[]>("node") { Description = "The IDs of the nodes to remove", Arity = ArgumentArity.OneOrMore };
        var drain = new Option<bool>("--drain") { Description = "Only cordon the nodes and move their replicas" };
        return AdminCommand.Create(
            "decommission",
            "Move all replicas off nodes, remove the nodes from the quorum, and unregister them. Run it again to resume",
            [nodes, drain, .. options.All],
            async (admin, parsed, token) =>
            {
                var display = new MoveDisplay(admin, parsed, options, token);
                var ids = new SortedSet<int>(parsed.GetValue(nodes)!.Select(NodeIds.Parse));
                var decommission = new Decommission(admin, ids)
                {
                    DrainsOnly = parsed.GetValue(drain),
                    IgnoresRacks = parsed.GetValue(options.IgnoreRacks),
                    Warn = message => display.Print($"Note: {message}"),
                };
                var plan = await decommission.PlanAsync(token).ConfigureAwait(false);
                PlanOutput.Reject(await decommission.CheckNodesAsync(plan, token).ConfigureAwait(false));
                var names = $"node {string.Join(", ", ids)}";
                var brokers = decommission.GetBrokers(plan);
                await display.PrintAsync(plan.Moves, $"no replica is on {names}").ConfigureAwait(false);
                foreach (var id in ids.Except(plan.KnownNodes).Except(plan.Steps.Select(step => step.Node)))
                {
                    Console.Error.WriteLine(
                        $"Note: node {id} is not in the cluster, which has the nodes {string.Join(", ", plan.KnownNodes)}"
                    );
                }

                foreach (var broker in brokers)
                {
                    var reversal = await new LeavingNodes(admin).GetReversalAsync(broker, token).ConfigureAwait(false);
                    Console.Error.WriteLine(
                        $"First: cordon broker {broker.Id}, so that it receives no replica. To reverse that, run {reversal}"
                    );
                    if (broker.IsFenced && decommission.DrainsOnly)
                    {
                        Console.Error.WriteLine(
                            $"Note: broker {broker.Id} is down, so its dynamic {LeavingNodes.CordonKey} cannot be read. "
                                + "If it has one, the drain replaces it, and you must set it again after a reversal"
                        );
                    }
                }

                foreach (var step in plan.Steps)
                {
                    Console.Error.WriteLine($"Then: {Describe(step)}");
                }

                if (display.Confirm(hasWork: brokers.Count + plan.Moves.Moves.Count + plan.Steps.Count > 0))
                {
                    await display
                        .GuardAsync(() =>
                            decommission.RunAsync(plan, display.Limits, display.Show, step => display.Print(Announce(step)), token)
                        )
                        .ConfigureAwait(false);
                    Console.Error.WriteLine(decommission.DrainsOnly ? $"{names}: drained" : $"{names}: decommissioned");
                }
            }
        );
    }

    private static string Describe(DecommissionStep step) =>
        step.Action switch
        {
            DecommissionAction.Stop => $"wait until you stop node {step.Node}",
            DecommissionAction.RemoveVoter => $"remove node {step.Node} from the controller quorum",
            _ => $"unregister broker {step.Node}",
        };

    private static string Announce(DecommissionStep step) =>
        step.Action switch
        {
            DecommissionAction.Stop => $"Node {step.Node} has no replicas. Stop it now; this command waits until it is down.",
            DecommissionAction.RemoveVoter => $"removing node {step.Node} from the controller quorum",
            _ => $"unregistering broker {step.Node}",
        };
}
