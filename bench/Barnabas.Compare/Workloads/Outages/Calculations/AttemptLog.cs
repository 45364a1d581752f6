namespace Barnabas.Compare.Workloads.Outages.Calculations;

/// <summary>Derives a disruption from repeated attempts, such as replays of a topic. Not thread-safe.</summary>
internal sealed class AttemptLog
{
    private double? _firstFailure;

    /// <summary>The time from the start of the first failed attempt to the end of the last failed one.</summary>
    public Period Disruption { get; private set; }

    public void Add(double start, double end, bool hasSucceeded)
    {
        _firstFailure ??= hasSucceeded ? null : start;
        Disruption = hasSucceeded ? Disruption with { IsUnfinished = false } : new(end - _firstFailure!.Value, IsUnfinished: true);
    }
}
