using System.Runtime.InteropServices;

namespace Orders.Tour.Hosting;

/// <summary>Turns Ctrl-C, SIGTERM and a closed terminal into a cancellation, so that the tour can clean up before it exits.</summary>
internal sealed class StopSignals : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly PosixSignalRegistration[] _registrations;

    public StopSignals() =>
        _registrations = [Register(PosixSignal.SIGHUP, 129), Register(PosixSignal.SIGINT, 130), Register(PosixSignal.SIGTERM, 143)];

    public CancellationToken Token => _stop.Token;

    /// <summary>The exit code that a shell reports for the received signal.</summary>
    public int ExitCode { get; private set; }

    public void Dispose() => Array.ForEach(_registrations, registration => registration.Dispose());

    private PosixSignalRegistration Register(PosixSignal signal, int exitCode) => PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            ExitCode = exitCode;
            Narrator.StopWarnings();
            _ = _stop.CancelAsync();
        });
}
