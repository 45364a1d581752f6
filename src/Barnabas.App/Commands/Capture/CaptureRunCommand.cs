using System.CommandLine;
using Barnabas.Broker.Platform;
using Barnabas.Connect;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Operations;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary><c>barnabas capture run</c>: runs one instance of a capture in the foreground. Stateless.</summary>
internal static class CaptureRunCommand
{
    /// <summary>The time after a signal at which the process exits. The pipeline normally abandons its last commit much earlier.</summary>
    public static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(25);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(50);

    public static Command CreateCommand() => CaptureFile.CreateCommand(
        "run", "Run a capture until it is interrupted. A second instance stands by", [],
        (settings, _, cancellationToken) => RunAsync(settings, cancellationToken));

    private static async Task<int> RunAsync(CaptureSettings settings, CancellationToken cancellationToken)
    {
        using var display = new CaptureDisplay(settings.Name);
        var pipeline = new CapturePipeline(
            settings, SourceFactory.Create(settings), new ChangeEncoder(settings), new ConnectLog(display.Inform, display.Warn));
        var http = CaptureEndpoints.Open(settings, () => pipeline.Status, display.Warn);
        try
        {
            display.Inform($"Starting. The source is {settings.Source}, and Kafka is at {CaptureFile.GetBrokers(settings)}."
                + (http is null ? "" : $" /health and /metrics are at http://{http.EndPoint}."));
            foreach (var warning in settings.Warnings)
            {
                display.Warn(warning);
            }

            GcTrigger.Start();
            var running = Task.Run(() => pipeline.RunAsync(cancellationToken), CancellationToken.None);
            var probing = WarnIfUnreachableAsync(settings, display, cancellationToken);
            using var ticks = new PeriodicTimer(TickInterval);
            while (!running.IsCompleted && await ticks.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false))
            {
                GcTrigger.CollectIfDue();
                display.ShowProgress(pipeline.Status);
            }

            await Task.WhenAll(running, probing).ConfigureAwait(false);
            display.Inform(pipeline.Status.Position is { } position ? $"Stopped at position {position}." : "Stopped.");
            return 0;
        }
        finally
        {
            if (http is not null)
            {
                await http.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    // The pipeline would report a wrong address only after its first call has timed out.
    private static async Task WarnIfUnreachableAsync(CaptureSettings settings, CaptureDisplay display, CancellationToken cancellationToken)
    {
        try
        {
            await CaptureFile.CheckBrokersAsync(settings, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException unreachable)
        {
            display.Warn($"{unreachable.Message}. The capture retries until it succeeds.");
        }
        catch (OperationCanceledException)
        {
            // The capture was interrupted during the check.
        }
    }
}
