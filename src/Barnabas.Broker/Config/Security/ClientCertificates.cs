using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>Whether the clients of a listener must present a certificate.</summary>
public enum ClientAuthMode
{
    /// <summary>No certificate is requested.</summary>
    None,

    /// <summary>A certificate is requested, but optional.</summary>
    Requested,

    /// <summary>A client without a certificate is rejected.</summary>
    Required,
}

/// <summary>
/// Reads <c>ssl.client.auth</c>, with and without a listener prefix, and rejects it where it would have no effect. Stateless.
/// </summary>
internal static class ClientCertificates
{
    private const string Key = "ssl.client.auth";

    /// <summary>
    /// Returns a listener's client authentication mode. As in Kafka, a SASL_SSL listener honors only the key with its listener prefix.
    /// </summary>
    public static ClientAuthMode GetMode(BrokerConfig config, string listener, SecurityProtocol protocol) =>
        protocol switch
        {
            SecurityProtocol.Ssl => Parse(config.Find(ConfigLoader.GetListenerPrefix(listener) + Key) ?? config.Text(Key)),
            SecurityProtocol.SaslSsl => Parse(config.Find(ConfigLoader.GetListenerPrefix(listener) + Key)),
            _ => ClientAuthMode.None,
        };

    /// <summary>Returns a conflict for each setting that asks for client certificates that no listener would request.</summary>
    public static IEnumerable<ConfigConflict> Find(BrokerConfig config)
    {
        if (
            config.HasBroker
            && IsUnused(config)
            && (config.HasController || ListenerReader.GetControllerListener(config).Protocol != SecurityProtocol.Ssl)
        )
        {
            yield return new ConfigConflict(
                [Key],
                $"{Key} is {config.Find(Key)}, but no listener uses the protocol SSL, so no client would be asked for a "
                    + $"certificate; a listener with SASL_SSL needs {ConfigLoader.ListenerPrefix}NAME.{Key}"
            );
        }

        foreach (var name in config.Static.Keys.Concat(config.Dynamic.Keys))
        {
            if (
                name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal)
                && name.EndsWith("." + Key, StringComparison.Ordinal)
                && Parse(config.Find(name)) != ClientAuthMode.None
                && !config.Listeners.Any(listener => listener.UsesTls && name == ConfigLoader.GetListenerPrefix(listener.Name) + Key)
                && !BelongsToOtherRole(name, config)
            )
            {
                yield return new ConfigConflict(
                    [name],
                    $"{name} is {config.Find(name)}, but there is no TLS listener with that name, so no client would be asked for a "
                        + "certificate"
                );
            }
        }
    }

    /// <summary>
    /// Adds a warning for each SASL_SSL listener that ignores the unprefixed key, unless the listener has its own setting.
    /// </summary>
    public static void WarnAboutExemptListeners(BrokerConfig config, List<string> warnings)
    {
        if (!config.HasBroker && IsUnused(config))
        {
            warnings.Add(
                $"{config.GetOrigin(Key)}: {Key} applies only to brokers here: no listener of this controller has the protocol SSL"
            );
        }

        foreach (var listener in config.Listeners)
        {
            var listenerKey = ConfigLoader.GetListenerPrefix(listener.Name) + Key;
            if (
                listener.Protocol == SecurityProtocol.SaslSsl
                && Parse(config.Find(Key)) != ClientAuthMode.None
                && config.Find(listenerKey) is null
            )
            {
                warnings.Add(
                    $"{config.GetOrigin(Key)}: {Key} does not apply to SASL_SSL, so listener {listener.Name} does not request a client "
                        + $"certificate; set {listenerKey} to {config.Find(Key)}, or to none if this is intended"
                );
            }
        }
    }

    private static bool IsUnused(BrokerConfig config) =>
        Parse(config.Find(Key)) != ClientAuthMode.None && !config.Listeners.Any(listener => listener.Protocol == SecurityProtocol.Ssl);

    // Keys for the other role's listeners are accepted: brokers and controllers may share a file, and a dedicated controller also validates
    // the dynamic settings of brokers.
    private static bool BelongsToOtherRole(string name, BrokerConfig config) =>
        config.HasBroker
            ? ListenerReader.GetControllerListener(config) is { UsesTls: true } peers
                && name == ConfigLoader.GetListenerPrefix(peers.Name) + Key
            : !config.Listeners.Any(listener =>
                name.StartsWith(ConfigLoader.GetListenerPrefix(listener.Name), StringComparison.OrdinalIgnoreCase)
            );

    private static ClientAuthMode Parse(string? text) =>
        Enum.TryParse<ClientAuthMode>(text, ignoreCase: true, out var mode) ? mode : ClientAuthMode.None;
}
