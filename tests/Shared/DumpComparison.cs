using System.Globalization;
using System.Text.RegularExpressions;

namespace Barnabas.Shared;

/// <summary>Compares two broker dumps. Stateless.</summary>
public static partial class DumpComparison
{
    private const int LinesShown = 30;

    /// <summary>
    /// Compares the dumps of one directory before a stop and after the next start. Only new leader epochs may differ. Returns an empty
    /// string if the dumps match.
    /// </summary>
    public static string AfterRestart(IReadOnlyList<string> before, IReadOnlyList<string> after)
    {
        var epochs = GetLeaderEpochs(before);
        foreach (var (partition, epoch) in GetLeaderEpochs(after))
        {
            if (epoch < epochs.GetValueOrDefault(partition, -1))
            {
                return $"the leader epoch of {partition} decreased to {epoch}";
            }
        }

        var ends = GetEndOffsets(before);
        IEnumerable<string> Filter(IEnumerable<string> lines) =>
            lines.Where(line => !IsNewEpochLine(line, epochs)).Select(line => WithoutEmptyEpoch(line, ends));
        return Between(Filter(before), Filter(after), "before", "after");
    }

    /// <summary>Compares the dumps of two brokers that ran the same history.</summary>
    /// <param name="first">The first dump.</param>
    /// <param name="second">The second dump.</param>
    /// <param name="sinceMs">When the brokers started. Later timestamps come from a broker's clock and are ignored.</param>
    /// <param name="isIgnored">Selects the lines that may differ.</param>
    public static string BetweenBrokers(
        IReadOnlyList<string> first,
        IReadOnlyList<string> second,
        long sinceMs,
        Func<string, bool> isIgnored
    )
    {
        IEnumerable<string> Filter(IEnumerable<string> lines) =>
            lines.Where(line => !isIgnored(line)).Select(line => Normalize(line, sinceMs));
        return Between(Filter(first), Filter(second), "one", "other");
    }

    private static Dictionary<string, int> GetLeaderEpochs(IEnumerable<string> lines) =>
        lines
            .Where(line => line.StartsWith("leader ", StringComparison.Ordinal))
            .Select(line => line.Split(' ', '='))
            .ToDictionary(parts => parts[1], parts => int.Parse(parts[3], CultureInfo.InvariantCulture));

    /// <summary>Whether a line describes the current leader, or an epoch that started after the stop.</summary>
    private static bool IsNewEpochLine(string line, Dictionary<string, int> epochs)
    {
        if (line.StartsWith("leader ", StringComparison.Ordinal))
        {
            return true;
        }

        var parts = line.Split(' ');
        return parts[0] == "epoch" && int.Parse(parts[2], CultureInfo.InvariantCulture) > epochs.GetValueOrDefault(parts[1], -1);
    }

    private static Dictionary<string, string> GetEndOffsets(IEnumerable<string> lines) =>
        lines
            .Where(line => line.StartsWith("partition ", StringComparison.Ordinal))
            .Select(line => line.Split(' '))
            .ToDictionary(parts => parts[1], parts => parts[3]["end=".Length..]);

    /// <summary>Masks epochs without records, which are removed when the next epoch starts at the same offset.</summary>
    private static string WithoutEmptyEpoch(string line, Dictionary<string, string> ends)
    {
        var parts = line.Split(' ');
        if (parts[0] == "epoch" && parts[7] == ends.GetValueOrDefault(parts[1]))
        {
            parts[4] = "?";
        }
        else if (
            parts[0] is "partition" or "lookup"
            && ends.GetValueOrDefault(parts[1]) is { } end
            && (line.Contains($" start={end} end=", StringComparison.Ordinal) || line.Contains($" local {end} ", StringComparison.Ordinal))
        )
        {
            parts[^1] = "?";
        }
        else if (parts[0] == "producer" && parts[1].StartsWith("stamped", StringComparison.Ordinal))
        {
            // Kafka stores its current time as the producer's last timestamp, which may differ by a millisecond from the batch's timestamp.
            parts[4] = "?";
        }

        return string.Join(' ', parts);
    }

    /// <summary>Removes the values that each broker chooses: topic IDs, leader epochs and timestamps from its clock.</summary>
    private static string Normalize(string line, long sinceMs)
    {
        line = Times().Replace(line, time => long.Parse(time.ValueSpan, CultureInfo.InvariantCulture) >= sinceMs ? "clock" : time.Value);
        if (line.StartsWith("topic ", StringComparison.Ordinal))
        {
            return string.Join(' ', line.Split(' ').Where(part => !part.StartsWith("id=", StringComparison.Ordinal)));
        }

        // A record's leader epoch depends on the broker.
        return string.Join(' ', line.Split(' ').Where(part => !part.Contains("epoch=", StringComparison.Ordinal)));
    }

    [GeneratedRegex(@"\b\d{13}\b")]
    private static partial Regex Times();

    private static string Between(IEnumerable<string> first, IEnumerable<string> second, string firstName, string secondName)
    {
        var (left, right) = (first.ToList(), second.ToList());
        var missing = left.Except(right).Select(line => $"only {firstName}: {line}");
        var added = right.Except(left).Select(line => $"only {secondName}: {line}");
        var lines = missing.Concat(added).OrderBy(line => line[(line.IndexOf(':') + 1)..], StringComparer.Ordinal).ToList();
        if (lines.Count == 0)
        {
            return left.Count == right.Count
                ? ""
                : $"the dumps have the same distinct lines, but {left.Count} and {right.Count} lines in total";
        }

        var more = lines.Count > LinesShown ? $"\n… {lines.Count - LinesShown} more" : "";
        return string.Join('\n', lines.Take(LinesShown)) + more;
    }
}
