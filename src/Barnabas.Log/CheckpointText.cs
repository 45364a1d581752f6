using System.Globalization;
using System.Text;
using Barnabas.Base;

namespace Barnabas.Log;

/// <summary>
/// Parses Kafka's checkpoint format: a line with version 0, a line with the count, then one line per entry. An empty file has no entries.
/// Stateless.
/// </summary>
internal static class CheckpointText
{
    /// <summary>Returns the entry lines. Throws <see cref="MalformedException"/> if the version or count is wrong.</summary>
    internal static IReadOnlyList<string> ParseEntries(ReadOnlySpan<byte> bytes, string path)
    {
        if (bytes.IsEmpty)
        {
            return [];
        }

        var lines = Encoding.UTF8.GetString(bytes).Split('\n');
        if (lines.Length < 2 || lines[0] != "0" || !int.TryParse(lines[1], NumberStyles.None, CultureInfo.InvariantCulture, out var count))
        {
            throw new MalformedException($"{path} does not start with a valid checkpoint version and entry count");
        }

        var entries = lines[2..].Where(line => line.Length > 0).ToList();
        return entries.Count == count
            ? entries
            : throw new MalformedException($"{path} declares {count} entries but contains {entries.Count}");
    }
}
