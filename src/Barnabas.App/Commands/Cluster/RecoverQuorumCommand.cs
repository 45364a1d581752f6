using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Raft.ControllerRuntime;

namespace Barnabas.App.Commands.Cluster;

/// <summary>
/// <c>barnabas cluster recover-quorum</c>: shows the state of a stopped controller and makes it the only voter, after a majority of the
/// controllers is permanently lost. Stateless.
/// </summary>
internal static class RecoverQuorumCommand
{
    /// <summary>The name of the command, and its former name, which remains as a hidden alias.</summary>
    public const string Name = "recover-quorum",
        FormerName = "rescue";

    public static Command CreateCommand()
    {
        var command = new Command(
            Name,
            "Make a stopped controller the only voter, after a majority of the controllers is permanently lost"
        );

        var options = StartOptions.ForOfflineCommand(command);
        var execute = AdminCommand.CreateExecuteOption();
        execute.Arity = ArgumentArity.Zero;
        command.Add(execute);
        command.SetAction(parsed => Run(options.Read(parsed.CommandResult), parsed.Has(execute), parsed));
        return command;
    }

    private static int Run(StartArguments arguments, bool execute, ParseResult parsed)
    {
        var output = parsed.InvocationConfiguration.Output;
        try
        {
            var config = ConfigLoader.Load(arguments.ToInputs(StartCommand.ReadEnvironment()), _ => { });
            var state = OfflineController.Inspect(config);
            output.Write(FormatState(config, state));
            if (state.Voters is [var voter] && voter == config.NodeId)
            {
                // A single controller can have lost metadata too, if it was restored from a backup.
                if (execute)
                {
                    OfflineController.BecomeOnlyVoter(config);
                }

                output.WriteLine($"Node {voter} is already the only voter. Start it.");
                output.WriteLine(
                    $"{(execute ? "It now skips" : "With --execute, it skips")} the epochs and producer IDs of any lost metadata."
                );
            }
            else if (!execute)
            {
                output.WriteLine(FormatPlan(config, state, parsed));
            }
            else
            {
                OfflineController.BecomeOnlyVoter(config);
                output.WriteLine($"Node {config.NodeId} is now the only voter. Start it, then restart all brokers.");
            }

            return 0;
        }
        catch (Exception error) when (StartupErrors.Explain(error) is { } message)
        {
            return ErrorOutput.Report(message);
        }
    }

    private static string FormatState(BrokerConfig config, MetadataLogSummary state) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"""
            node        {config.NodeId} in {config.MetadataLogDir}
            cluster     {state.ClusterId}
            voters      {string.Join(", ", state.Voters)}
            epoch       {state.Epoch}
            changes     {state.Changes}
            last change {DateTimeOffset.FromUnixTimeMilliseconds(state.LastChangeMs):yyyy-MM-dd HH:mm:ss} UTC
            topics      {state.Topics} with {state.Partitions} partitions

            """
        );

    private static string FormatPlan(BrokerConfig config, MetadataLogSummary state, ParseResult parsed)
    {
        var arguments = parsed.Tokens.Where(token => token.Type != TokenType.Command).Select(token => token.Value);
        return $"""

            Nothing was changed. If {(state.Voters.Count / 2)
                + 1} of the {state.Voters.Count} voters can run again, start them instead: that loses no data.

            Otherwise, run this command on every surviving controller. Choose the controller with the highest epoch, and
            among those, the one with the most changes. Metadata that only the lost controllers had is lost: recent topics,
            configuration changes and ISR changes. Records can therefore be lost too. Never start the other controllers
            with their old data again.

            To make node {config.NodeId} the only voter, stop all nodes and run:

                barnabas cluster recover-quorum {string.Join(' ', [.. arguments, "--execute"])}
            """;
    }
}
