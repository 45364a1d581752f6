namespace Barnabas.Broker.Config.Loading;

/// <summary>A static setting and its origin, such as <c>server.properties, line 12</c>.</summary>
public sealed record ConfigSetting(string Key, string Value, string Origin)
{
    /// <summary>
    /// The original text if a configuration provider resolved the value; otherwise null. Messages show this text, because the resolved
    /// value may be a secret.
    /// </summary>
    public string? UnresolvedValue { get; init; }
}

/// <summary>
/// The sources of the startup configuration, in increasing order of precedence. Paths are relative to the working directory.
/// </summary>
public sealed class ConfigInputs
{
    /// <summary>The properties file, or null to use the single-node profile.</summary>
    public string? File { get; init; }

    /// <summary>
    /// The environment. KAFKA_* variables are keys, CLUSTER_ID is the ID for a new cluster, and providers may read any variable.
    /// </summary>
    public IEnumerable<KeyValuePair<string, string>> Environment { get; init; } = [];

    /// <summary>The settings from <c>--config key=value</c>.</summary>
    public IEnumerable<KeyValuePair<string, string>> Flags { get; init; } = [];

    /// <summary>The data directory from <c>--data</c>, which overrides log.dirs.</summary>
    public string? Data { get; init; }

    /// <summary>
    /// The client address from <c>--listen</c>, as HOST:PORT or PORT. The controller uses the next port, or a free port if PORT is 0.
    /// </summary>
    public string? Listen { get; init; }

    /// <summary>Whether <c>--insecure-allow-public</c> was given.</summary>
    public bool AllowPublic { get; init; }

    /// <summary>The super user from <c>--user</c>, which also enables SCRAM authentication.</summary>
    public string? User { get; init; }

    /// <summary>The keystore for the client listeners, from <c>--tls</c>.</summary>
    public string? Tls { get; init; }

    /// <summary>Whether the program contains the web console, which a start without a file then enables.</summary>
    internal bool HasConsole { get; init; }

    /// <summary>Whether the node belongs to a local cluster, in which the default ports of the consoles count up.</summary>
    internal bool IsLocalClusterNode { get; init; }

    /// <summary>The memory in which the default buffers and caches must fit, or null for no limit.</summary>
    internal long? MemoryBytes { get; init; }

    /// <summary>Whether <c>--strict</c> was given, which turns warnings about unknown keys into errors.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Collects the errors so that the validation can continue. If it is null, the first errors end the validation.</summary>
    internal ConfigReview? Review { get; init; }

    /// <summary>Returns the value of an environment variable, or null if it is missing or blank.</summary>
    internal string? FindVariable(string name) =>
        Environment.FirstOrDefault(variable => variable.Key == name).Value?.Trim() is { Length: > 0 } value ? value : null;
}
