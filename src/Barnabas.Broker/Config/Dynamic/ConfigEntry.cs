namespace Barnabas.Broker.Config.Dynamic;

/// <summary>One source of a configuration value. Sensitive values are null.</summary>
public readonly record struct ConfigSynonym(string Name, string? Value, ConfigSource Source);

/// <summary>An entry of a DescribeConfigs response.</summary>
/// <param name="Name">The name of the key.</param>
/// <param name="Value">The effective value; null if there is none or it is sensitive.</param>
/// <param name="IsReadOnly">Whether the key cannot be changed dynamically.</param>
/// <param name="Source">The source of the effective value.</param>
/// <param name="Synonyms">All sources that have a value, in order of precedence.</param>
/// <param name="Key">The declaration, or null for an unknown key, whose value is hidden.</param>
public sealed record ConfigEntry(
    string Name,
    string? Value,
    bool IsReadOnly,
    ConfigSource Source,
    IReadOnlyList<ConfigSynonym> Synonyms,
    ConfigKey? Key
)
{
    /// <summary>Whether the value is hidden.</summary>
    public bool IsSensitive => Key is null || Key.IsSensitive;

    /// <summary>The type of the value.</summary>
    public ConfigType Type => Key?.Type ?? ConfigType.Unknown;

    /// <summary>A one-line description of the key.</summary>
    public string Description => Key?.Description ?? "";
}
