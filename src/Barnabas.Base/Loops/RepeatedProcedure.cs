namespace Barnabas.Base.Loops;

/// <summary>Runs the rounds of a recurring activity, one at a time. Owned by its loop.</summary>
public sealed class RepeatedProcedure
{
    private readonly LoopTimer _timer;
    private readonly Func<Procedure<long?>> _round;
    private bool _isRequested;

    /// <summary>Creates an activity that waits for its first <see cref="Request"/>.</summary>
    /// <param name="loop">The loop.</param>
    /// <param name="round">Runs a round, and returns the milliseconds until the next one, or null to wait for a request.</param>
    public RepeatedProcedure(Loop loop, Func<Procedure<long?>> round)
    {
        _round = round;
        _timer = new LoopTimer(loop, () => _ = RunAsync());
    }

    /// <summary>Whether a round has begun and not ended.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Whether <see cref="Stop"/> was called.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>Starts a round without its delay. All requests during a round cause one more round.</summary>
    public void Request()
    {
        _isRequested = IsRunning;
        if (!IsRunning && !IsStopped)
        {
            _timer.Set(0);
        }
    }

    /// <summary>Starts no more rounds. A running one continues.</summary>
    public void Stop()
    {
        IsStopped = true;
        _timer.Cancel();
    }

    private async Procedure RunAsync()
    {
        (IsRunning, _isRequested) = (true, false);
        var delayMs = await _round();
        IsRunning = false;
        if (!IsStopped && (_isRequested ? 0 : delayMs) is { } dueMs)
        {
            _timer.Set(dueMs);
        }
    }
}
