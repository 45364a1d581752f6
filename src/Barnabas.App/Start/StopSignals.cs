using System.Runtime.InteropServices;
using System.Text;

namespace Barnabas.App.Start;

/// <summary>
/// The signals that ask the program to end cleanly: SIGTERM, SIGINT, and SIGHUP of a terminal that is closed. They count from the moment
/// that this is made, so that none is lost while the broker starts: the first process of a container never gets a signal that nobody
/// handles. Any thread.
/// </summary>
internal sealed class StopSignals : IDisposable
{
    // One wish may come as two signals: timeout(1) signals the process and its group, a closed terminal does and so does its shell.
    private const long EchoMsMax = 1_000;

    private static readonly TimeSpan StartMax = TimeSpan.FromSeconds(5);
    private readonly TaskCompletionSource<PosixSignal> _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;
    private readonly Timer _startTimer;
    private readonly bool _isMember;
    private volatile bool _hasStarted;
    private long _firstSignalMs;

    /// <summary>Asks for signals from now on.</summary>
    /// <param name="isMember">
    /// True for one of several nodes: the terminal sends its signals to all of them, and the program that started them says who ends when.
    /// </param>
    public StopSignals(bool isMember = false)
    {
        _isMember = isMember;
        _startTimer = new Timer(_ => EndTheStart());
        _registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnSignal),
        ];
    }

    /// <summary>Completes at the first signal.</summary>
    public Task<PosixSignal> Asked => _asked.Task;

    /// <summary>The broker has started, so that it can be stopped cleanly, however long that takes.</summary>
    public void Started() => _hasStarted = true;

    /// <summary>Asks for the end as a signal does, however often.</summary>
    public void Ask(PosixSignal signal = PosixSignal.SIGTERM)
    {
        if (_asked.TrySetResult(signal))
        {
            LimitTheStart();
        }
    }

    /// <summary>Ends the process where the broker has not started yet. Ended in the middle it has lost nothing: the next start recovers.</summary>
    public void EndTheStart()
    {
        if (!_hasStarted)
        {
            using var output = Console.OpenStandardError();
            output.Write(Encoding.UTF8.GetBytes(
                $"barnabas: {Asked.Result} came during the start, which is given up; the next start goes on with it\n"));
            Environment.Exit(CodeOf(Asked.Result));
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
        if (Interlocked.CompareExchange(ref _firstSignalMs, nowMs, 0) is var firstMs and not 0 && nowMs - firstMs > EchoMsMax)
        {
            // A later signal ends the process at once, in case that shutting down hangs. Not by the signal's own effect, which it does not
            // have on the first process of a container.
            Environment.Exit(CodeOf(context.Signal));
        }

        Ask(context.Signal);
    }

    // A start that recovers much takes longer than anybody waits for a stop.
    private void LimitTheStart()
    {
        if (!_hasStarted)
        {
            _startTimer.Change(StartMax, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>What a shell tells of a program that a signal has ended.</summary>
    private static int CodeOf(PosixSignal signal) => 128 + signal switch
    {
        PosixSignal.SIGHUP => 1,
        PosixSignal.SIGINT => 2,
        _ => 15,
    };
}
