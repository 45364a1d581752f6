namespace Barnabas.Compare.Workloads.Outages;

/// <summary>The length of a disruption. Immutable.</summary>
/// <param name="Seconds">The observed length.</param>
/// <param name="IsUnfinished">Whether a disruption still lasted when the observation ended.</param>
internal readonly record struct Period(double Seconds, bool IsUnfinished = false)
{
    /// <summary>Returns the values that a results file stores.</summary>
    public (Metric, double)[] ToValues(Metric metric) => IsUnfinished ? [(metric, Seconds), (metric.Unfinished, 1)] : [(metric, Seconds)];
}
