namespace Barnabas.Base.Loops;

/// <summary>
/// Runs the rounds of a recurring activity, one at a time. All requests during a round cause one more. Owned by its loop.
/// </summary>
/// <param name="loop">The loop.</param>
/// <param name="round">Runs a round, and returns the milliseconds until the next one, or null to wait for a request.</param>
public sealed class RepeatedProcedure(Loop loop, Func<Procedure<long?>> round)
{
    private LoopTimer? _timer;
    private bool _isRequested,
        _isExpedited;

    /// <summary>Whether a round has begun and not ended.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Whether <see cref="Stop"/> was called.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>Begins a round during this call, or else after the current round and its delay.</summary>
    public void Request()
    {
        loop.CheckOwned();
        _isRequested = IsRunning;
        if (!IsRunning && !IsStopped && _timer is not { IsSet: true })
        {
            _ = RunAsync();
        }
    }

    /// <summary>Schedules a round without a delay.</summary>
    public void Expedite()
    {
        _isExpedited = IsRunning;
        if (!IsRunning)
        {
            Schedule(0);
        }
    }

    /// <summary>Begins no more rounds.</summary>
    public void Stop()
    {
        IsStopped = true;
        _timer?.Cancel();
    }

    private async Procedure RunAsync()
    {
        long? delayMs;
        do
        {
            (IsRunning, _isRequested, _isExpedited) = (true, false, false);
            delayMs = await round();
        } while (delayMs is null && _isRequested && !IsStopped);

        IsRunning = false;
        if ((_isExpedited ? 0 : delayMs) is { } dueMs)
        {
            Schedule(dueMs);
        }
    }

    private void Schedule(long delayMs)
    {
        if (!IsStopped)
        {
            (_timer ??= new LoopTimer(loop, Request)).Set(delayMs);
        }
    }
}
