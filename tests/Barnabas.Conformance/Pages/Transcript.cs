namespace Barnabas.Conformance.Pages;

/// <summary>
/// Parses the <c>console</c> blocks of pages, in which each command starts with <c>$</c> and is followed by its output. Stateless.
/// </summary>
internal static class Transcript
{
    public static IEnumerable<(string Command, string Output)> Parse(string block) =>
        $"\n{block}".Split("\n$ ")[1..].Select(step => step.Split('\n', 2)).Select(parts => (parts[0], parts[1].TrimEnd()));
}
