using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster</c>, and its overview <c>barnabas cluster info</c>. Stateless.</summary>
internal static class ClusterCommands
{
    public static Command CreateCommand() =>
        new("cluster", "Inspect and maintain a cluster")
        {
            Info(),
            QuorumCommands.CreateCommand(),
            FeatureCommands.CreateCommand(),
            ElectCommand.CreateCommand(),
            ReassignCommand.CreateCommand(),
            RebalanceCommand.CreateCommand(),
            DecommissionCommand.CreateCommand(),
            CanStopCommand.CreateCommand(),
            RecoverQuorumCommand.CreateCommand(),
        };

    /// <summary>Returns the nodes in the output of <c>cluster info</c>.</summary>
    public static Table CreateTable(ClusterOverview overview, bool isTable)
    {
        var (cluster, quorum, nodes) = overview;

        // JSON has no heading, so each row names the cluster and says whether the node is the active controller.
        var skipped = isTable ? 2 : 0;
        var table = new Table(
            new[]
            {
                "cluster",
                "active controller",
                "node",
                "roles",
                "state",
                "address",
                "rack",
                "replicas",
                "leaders",
                "bytes",
                "free bytes",
            }[skipped..]
        );
        foreach (var node in nodes)
        {
            object?[] row =
            [
                cluster.Cluster.Id,
                node.Id == quorum?.Leader,
                node.Id,
                node.Roles,
                node.State,
                node.Address,
                node.Rack,
                node.Load?.Replicas,
                node.Load?.Leaders,
                node.Load is { } load ? new ByteCount(load.Bytes) : null,
                node.FreeBytes is { } free ? new ByteCount(free) : null,
            ];
            table.Add(row[skipped..]);
        }

        return table;
    }

    private static Command Info()
    {
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "info",
            "Show the nodes, their load and the state of the partitions",
            [format],
            async (admin, parsed, token) =>
            {
                var overview = await ClusterOverview.ReadAsync(admin, token).ConfigureAwait(false);
                var (cluster, quorum, _) = overview;
                var output = parsed.InvocationConfiguration.Output;
                var isTable = parsed.GetValue(format) is null or "table";
                if (isTable)
                {
                    var partitions = cluster.Partitions.Values.ToList();
                    output.WriteLine($"Cluster ID:         {Terminal.Escape(cluster.Cluster.Id)}");

                    // Only an active controller records failures, so without one the brokers keep reporting the last healthy state.
                    var states = quorum?.Leader is null
                        ? "their state is unknown, because there is no active controller"
                        : $"{partitions.Count(each => each.Leader is null)} offline, "
                            + $"{partitions.Count(each => each.IsUnderReplicated)} under-replicated, {cluster.Reassignments.Count} moving";
                    output.WriteLine($"Active controller:  {(quorum?.Leader is { } leader ? $"{leader}" : "none responds")}");
                    output.WriteLine($"Partitions:         {partitions.Count} in {Wording.Count(cluster.Topics.Count, "topic")}; {states}");
                    output.WriteLine();
                }

                var table = CreateTable(overview, isTable);
                table.Print(parsed.GetValue(format), output);
            }
        );
    }
}
