using Barnabas.App;
using Barnabas.App.KafkaScripts;
using Barnabas.App.LocalCluster;
using Barnabas.App.Output;
using Barnabas.App.Start;

// The signal handlers are registered first, so that no signal is lost.
using var signals = args is ["start", ..] ? new StopSignals(isMember: args is [_, StartArguments.MemberOption, ..]) : null;
if (signals is not null && StartOptions.Parse(args) is { } start)
{
    return StartCommand.Run(
        start,
        start.Nodes == 1 ? BrokerStarter.Start : (config, log) => LocalClusterStarter.Start(start, config, log),
        signals
    );
}

return CrashHandler.Run(() =>
{
    Console.SetOut(StandardOutput.OpenText(autoFlush: true));
    return KafkaScriptRunner.Run(args) ?? CommandLine.RunAsync(args, Console.Out, CancellationToken.None).GetAwaiter().GetResult();
});
