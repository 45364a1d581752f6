using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Dynamic;

/// <summary>Decides which broker keys may be set at run time, and for which scope, as Kafka does. Stateless.</summary>
internal static class DynamicKeys
{
    /// <summary>The only keys that may be set for a listener on all brokers together.</summary>
    private static readonly string[] ClusterWideOfListener = ["max.connections", "max.connection.creation.rate", "num.network.threads"];

    /// <summary>Returns why AlterConfigs may not set a key, in the words of Kafka; null if it may.</summary>
    /// <param name="name">The key, with any prefixes.</param>
    /// <param name="isClusterWide">True for the default of all brokers, false for one broker.</param>
    public static string? ScopeProblem(string name, bool isClusterWide)
    {
        var key = ConfigLoader.Find(name);
        var isOfListener = name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal);
        if (key is { Update: ConfigUpdate.ReadOnly } && (!isOfListener || (!isClusterWide && IsStaticSecurityKey(name))))
        {
            return $"Cannot update these configs dynamically: [{name}]";
        }

        if (key is not null && (name.StartsWith("ssl.keystore.", StringComparison.Ordinal)
            || name.StartsWith("ssl.truststore.", StringComparison.Ordinal) || name == "ssl.key.password"))
        {
            return $"These security configs can be dynamically updated only per-listener using the listener prefix: [{name}]";
        }

        var isPerBroker = isOfListener
            ? !ClusterWideOfListener.Contains(name.Split('.', 4)[^1]) : key is { Update: ConfigUpdate.PerBroker };
        return isClusterWide && isPerBroker
            ? $"Cannot update these configs at default cluster level, broker id must be specified: [{name}]" : null;
    }

    /// <summary>
    /// True for a security setting that Kafka takes from the metadata, at the latest when it restarts, and that Barnabas reads only from
    /// the static configuration. Accepting it would leave the listener less protected than the operator believes.
    /// </summary>
    public static bool IsStaticSecurityKey(string name) => name is "listeners" or "listener.security.protocol.map"
        || (ConfigLoader.Find(name) is { Update: ConfigUpdate.ReadOnly } key && key.Name != name
            && (key.Name.StartsWith("ssl.", StringComparison.Ordinal) || key.Name.StartsWith("sasl.", StringComparison.Ordinal)
                || key.Name == "connections.max.reauth.ms"));
}
