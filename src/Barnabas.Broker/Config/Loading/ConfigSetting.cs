namespace Barnabas.Broker.Config.Loading;

/// <summary>A value that somebody set at start, and where: <c>server.properties, line 12</c>.</summary>
public sealed record ConfigSetting(string Key, string Value, string Origin)
{
    /// <summary>
    /// The value as it was written, where a configuration provider filled it in: what messages show, because it may be a secret. Null
    /// elsewhere.
    /// </summary>
    public string? Written { get; init; }
}

/// <summary>What a start is told, by rising precedence. Paths are relative to the folder one stands in.</summary>
public sealed class ConfigInputs
{
    /// <summary>A properties file; null takes the profile of a single node.</summary>
    public string? File { get; init; }

    /// <summary>The environment: KAFKA_* are keys, CLUSTER_ID is the id of a new cluster, and providers may ask for any.</summary>
    public IEnumerable<KeyValuePair<string, string>> Environment { get; init; } = [];

    /// <summary>Single keys, as <c>--config key=value</c> sets them.</summary>
    public IEnumerable<KeyValuePair<string, string>> Flags { get; init; } = [];

    /// <summary>The data directory, from <c>--data</c>; it goes before log.dirs.</summary>
    public string? Data { get; init; }

    /// <summary>
    /// HOST:PORT or PORT for clients, from <c>--listen</c>; the controller takes the port after it, and any free port when it is 0.
    /// </summary>
    public string? Listen { get; init; }

    /// <summary>From <c>--insecure-allow-public</c>.</summary>
    public bool AllowPublic { get; init; }

    /// <summary>From <c>--user</c>: clients log in with a password, and this one may do everything.</summary>
    public string? User { get; init; }

    /// <summary>From <c>--tls</c>: a file with the key and certificate of the listeners for clients.</summary>
    public string? Tls { get; init; }

    /// <summary>From <c>--strict</c>: keys that nobody knows are mistakes, not warnings.</summary>
    public bool IsStrict { get; init; }
}
