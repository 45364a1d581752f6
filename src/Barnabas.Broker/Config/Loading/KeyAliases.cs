namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Former names of read-only keys. They keep working, but the broker reads and documents only the current names. Stateless.
/// </summary>
internal static class KeyAliases
{
    private static readonly (string Alias, string Key)[] All = [("barnabas.wire", "barnabas.network.transport")];

    /// <summary>Returns the current name of a key, or null if <paramref name="name"/> is not an alias.</summary>
    public static string? FindCurrentName(string name) => Array.Find(All, entry => entry.Alias == name).Key;

    /// <summary>Copies the value of each alias to its current name. Placeholders must already be resolved.</summary>
    /// <exception cref="StartupException">An alias and its current name are set to different values.</exception>
    public static void Apply(Dictionary<string, ConfigSetting> settings)
    {
        foreach (var (alias, key) in All)
        {
            if (
                settings.TryGetValue(alias, out var old)
                && !settings.TryAdd(key, old with { Key = key })
                && settings[key] is var current
                && current.Value != old.Value
            )
            {
                throw new StartupException(
                    $"{old.Origin}: {alias}={old.Value} conflicts with {key}={current.Value} ({current.Origin}). "
                        + $"Both names refer to the same setting; remove {alias}"
                );
            }
        }
    }
}
