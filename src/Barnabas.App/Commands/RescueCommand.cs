using System.Globalization;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Node;

namespace Barnabas.App.Commands;

/// <summary>
/// <c>barnabas cluster recover-quorum</c>: says what a stopped controller knows, and makes it the only one that votes, for a cluster that has lost most of
/// them. Stateless.
/// </summary>
internal static class RescueCommand
{
    private const string Execute = "--execute";

    /// <summary>Writes what it finds and does; the exit code of the process.</summary>
    public static int Run(string[] args, TextWriter output)
    {
        if (!StartArguments.TryParse(args.Where(arg => arg != Execute).ToArray(), out var start, out var problem))
        {
            return WrongCall.Tell(problem ?? "'barnabas help cluster recover-quorum' says what it takes");
        }

        try
        {
            var config = ConfigLoader.Load(start.ToInputs(StartCommand.ReadEnvironment()), _ => { });
            var known = NodeRescue.Look(config);
            output.Write(Text(config, known));
            if (known.Voters is [var only] && only == config.NodeId)
            {
                output.WriteLine($"Node {only} is the only controller that votes already: start it.");
            }
            else if (!args.Contains(Execute))
            {
                output.WriteLine(Advice(config, known, args));
            }
            else
            {
                NodeRescue.MakeOnlyVoter(config);
                output.WriteLine($"Node {config.NodeId} is the only controller that votes now. Start it, and then the brokers, all of them anew.");
            }

            return 0;
        }
        catch (Exception fault) when (StartupFaults.Explain(fault) is { } sentence)
        {
            return WrongCall.Tell(sentence);
        }
    }

    private static string Text(BrokerConfig config, ControllerKnowledge known) => string.Create(CultureInfo.InvariantCulture, $"""
        node        {config.NodeId} in {config.MetadataLogDir}
        cluster     {known.ClusterId}
        voters      {string.Join(", ", known.Voters)}
        epoch       {known.Epoch}
        changes     {known.Changes}
        last one    {DateTimeOffset.FromUnixTimeMilliseconds(known.LastChangeMs):yyyy-MM-dd HH:mm:ss} UTC
        topics      {known.Topics} with {known.Partitions} partitions

        """);

    private static string Advice(BrokerConfig config, ControllerKnowledge known, string[] args) => $"""

        Nothing was changed. If {(known.Voters.Count / 2) + 1} of the {known.Voters.Count} voters can run again, start them, and nothing is lost.

        If not: ask every controller that is left in this way, and go on with the one that has the highest epoch, and of these the most changes.
        What only lost controllers knew is lost: topics made last, settings, and who had the newest records of a partition, so that records can be
        lost too. The other old controllers must never run again with their data. Then, with all nodes stopped:

            barnabas cluster recover-quorum {string.Join(' ', [.. args, Execute])}

        makes node {config.NodeId} the only one that votes.
        """;
}
