using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Holds the current status of this instance. Thread-safe.</summary>
internal sealed class StatusBoard
{
    private readonly Lock _lock = new();
    private volatile CaptureStatus _current = new() { Instance = InstanceRunner.InstanceName, UpdatedMs = WallClock.NowMs };

    public CaptureStatus Current => _current;

    public void Update(Func<CaptureStatus, CaptureStatus> change)
    {
        lock (_lock)
        {
            _current = change(_current) with { UpdatedMs = WallClock.NowMs };
        }
    }

    public void SetPhase(CapturePhase phase) => Update(status => status with { Phase = phase });

    public void SetError(CapturePhase phase, string message) => Update(status => status with
    {
        Phase = phase, LastError = message, LastErrorMs = WallClock.NowMs,
        Retries = status.Retries + (phase == CapturePhase.Retrying ? 1 : 0),
    });
}
