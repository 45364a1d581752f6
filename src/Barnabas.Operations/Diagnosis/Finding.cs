namespace Barnabas.Operations.Diagnosis;

/// <summary>One result of <c>barnabas doctor</c>. Immutable.</summary>
/// <param name="About">The area, such as <c>topics</c>.</param>
/// <param name="Message">What was found, and what to do.</param>
/// <param name="IsProblem">False for a note about something that may be intended. Notes do not affect the exit code.</param>
internal sealed record Finding(string About, string Message, bool IsProblem = true)
{
    /// <summary>Whether clients already fail because of the problem.</summary>
    public bool IsOutage { get; init; }

    /// <summary>Whether this note describes a fault that has ended.</summary>
    public bool HasEnded { get; init; }

    /// <summary>Whether a check lacks its data, so that it can neither report nor exclude a problem.</summary>
    public bool IsUnknown { get; private init; }

    /// <summary>Creates the result of a check that could not run. It counts as a problem, because health is never assumed.</summary>
    public static Finding Unknown(string about, string reason) =>
        new(about, $"the state of the {about} is unknown: {reason}") { IsUnknown = true };
}
