namespace Barnabas.Protocol.Mirroring;

/// <summary>Stores several settings in the value of one key, as <c>KEY=VALUE</c> pairs that are joined by ampersands. Stateless.</summary>
public static class SettingList
{
    /// <summary>Formats settings, whose keys contain neither an equals sign nor an ampersand.</summary>
    public static string Format(IEnumerable<KeyValuePair<string, string>> settings) =>
        string.Join(
            '&',
            settings.Select(setting =>
                $"{setting.Key}={setting.Value.Replace("%", "%25", StringComparison.Ordinal).Replace("&", "%26", StringComparison.Ordinal)}"
            )
        );

    /// <summary>Parses what <see cref="Format"/> returns, and ignores any other parts of the text.</summary>
    public static Dictionary<string, string> Parse(string text) =>
        text.Split('&')
            .Select(pair => pair.Split('=', 2))
            .Where(pair => pair.Length == 2)
            .DistinctBy(pair => pair[0])
            .ToDictionary(pair => pair[0], pair => Uri.UnescapeDataString(pair[1]));
}
