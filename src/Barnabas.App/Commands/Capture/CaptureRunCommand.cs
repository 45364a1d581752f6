using System.CommandLine;
using Barnabas.App.Commands.Connectors;
using Barnabas.Connect;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Operations;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary><c>barnabas capture run</c>: runs one instance of a capture in the foreground. Stateless.</summary>
internal static class CaptureRunCommand
{
    public static Command CreateCommand() =>
        CaptureFile.CreateCommand(
            "run",
            "Run a capture until it is interrupted. A second instance stands by",
            [],
            (settings, _, cancellationToken) => RunAsync(settings, cancellationToken)
        );

    private static async Task<int> RunAsync(CaptureSettings settings, CancellationToken cancellationToken)
    {
        using var output = new ConnectorOutput(settings.Name);
        var display = new SnapshotDisplay(output);
        var pipeline = new CapturePipeline(
            settings,
            SourceFactory.Create(settings),
            new ChangeEncoder(settings),
            new ConnectLog(output.Inform, output.Warn)
        );
        await new ConnectorProcess(ConnectorKind.Capture, output)
        {
            Description = $"The source is {settings.Source}, and Kafka is at {CaptureFile.GetBrokers(settings)}.",
            Clusters = [(CaptureFile.GetBrokers(settings), "kafka.bootstrap.servers")],
            HttpListen = settings.HttpListen,
            GetHealth = () => GetHealth(pipeline.Status.Phase),
            WriteMetrics = text => CaptureMetrics.Write(text, settings.Name, pipeline.Status),
            Warnings = settings.Warnings,
            OnTick = () => display.ShowProgress(pipeline.Status),
        }
            .RunAsync(pipeline.RunAsync, cancellationToken)
            .ConfigureAwait(false);
        output.Inform(pipeline.Status.Position is { } position ? $"Stopped at position {position}." : "Stopped.");
        return 0;
    }

    private static (bool IsHealthy, string State) GetHealth(CapturePhase phase) =>
        (phase is CapturePhase.Streaming or CapturePhase.Snapshot or CapturePhase.Standby, CaptureStatusPrinter.GetName(phase));
}
