namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Looks up keys for one listener and, optionally, one SASL mechanism. The most specific prefix takes precedence. Immutable.
/// </summary>
internal sealed class ListenerKeys(BrokerConfig config, string listener)
{
    private readonly string _prefix = ConfigLoader.GetListenerPrefix(listener);

    /// <summary>Returns the value of a key, or null.</summary>
    public string? Text(string key, string? mechanism = null) =>
        (mechanism is null ? null : config.Find(GetPrefixedName(key, mechanism))) ?? config.Find(_prefix + key) ?? config.Text(key);

    /// <summary>Returns the value of an integer key.</summary>
    public long Long(string key, string? mechanism = null) =>
        long.Parse(
            Text(key, mechanism)!.AsSpan().Trim(),
            System.Globalization.NumberStyles.AllowLeadingSign,
            System.Globalization.CultureInfo.InvariantCulture
        );

    /// <summary>Returns the value of a double key.</summary>
    public double Double(string key, string? mechanism = null) =>
        double.Parse(Text(key, mechanism)!, System.Globalization.NumberStyles.Float, System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>Returns the items of a list key.</summary>
    public string[] Items(string key, string? mechanism = null) => ConfigRules.Items(Text(key, mechanism) ?? "");

    /// <summary>Returns the name of a key with the prefixes of this listener and a SASL mechanism.</summary>
    public string GetPrefixedName(string key, string mechanism) => $"{_prefix}{mechanism.ToLowerInvariant()}.{key}";

    /// <summary>Returns where the effective value of a key was set, for error messages.</summary>
    public string GetOrigin(string key, string? mechanism = null)
    {
        string[] names = [mechanism is null ? key : GetPrefixedName(key, mechanism), _prefix + key, key];
        return config.GetOrigin(Array.Find(names, config.Static.ContainsKey) ?? key);
    }
}
