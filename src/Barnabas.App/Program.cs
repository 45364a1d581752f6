using Barnabas.App;
using Barnabas.App.Commands;
using Barnabas.App.KafkaScripts;
using Barnabas.App.LocalCluster;
using Barnabas.App.Start;

// First of all, so that no signal is lost.
using var signals = args is ["start", ..] ? new StopSignals(isMember: args is [_, StartArguments.Member, ..]) : null;

// `start` is read by hand, so that a call that is wrong gets a sentence with what was probably meant.
if (args is ["start", .. var rest])
{
    if (StartArguments.TryParse(rest, out var start, out var problem))
    {
        return StartCommand.Run(
            start, start.Nodes == 1 ? BrokerStarter.Start : (config, log) => FleetStarter.Start(start, config, log), signals!);
    }

    if (problem is not null)
    {
        return WrongCall.Tell(problem);
    }
}

return LastResort.Run(() =>
{
    Console.SetOut(StandardOutput.OpenText(autoFlush: true));
    return KafkaName.Run(args) ?? args switch
    {
        // Parsed by hand too: a container runs health every few seconds, and the exit codes of can-stop are answers.
        ["health", .. var rest] when !IsHelp(rest) => HealthCommand.Run(rest),
        ["cluster", "can-stop", .. var rest] when !IsHelp(rest) => CanStopCommand.Run(rest, Console.Out),
        ["cluster", "recover-quorum" or "rescue", .. var rest] when !IsHelp(rest) => RescueCommand.Run(rest, Console.Out),
        _ => CommandLine.RunAsync(args, CancellationToken.None).GetAwaiter().GetResult(),
    };
});

static bool IsHelp(string[] arguments) => arguments is ["--help" or "-h" or "-?"];
