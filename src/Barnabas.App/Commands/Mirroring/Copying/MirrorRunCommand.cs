using System.CommandLine;
using Barnabas.App.Commands.Connectors;
using Barnabas.App.Start;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect;
using Barnabas.Connect.Copying;
using Barnabas.Connect.Copying.Config;

namespace Barnabas.App.Commands.Mirroring.Copying;

/// <summary><c>barnabas mirror run</c>: runs one instance of a mirror in copy mode in the foreground. Stateless.</summary>
internal static class MirrorRunCommand
{
    private const string SourceKey = "source.bootstrap.servers",
        TargetKey = "target.bootstrap.servers";

    public static Command CreateCommand()
    {
        var file = new Argument<string>("file") { Description = "The properties file of the mirror" };
        var command = new Command("run", "Copy topics into any cluster until interrupted (copy mode). A second instance stands by")
        {
            file,
        };

        // The usual hint after an authorization error names connection options, which this command takes from the file.
        command.SetAction(
            (parsed, cancellationToken) =>
                CommandRunner.RunAsync(
                    () => RunAsync(MirrorFile.Load(parsed.GetValue(file)!), cancellationToken),
                    failure => failure.Message,
                    cancellationToken
                )
        );
        return command;
    }

    private static async Task<int> RunAsync(MirrorSettings settings, CancellationToken cancellationToken)
    {
        MemoryLimit.ReduceFragmentation();
        using var output = new ConnectorOutput(settings.Name);
        var pipeline = new MirrorPipeline(settings, new ConnectLog(output.Inform, output.Warn));
        var source = settings.Source["bootstrap.servers"];
        var target = settings.Target["bootstrap.servers"];
        await new ConnectorProcess(ConnectorKind.Mirror, output)
        {
            Description = $"The source is at {source}, and the target is at {target}.",
            Clusters = [(source, SourceKey), (target, TargetKey)],
            HttpListen = settings.HttpListen,
            GetHealth = () => GetHealth(pipeline.Status),
            WriteMetrics = text => CopyMetrics.Write(text, settings.Name, pipeline.Status),
        }
            .RunAsync(pipeline.RunAsync, cancellationToken)
            .ConfigureAwait(false);
        output.Inform("Stopped.");
        return 0;
    }

    private static (bool IsHealthy, string State) GetHealth(CopyStatus status) =>
        status.Phase == MirrorPhase.Mirroring && status.Topics.Any(topic => topic.Phase is MirrorPhase.Failed or MirrorPhase.Retrying)
            ? (false, "degraded")
            : (status.Phase is MirrorPhase.Mirroring or MirrorPhase.Standby, CopyReport.GetName(status.Phase));
}
