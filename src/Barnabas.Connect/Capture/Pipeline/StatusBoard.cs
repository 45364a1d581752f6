using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>Holds the current status of this instance. Thread-safe.</summary>
internal sealed class StatusBoard
{
    private const int MaxToleratedErrors = 20;

    private readonly Lock _lock = new();
    private string[] _tableErrors = [],
        _snapshotErrors = [];
    private volatile CaptureStatus _current = new() { Instance = InstanceRunner.InstanceName, UpdatedMs = WallClock.NowMs };

    public CaptureStatus Current => _current;

    public void Update(Func<CaptureStatus, CaptureStatus> change)
    {
        lock (_lock)
        {
            _current = change(_current) with { UpdatedMs = WallClock.NowMs };
        }
    }

    /// <summary>Replaces the tolerated errors of the tables and the filter.</summary>
    public void SetTableErrors(IEnumerable<string> errors) =>
        Update(status =>
        {
            _tableErrors = [.. errors];
            return WithToleratedErrors(status);
        });

    /// <summary>Replaces the tolerated errors of the snapshots.</summary>
    public void SetSnapshotErrors(IEnumerable<string> errors) =>
        Update(status =>
        {
            _snapshotErrors = [.. errors];
            return WithToleratedErrors(status);
        });

    public void SetPhase(CapturePhase phase) => Update(status => status with { Phase = phase });

    public void SetError(CapturePhase phase, string message) =>
        Update(status =>
            status with
            {
                Phase = phase,
                LastError = message,
                LastErrorMs = WallClock.NowMs,
                Retries = status.Retries + (phase == CapturePhase.Retrying ? 1 : 0),
            }
        );

    // Each commit stores the status, so the list is limited. An unchanged list keeps its instance, and causes no commit.
    private CaptureStatus WithToleratedErrors(CaptureStatus status)
    {
        string[] errors = [.. _snapshotErrors.Union(_tableErrors)];
        if (errors.Length > MaxToleratedErrors)
        {
            errors = [.. errors.Take(MaxToleratedErrors), $"{errors.Length - MaxToleratedErrors} more; run 'barnabas capture check FILE'"];
        }

        return errors.SequenceEqual(status.ToleratedErrors ?? [])
            ? status
            : status with
            {
                ToleratedErrors = errors.Length > 0 ? errors : null,
            };
    }
}
