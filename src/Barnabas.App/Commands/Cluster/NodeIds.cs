using System.Globalization;

namespace Barnabas.App.Commands.Cluster;

/// <summary>Parses the node IDs of a command line. Stateless.</summary>
internal static class NodeIds
{
    /// <summary>Parses one ID.</summary>
    /// <exception cref="ArgumentException">The text is not an ID.</exception>
    public static int Parse(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw new ArgumentException($"'{text}' is not a node ID; expected a number, such as 2");

    /// <summary>Parses the value of an option that lists distinct IDs, separated by commas.</summary>
    /// <exception cref="ArgumentException">An item is not an ID, or is repeated.</exception>
    public static int[] ParseList(string option, string text)
    {
        var ids = Array.ConvertAll(text.Split(',', StringSplitOptions.TrimEntries), Parse);
        return ids.Distinct().Count() == ids.Length ? ids : throw new ArgumentException($"{option} {text}: a broker is listed twice");
    }
}
