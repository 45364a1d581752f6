using System.Text.Json;
using System.Text.RegularExpressions;

namespace Barnabas.Compare.Workloads.Outages.Calculations;

/// <summary>Evaluates the output of <c>barnabas doctor -o jsonl</c> without depending on its sentences. Stateless.</summary>
internal static partial class DoctorFindings
{
    /// <summary>Returns the messages of the output, except those of checks that could not run.</summary>
    public static string[] Parse(IEnumerable<string> lines) =>
        [
            .. from line in lines
            where line.StartsWith('{')
            let finding = JsonSerializer.Deserialize<JsonElement>(line)
            where finding.GetProperty("severity").GetString() != "unknown"
            select finding.GetProperty("finding").GetString()!,
        ];

    /// <summary>Returns the first message that the healthy cluster did not have, and that names a culprit.</summary>
    /// <param name="healthy">The messages before the fault. One that differs only in its numbers is not new.</param>
    /// <param name="messages">The messages during or after the fault.</param>
    /// <param name="nodeIds">The nodes that have the fault.</param>
    /// <param name="names">Other names of the culprits, such as addresses, directories and client IDs.</param>
    public static string? FindNaming(string[] healthy, string[] messages, int[] nodeIds, string[] names) =>
        messages.FirstOrDefault(message =>
            !healthy.Any(known => Number().Replace(known, "") == Number().Replace(message, ""))
            && (ListNodes(message).Intersect(nodeIds).Any() || names.Any(name => message.Contains(name, StringComparison.Ordinal)))
        );

    private static IEnumerable<int> ListNodes(string message) =>
        NodeList().Matches(message).SelectMany(list => list.Groups["id"].Captures).Select(id => int.Parse(id.Value, provider: null));

    [GeneratedRegex(@"\d+")]
    private static partial Regex Number();

    [GeneratedRegex(@"\b(?:broker|node|controller|voter)s? (?<id>\d{1,9})\b(?:(?:,|,? and) (?<id>\d{1,9})\b)*", RegexOptions.IgnoreCase)]
    private static partial Regex NodeList();
}
