using Barnabas.Base.Failures;

namespace Barnabas.Connect.Runtime;

/// <summary>Reports a failure and waits before the next attempt. Owned by one retry loop.</summary>
internal sealed class RetryDelay(ConnectorKind kind, InstanceLimits limits, Action<string> updateStatus, ConnectLog log)
{
    private const int RepeatWarningMs = 60_000;
    private const int RecoveredAfterMs = 10_000;

    private int _delayMs;
    private long _attemptedMs;
    private long _warnedMs;
    private string? _warning;

    public void Report(string failure)
    {
        var now = Environment.TickCount64;
        updateStatus(failure);
        var backoff = new RetryBackoff(limits.MinBackoffMs, limits.MaxBackoffMs);
        _delayMs = now - _attemptedMs > RecoveredAfterMs ? limits.MinBackoffMs : (int)backoff.GetNextDelayMs(_delayMs);
        if (failure != _warning || now - _warnedMs >= RepeatWarningMs)
        {
            _warning = failure;
            _warnedMs = now;
            log.Warning($"{failure.TrimEnd('.')}. The {kind.Noun} retries until it succeeds.");
        }
    }

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(_delayMs, cancellationToken);
        _attemptedMs = Environment.TickCount64;
    }
}
