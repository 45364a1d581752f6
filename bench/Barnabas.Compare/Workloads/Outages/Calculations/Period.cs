namespace Barnabas.Compare.Workloads.Outages.Calculations;

/// <summary>The length of a disruption. Immutable.</summary>
/// <param name="Seconds">The observed length.</param>
/// <param name="IsUnfinished">Whether a disruption still lasted when the observation ended.</param>
internal readonly record struct Period(double Seconds, bool IsUnfinished = false);
