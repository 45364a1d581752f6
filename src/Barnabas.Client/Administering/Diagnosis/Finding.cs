namespace Barnabas.Client.Administering.Diagnosis;

/// <summary>One result of <c>barnabas doctor</c>. Immutable.</summary>
/// <param name="About">The area, such as <c>topics</c>.</param>
/// <param name="Message">What was found, and what to do.</param>
/// <param name="IsProblem">False for a note about something that may be intended. Notes do not affect the exit code.</param>
internal sealed record Finding(string About, string Message, bool IsProblem = true);
