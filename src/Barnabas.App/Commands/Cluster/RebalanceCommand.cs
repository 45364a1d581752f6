using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.Operations.Reassigning;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster rebalance</c>: evens out the load of the brokers. Stateless.</summary>
internal static class RebalanceCommand
{
    public static Command CreateCommand()
    {
        var options = new MoveOptions();
        var bytes = new Option<bool>("--bytes")
        {
            Description = "Also swap replicas until each broker's bytes are within 10% of the average, however many moves that takes",
        };
        return AdminCommand.Create(
            "rebalance",
            "Even out replicas, leaders and bytes across brokers and racks",
            [bytes, .. options.All],
            async (admin, parsed, token) =>
            {
                var display = new MoveDisplay(admin, parsed, options, token);
                var planner = new MovePlanner(
                    await ClusterSnapshot.ReadAsync(admin, token).ConfigureAwait(false),
                    parsed.GetValue(options.IgnoreRacks)
                );
                await display.OfferAsync(planner.Rebalance(parsed.GetValue(bytes)), "the cluster is balanced").ConfigureAwait(false);
            }
        );
    }
}
