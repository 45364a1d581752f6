namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Keys as they hold for one listener, and for one way to log in at it: of all that are set, the one with the narrowest name counts. Immutable.
/// </summary>
/// <param name="config">The node's configuration.</param>
/// <param name="listener">The listener's name.</param>
internal sealed class ListenerKeys(BrokerConfig config, string listener)
{
    private readonly string _prefix = ConfigLoader.PrefixOf(listener);

    /// <summary>The value of a key; null for none.</summary>
    public string? Text(string key, string? mechanism = null) =>
        (mechanism is null ? null : config.Find(NameOf(key, mechanism))) ?? config.Find(_prefix + key) ?? config.Text(key);

    /// <summary>The value of a key that is a number.</summary>
    public long Long(string key, string? mechanism = null) =>
        long.Parse(Text(key, mechanism)!.AsSpan().Trim(), System.Globalization.NumberStyles.AllowLeadingSign, System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The value of a key that is a fraction.</summary>
    public double Double(string key, string? mechanism = null) =>
        double.Parse(Text(key, mechanism)!, System.Globalization.NumberStyles.Float, System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The items of a key that is a list.</summary>
    public string[] Items(string key, string? mechanism = null) => ConfigRules.Items(Text(key, mechanism) ?? "");

    /// <summary>The name under which a key is set for a way to log in at this listener alone.</summary>
    public string NameOf(string key, string mechanism) => $"{_prefix}{mechanism.ToLowerInvariant()}.{key}";

    /// <summary>Where a key was set that counts here, for messages.</summary>
    public string OriginOf(string key, string? mechanism = null)
    {
        string[] names = [mechanism is null ? key : NameOf(key, mechanism), _prefix + key, key];
        return config.OriginOf(Array.Find(names, config.Static.ContainsKey) ?? key);
    }
}
