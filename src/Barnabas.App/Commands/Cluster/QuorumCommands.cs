using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Broker.Config;
using Barnabas.Client.Administering;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster quorum</c>: shows the controller quorum, and adds and removes voters. Stateless.</summary>
internal static class QuorumCommands
{
    public static Command CreateCommand()
    {
        var format = AdminCommand.CreateFormatOption();
        var command = AdminCommand.Create("quorum", "Show or change the KRaft controller quorum", [format], async (admin, parsed, token) =>
        {
            var quorum = await admin.Quorum.DescribeAsync(token).ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(format) is null or "table")
            {
                output.WriteLine(
                    $"{(quorum.IsStatic ? "Static" : "Dynamic")} quorum, leader {quorum.Leader}, epoch {quorum.LeaderEpoch}, "
                        + $"high watermark {quorum.HighWatermark}; {quorum.Voters.Count(quorum.IsAvailable)} of "
                        + $"{Wording.Count(quorum.Voters.Count, "voter")} available"
                );
                output.WriteLine();
            }

            var table = CreateTable(quorum);
            table.Print(parsed.GetValue(format), output);
        });
        command.Add(Add());
        command.Add(Remove());
        return command;
    }

    /// <summary>Returns the nodes in the output of <c>cluster quorum</c>.</summary>
    public static Table CreateTable(QuorumInfo quorum)
    {
        var table = new Table("node", "role", "available", "log end", "lag", "last fetch ms", "directory id", "endpoints");
        foreach (var node in quorum.Voters.OrderBy(node => node.Id).Concat(quorum.Observers.OrderBy(node => node.Id)))
        {
            var isVoter = quorum.Voters.Contains(node);
            var isKnown = node.LogEnd >= 0;
            table.Add(
                node.Id,
                quorum.IsLeader(node) ? "leader"
                    : isVoter ? "voter"
                    : "observer",
                quorum.IsAvailable(node),
                isKnown ? node.LogEnd : null,
                isKnown ? quorum.GetLag(node) : null,
                (long?)quorum.GetFetchAge(node)?.TotalMilliseconds,
                node.DirectoryId == default ? null : $"{node.DirectoryId}",
                isVoter && quorum.Endpoints[node.Id].Any() ? string.Join(',', quorum.Endpoints[node.Id].Select(each => each.Url)) : null
            );
        }

        return table;
    }

    /// <summary>Parses <c>NAME://HOST:PORT</c>.</summary>
    /// <exception cref="ArgumentException">The text has another form.</exception>
    public static ControllerEndpoint ParseEndpoint(string text) =>
        text.Split("://") is [{ Length: > 0 } name, var rest] && HostAndPort.TryParse(rest, out var address) && address.Port > 0
            ? new ControllerEndpoint(name.ToUpperInvariant(), address.Host.Length > 0 ? address.Host : "localhost", address.Port)
            : throw new ArgumentException($"'{text}' is not a listener; expected NAME://HOST:PORT, such as CONTROLLER://kafka4:9093");

    private static Argument<string> CreateNodeArgument() => new("node") { Description = "The node ID of the controller" };

    private static Command Add()
    {
        var node = CreateNodeArgument();
        var execute = AdminCommand.CreateExecuteOption();
        var listeners = new Argument<string[]>("listener")
        {
            Description = "The controller's advertised listeners, such as CONTROLLER://kafka4:9093",
            Arity = ArgumentArity.OneOrMore,
        };
        return AdminCommand.Create("add", "Make a running controller a voter", [node, listeners, execute], async (admin, parsed, token) =>
        {
            var id = NodeIds.Parse(parsed.GetRequiredValue(node));
            var endpoints = Array.ConvertAll(parsed.GetValue(listeners)!, ParseEndpoint);
            var quorum = await admin.Quorum.DescribeAsync(token).ConfigureAwait(false);
            var observer = QuorumChecks.FindObserver(quorum, id);
            if (observer is null && quorum.Voters.Any(voter => voter.Id == id))
            {
                Console.Error.WriteLine($"node {id} is already a voter");
                return;
            }

            PlanOutput.Reject(QuorumChecks.CheckAddition(quorum, id));
            await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
            PrintChange(parsed, $"Add node {id} with directory {observer!.DirectoryId}", quorum.Voters.Append(observer));
            if (PlanOutput.Confirm(parsed, execute))
            {
                await admin.Quorum.AddVoterAsync(id, observer.DirectoryId, endpoints, token).ConfigureAwait(false);
                Console.Error.WriteLine($"node {id} is now a voter");
            }
        });
    }

    private static Command Remove()
    {
        var node = CreateNodeArgument();
        var execute = AdminCommand.CreateExecuteOption();
        return AdminCommand.Create("remove", "Remove a voter from the quorum", [node, execute], async (admin, parsed, token) =>
        {
            var id = NodeIds.Parse(parsed.GetRequiredValue(node));
            var quorum = await admin.Quorum.DescribeAsync(token).ConfigureAwait(false);
            var voter = quorum.Voters.FirstOrDefault(each => each.Id == id)
                ?? throw new ArgumentException(
                    $"node {id} is not a voter; the voters are {string.Join(", ", quorum.Voters.Select(each => each.Id).Order())}"
                );
            PlanOutput.Reject(QuorumChecks.CheckRemoval(quorum, [id]));
            await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
            PrintChange(parsed, $"Remove node {id} with directory {voter.DirectoryId}", quorum.Voters.Where(each => each != voter));
            if (PlanOutput.Confirm(parsed, execute))
            {
                await admin.Quorum.RemoveVoterAsync(id, voter.DirectoryId, token).ConfigureAwait(false);
                Console.Error.WriteLine($"node {id} is no longer a voter");
            }
        });
    }

    private static void PrintChange(ParseResult parsed, string change, IEnumerable<QuorumNode> voters)
    {
        var ids = voters.Select(voter => voter.Id).Order().ToList();
        parsed.InvocationConfiguration.Output.WriteLine(
            $"{change}. The voters are then {string.Join(", ", ids)}, "
                + $"and the quorum tolerates {Wording.Count((ids.Count - 1) / 2, "failure")}."
        );
    }
}
