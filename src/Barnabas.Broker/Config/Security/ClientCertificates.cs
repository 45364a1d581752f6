using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>Whether the clients of a listener have to show a certificate.</summary>
public enum CertificateNeed
{
    /// <summary>They are not asked.</summary>
    None,

    /// <summary>Who has one shows it.</summary>
    Requested,

    /// <summary>Nobody gets in without.</summary>
    Required,
}

/// <summary>Reads <c>ssl.client.auth</c>, for all listeners and for one, and refuses it where it would protect nothing. Stateless.</summary>
internal static class ClientCertificates
{
    private const string Key = "ssl.client.auth";

    /// <summary>What a listener asks for. Where clients log in by SASL, only the listener's own key counts, as in Kafka.</summary>
    public static CertificateNeed NeedOf(BrokerConfig config, string listener, SecurityProtocol protocol) => protocol switch
    {
        SecurityProtocol.Ssl => Parse(config.Find(ConfigLoader.PrefixOf(listener) + Key) ?? config.Text(Key)),
        SecurityProtocol.SaslSsl => Parse(config.Find(ConfigLoader.PrefixOf(listener) + Key)),
        _ => CertificateNeed.None,
    };

    /// <summary>A key that asks for certificates where there is no TLS, or none that looks at it; null when there is none.</summary>
    public static Contradiction? Find(BrokerConfig config)
    {
        if (config.HasBroker && IsUnused(config)
            && (config.HasController || ListenerReader.ToControllers(config).Protocol != SecurityProtocol.Ssl))
        {
            return new Contradiction([Key], $"{Key} is {config.Find(Key)}, but no listener has the protocol SSL, so that nobody has to show a "
                + $"certificate; a listener with SASL_SSL needs {ConfigLoader.ListenerPrefix}NAME.{Key}");
        }

        foreach (var name in config.Static.Keys.Concat(config.Dynamic.Keys))
        {
            if (name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal) && name.EndsWith("." + Key, StringComparison.Ordinal)
                && Parse(config.Find(name)) != CertificateNeed.None
                && !config.Listeners.Any(listener => listener.UsesTls && name == ConfigLoader.PrefixOf(listener.Name) + Key)
                && !IsOfOtherRole(name, config))
            {
                return new Contradiction([name], $"{name} is {config.Find(name)}, but no listener of that name has TLS, so that nobody has to show a "
                    + "certificate");
            }
        }

        return null;
    }

    /// <summary>A sentence for each listener with TLS that the key for all does not hold for, unless its own key says what is meant.</summary>
    public static void WarnOfExempt(BrokerConfig config, List<string> warnings)
    {
        if (!config.HasBroker && IsUnused(config))
        {
            warnings.Add(
                $"{config.OriginOf(Key)}: {Key} applies only to brokers here: no listener of this controller has the protocol SSL");
        }

        foreach (var listener in config.Listeners)
        {
            var own = ConfigLoader.PrefixOf(listener.Name) + Key;
            if (listener.Protocol == SecurityProtocol.SaslSsl && Parse(config.Find(Key)) != CertificateNeed.None && config.Find(own) is null)
            {
                warnings.Add($"{config.OriginOf(Key)}: {Key} does not hold for SASL_SSL, so that listener {listener.Name} asks nobody for a "
                    + $"certificate; set {own} to {config.Find(Key)}, or to none if that is meant");
            }
        }
    }

    private static bool IsUnused(BrokerConfig config) =>
        Parse(config.Find(Key)) != CertificateNeed.None && !config.Listeners.Any(listener => listener.Protocol == SecurityProtocol.Ssl);

    // Both roles may share a file. A dedicated controller also validates the dynamic settings of brokers, whose listeners it does not have.
    private static bool IsOfOtherRole(string name, BrokerConfig config) => config.HasBroker
        ? ListenerReader.ToControllers(config) is { UsesTls: true } peers && name == ConfigLoader.PrefixOf(peers.Name) + Key
        : !config.Listeners.Any(listener => name.StartsWith(ConfigLoader.PrefixOf(listener.Name), StringComparison.OrdinalIgnoreCase));

    private static CertificateNeed Parse(string? text) =>
        Enum.TryParse<CertificateNeed>(text, ignoreCase: true, out var need) ? need : CertificateNeed.None;
}
