using System.Runtime.InteropServices;
using System.Text;

namespace Barnabas.App.Start;

/// <summary>
/// Handles the signals that request a clean shutdown: SIGTERM, SIGINT and SIGHUP. The handlers are registered at construction, so that no
/// signal is lost during startup: PID 1 of a container never receives a signal that it does not handle. Any thread.
/// </summary>
internal sealed class StopSignals : IDisposable
{
    // One request may arrive as two signals: timeout(1) signals both the process and its group, and both a closed terminal and its shell
    // send SIGHUP.
    private const long DuplicateSignalWindowMs = 1_000;

    private static readonly TimeSpan StartupGracePeriod = TimeSpan.FromSeconds(5);
    private readonly TaskCompletionSource<PosixSignal> _requested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;
    private readonly Timer _startTimer;
    private readonly bool _isMember;
    private volatile bool _hasStarted;
    private long _firstSignalMs;

    /// <summary>Registers the signal handlers.</summary>
    /// <param name="isMember">True for a node of a local cluster. It ignores the terminal's signals, which reach all nodes, because the
    /// parent orders the shutdown.</param>
    public StopSignals(bool isMember = false)
    {
        _isMember = isMember;
        _startTimer = new Timer(_ => AbortStartup());
        _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnSignal),
        ];
    }

    /// <summary>Completes at the first signal.</summary>
    public Task<PosixSignal> StopRequested => _requested.Task;

    /// <summary>Records that startup has completed. From now on, a shutdown is clean and has no time limit.</summary>
    public void OnStarted() => _hasStarted = true;

    /// <summary>Requests a shutdown, as a signal does. Idempotent.</summary>
    public void RequestStop(PosixSignal signal = PosixSignal.SIGTERM)
    {
        if (_requested.TrySetResult(signal))
        {
            StartGraceTimer();
        }
    }

    /// <summary>Exits the process if startup has not completed. This loses no data, because the next start recovers.</summary>
    public void AbortStartup()
    {
        if (!_hasStarted)
        {
            using var output = Console.OpenStandardError();
            output.Write(
                Encoding.UTF8.GetBytes(
                    $"barnabas: received {StopRequested.Result} during startup; exiting. The next start resumes the recovery\n"
                )
            );
            Environment.Exit(GetExitCode(StopRequested.Result));
        }
    }

    public void Dispose()
    {
        _startTimer.Dispose();
        foreach (var registration in _registrations)
        {
            registration.Dispose();
        }
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        if (_isMember && context.Signal != PosixSignal.SIGTERM)
        {
            return;
        }

        var nowMs = Environment.TickCount64;
        if (Interlocked.CompareExchange(ref _firstSignalMs, nowMs, 0) is var firstMs and not 0 && nowMs - firstMs > DuplicateSignalWindowMs)
        {
            // A second signal exits immediately, in case the shutdown hangs. The exit is explicit, because default signal actions do not
            // apply to PID 1 of a container.
            Environment.Exit(GetExitCode(context.Signal));
        }

        RequestStop(context.Signal);
    }

    // A stop request during startup gets only a grace period, because a long log recovery would outlast a service manager's stop timeout.
    private void StartGraceTimer()
    {
        if (!_hasStarted)
        {
            _startTimer.Change(StartupGracePeriod, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Returns the exit code that a shell reports for a process that the signal killed.</summary>
    private static int GetExitCode(PosixSignal signal) =>
        128
        + signal switch
        {
            PosixSignal.SIGHUP => 1,
            PosixSignal.SIGINT => 2,
            _ => 15,
        };
}
