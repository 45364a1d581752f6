using System.Globalization;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups;

/// <summary>The dynamic configuration of one group. A value that cannot be parsed counts as not set. Immutable.</summary>
internal readonly struct GroupOverrides(MetadataImage image, string groupId)
{
    private readonly PersistentMap<string, string> _values = image.Configs.GetValues(new ConfigResource(ConfigKind.Group, groupId));

    /// <summary>Parses an integer, or returns null.</summary>
    public static long? Parse(string? text) =>
        long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Returns the value without surrounding spaces, or null if it is not set.</summary>
    public string? Find(string key) => _values.Find(key)?.Trim();

    /// <summary>Returns the value or the default. A value that was set under other broker bounds is clamped to these bounds.</summary>
    public int GetInt(string key, int fallback, (int Min, int Max) bounds) =>
        Parse(Find(key)) is { } number ? (int)Math.Min(Math.Max(number, bounds.Min), bounds.Max) : fallback;

    public bool GetBoolean(string key, bool fallback) => bool.TryParse(Find(key), out var value) ? value : fallback;
}
