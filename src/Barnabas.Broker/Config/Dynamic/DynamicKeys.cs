using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Config.Dynamic;

/// <summary>Decides which broker keys may be set dynamically, and in which scope, as Kafka does. Stateless.</summary>
internal static class DynamicKeys
{
    /// <summary>The only keys with a listener prefix that may be set cluster-wide.</summary>
    private static readonly string[] ClusterWideListenerKeys = ["max.connections", "max.connection.creation.rate", "num.network.threads"];

    /// <summary>Returns the declaration of a broker key, also of those that exist only dynamically; otherwise null.</summary>
    public static ConfigKey? Find(string name) =>
        MirrorKeys.ParseBrokerKey(name) is var (_, key)
            ? MirrorConfigRules.FindKey(key) is { } found
                ? found with
                {
                    Name = name,
                }
                : null
            : FindDecommissionKey(name) ?? ConfigLoader.Find(name);

    /// <summary>Returns the error message if AlterConfigs may not set a key in a scope; otherwise null.</summary>
    /// <param name="name">The key, with any prefixes.</param>
    /// <param name="isClusterWide">True for the cluster-wide default, false for one broker.</param>
    public static string? ValidateScope(string name, bool isClusterWide)
    {
        var key = ConfigLoader.Find(name);
        var hasListenerPrefix = name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal);
        if (key is { Update: ConfigUpdate.ReadOnly } && (!hasListenerPrefix || (!isClusterWide && IsStaticSecurityKey(name))))
        {
            return $"{name} is read only at startup. Set it in the configuration file and restart the node.";
        }

        if (
            key is not null
            && (
                name.StartsWith("ssl.keystore.", StringComparison.Ordinal)
                || name.StartsWith("ssl.truststore.", StringComparison.Ordinal)
                || name is "ssl.key.password" or TlsSettings.KeyLocationKey
            )
        )
        {
            return $"A running broker changes {name} for one listener at a time. Set listener.name.LISTENER.{name} instead.";
        }

        var isPerBroker = hasListenerPrefix
            ? !ClusterWideListenerKeys.Contains(name.Split('.', 4)[^1])
            : key is { Update: ConfigUpdate.PerBroker };
        return isClusterWide && isPerBroker ? $"{name} has no cluster-wide value. Set it on each broker." : null;
    }

    /// <summary>
    /// Returns true for a security setting that Kafka can take from the dynamic configuration, but that Barnabas reads only from the static
    /// configuration. Accepting it dynamically would leave the listener less protected than the operator believes.
    /// </summary>
    public static bool IsStaticSecurityKey(string name) =>
        name is "listeners" or "listener.security.protocol.map"
        || (
            ConfigLoader.Find(name) is { Update: ConfigUpdate.ReadOnly } key
            && key.Name != name
            && (
                key.Name.StartsWith("ssl.", StringComparison.Ordinal)
                || key.Name.StartsWith("sasl.", StringComparison.Ordinal)
                || key.Name == "connections.max.reauth.ms"
            )
        );

    private static ConfigKey? FindDecommissionKey(string name)
    {
        ConfigKey Declare(ConfigUpdate update, string description) =>
            new(name, ConfigType.String, Default: null, update, "", description, Synonym: null, IsInternal: false, IsListedWhenSet: true);

        if (name == DecommissionKeys.PreviousCordon)
        {
            return Declare(ConfigUpdate.PerBroker, "The value of cordoned.log.dirs before the broker was drained.");
        }

        return name.StartsWith(DecommissionKeys.RemovedPrefix, StringComparison.Ordinal)
            ? Declare(ConfigUpdate.ClusterWide, "Records that a node was decommissioned.")
            : null;
    }
}
