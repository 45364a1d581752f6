namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Makes the startup validation continue after an error, so that <c>barnabas migrate check</c> finds all errors with the code that
/// <c>barnabas start</c> runs. The resulting configuration must not start a node. Owned by the caller of <see cref="ConfigLoader"/>.
/// </summary>
/// <param name="resolver">Resolves the host names in the configuration.</param>
internal sealed class ConfigReview(HostResolver resolver)
{
    /// <summary>The keys without whose values the remaining validation would examine a different node.</summary>
    private static readonly string[] DefiningKeys =
    [
        "node.id",
        "broker.id",
        "process.roles",
        "listeners",
        "controller.listener.names",
        "listener.security.protocol.map",
    ];

    private readonly List<string> _discarded = [];

    public HostResolver Resolver => resolver;

    /// <summary>The errors so far. The same error may appear several times.</summary>
    public List<StartupException> Errors { get; } = [];

    /// <summary>The static settings, or null if the file could not be read.</summary>
    public Dictionary<string, ConfigSetting>? Settings { get; set; }

    /// <summary>The keys, without prefixes, whose values are invalid or could not be resolved.</summary>
    public IReadOnlyList<string> Discarded => _discarded;

    /// <summary>The number of errors in individual values. Later errors may be a consequence of a discarded value.</summary>
    public int ValueErrorCount { get; private set; } = int.MaxValue;

    /// <summary>Continues without the value of a setting. A secret stays, because a JAAS line is useful without its password.</summary>
    public void Discard(string name, ConfigKey key)
    {
        _discarded.Add(key.Name);
        if (!key.IsSensitive)
        {
            Settings!.Remove(name);
        }
    }

    /// <summary>Ends the validation of individual values, and the whole validation if it is unknown which node this is.</summary>
    /// <exception cref="StartupException">The ID, the roles or the listeners of the node were discarded.</exception>
    public void EndValues()
    {
        ValueErrorCount = Errors.Count;
        if (_discarded.Find(DefiningKeys.Contains) is { } key)
        {
            throw new StartupException($"the value of {key} is unknown") { DependsOnHost = true };
        }
    }
}
