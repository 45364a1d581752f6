namespace Barnabas.TestRunner;

internal enum Outcome
{
    Passed,
    Failed,
    Skipped,
}

/// <summary>The result of a test, or a failed step of the run. Immutable.</summary>
/// <param name="Name">The test with its namespace, class and arguments, or the step.</param>
/// <param name="Outcome">How it ended.</param>
/// <param name="Reason">The first line of a failure, the reason for skipping, or a passed test's note about a retry.</param>
/// <param name="Seconds">The duration.</param>
internal sealed record TestResult(string Name, Outcome Outcome, string? Reason = null, double Seconds = 0)
{
    /// <summary>The name without the arguments.</summary>
    public string Method => Name.Split('(')[0];

    public string Class => Method[..Math.Max(0, Method.LastIndexOf('.'))];
}
