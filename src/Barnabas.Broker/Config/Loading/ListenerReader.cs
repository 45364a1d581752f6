using System.Globalization;
using System.Net;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Parses the listener keys, and rejects public listeners without authentication. It searches lists instead of dictionaries, because each
/// dictionary type would have to be JIT-compiled during startup. Stateless.
/// </summary>
internal static class ListenerReader
{
    private const string StartFlag = "--listen",
        HttpKey = "barnabas.http.listen",
        HttpAllowPublicKey = "barnabas.http.allow.public";

    private const string ProtectionHint = "use a loopback address, SASL_SSL, SSL with ssl.client.auth=required",
        SignedTokenHint = "it accepts unsigned tokens, so use a loopback address, sasl.oauthbearer.jwks.endpoint.url",
        AllowPublicHint = "--insecure-allow-public (barnabas.insecure.allow.public=true) to allow it";

    /// <summary>An entry of <c>listeners</c> or <c>advertised.listeners</c>.</summary>
    private sealed record Endpoint(string Name, HostAndPort Address);

    /// <summary>Returns the listeners in the order of the <c>listeners</c> key.</summary>
    /// <exception cref="StartupException">Listeners conflict, cannot be resolved, or are public without permission.</exception>
    public static IReadOnlyList<ListenerConfig> Read(BrokerConfig config, HostResolver resolver)
    {
        var origin = config.GetOrigin("listeners");
        var advertised = Endpoints(config, "advertised.listeners");
        var controllers = config.Items("controller.listener.names");
        var listeners = new List<ListenerConfig>();
        foreach (var configured in Endpoints(config, "listeners"))
        {
            var endpoint = configured;
            var name = configured.Name;
            var isController = Array.IndexOf(controllers, name) >= 0;
            var isDerived = isController && origin is StartFlag or SingleNodeProfile.Origin;
            if (isController && !config.HasController)
            {
                if (isDerived)
                {
                    continue;
                }

                throw new StartupException(
                    $"{origin}: listeners includes the controller listener {name}, but "
                        + "process.roles is broker; remove it from listeners"
                );
            }

            if (!isController && !config.HasBroker)
            {
                if (origin == SingleNodeProfile.Origin)
                {
                    continue;
                }

                throw new StartupException(
                    $"{origin}: listener {name} is a client listener, but this node is a dedicated controller; set "
                        + "only listeners=CONTROLLER://host:port, or set process.roles=broker,controller"
                );
            }

            if (isDerived && QuorumServers.GetPortFromFlag(config) is { } port)
            {
                endpoint = configured with { Address = configured.Address with { Port = port } };
                isDerived = false;
            }

            var protocol = GetProtocol(name, config, isController, origin);
            var mayBePublic = config.AllowPublic || !config.Attempt(() => !AuthenticatesClients(config, name, protocol));
            var isRestrictedToLoopback = endpoint.Address.Host.Length == 0 && !mayBePublic;
            var hint = UsesSasl(protocol) ? SignedTokenHint : ProtectionHint;

            // A review continues with a stand-in for a rejected address, to validate the other settings of the listener.
            var bind = config.Attempt(() => Bind(endpoint.Address, $"listener {name}", mayBePublic, hint, origin, resolver))
                ?? new IPEndPoint(IPAddress.Loopback, 0);
            var advertisedEntry = GetAdvertisedAddress(endpoint, Find(advertised, name), isRestrictedToLoopback, resolver);
            listeners.Add(
                new ListenerConfig(name, protocol, bind, advertisedEntry, isController, isRestrictedToLoopback)
                {
                    // A dedicated controller must keep its port, because other nodes are configured with it.
                    CanUseAnyPort = (isDerived && config.HasBroker) || endpoint.Address.Port == 0,
                }
            );
        }

        CheckAll(listeners, advertised, config);
        return listeners;
    }

    /// <summary>Returns the HTTP endpoint, or null if HTTP is disabled.</summary>
    /// <exception cref="StartupException">The address is malformed, cannot be resolved, or is public without permission.</exception>
    public static IPEndPoint? ReadHttp(BrokerConfig config, HostResolver resolver) =>
        config.Text(HttpKey) is { Length: > 0 } text
            ? ReadEndPoint(
                text,
                HttpKey,
                config.AllowPublic || config.Boolean(HttpAllowPublicKey),
                $"use a loopback address, {HttpAllowPublicKey}=true for this port alone",
                config.GetOrigin(HttpKey),
                resolver
            )
            : null;

    /// <summary>Parses <c>PORT</c> or <c>HOST:PORT</c>.</summary>
    /// <param name="text">The value.</param>
    /// <param name="name">The key or the option, for messages.</param>
    /// <param name="mayBePublic">Whether addresses other than loopback are allowed.</param>
    /// <param name="hint">How to avoid the error for a public address.</param>
    /// <param name="origin">Where the value comes from, for messages.</param>
    /// <param name="resolver">Resolves the host.</param>
    /// <inheritdoc cref="ReadHttp" path="/exception"/>
    public static IPEndPoint ReadEndPoint(string text, string name, bool mayBePublic, string hint, string origin, HostResolver resolver)
    {
        // A port without a host always binds to loopback, even if public listeners are allowed.
        var isPort = ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);
        return HostAndPort.TryParse(isPort ? $"localhost:{text}" : text, out var at)
            ? Bind(at, name, mayBePublic, hint, origin, resolver)
            : throw new StartupException($"{origin}: {name}: '{text}' is not PORT or HOST:PORT, for example 9080");
    }

    /// <summary>
    /// Replaces the ports in an endpoint list with the bound ports. An advertised port that differs from the listener's port is kept,
    /// because that implies port forwarding.
    /// </summary>
    public static string WithPorts(
        string text,
        bool isAdvertised,
        IReadOnlyList<ListenerConfig> configuredListeners,
        IReadOnlyList<ListenerConfig> open
    )
    {
        var items = ConfigRules.Items(text);
        for (var i = 0; i < items.Length; i++)
        {
            var at = items[i].IndexOf("://", StringComparison.Ordinal);
            var name = items[i][..at].ToUpperInvariant();
            if (
                open.FirstOrDefault(listener => listener.Name == name) is { } bound
                && HostAndPort.TryParse(items[i][(at + 3)..], out var configured)
                && (
                    !isAdvertised
                    || configured.Port == 0
                    || configured.Port == configuredListeners.First(listener => listener.Name == name).Bind.Port
                )
            )
            {
                items[i] = $"{items[i][..at]}://{configured with { Port = bound.Bind.Port }}";
            }
        }

        return string.Join(',', items);
    }

    /// <summary>Returns a conflict for each public listener on which a dynamic setting would disable authentication.</summary>
    public static IEnumerable<ConfigConflict> FindUnauthenticatedExposures(BrokerConfig config)
    {
        foreach (var listener in config.Listeners)
        {
            if (config.AllowPublic || IPAddress.IsLoopback(listener.Bind.Address))
            {
                continue;
            }

            // The conflict names only the keys that disable authentication. Ignoring other dynamic settings would restore old passwords and
            // keystores.
            var prefix = ConfigLoader.GetListenerPrefix(listener.Name);
            string[] authenticationKeys = listener.UsesSasl
                ? [prefix + "sasl.enabled.mechanisms", "sasl.enabled.mechanisms", prefix + "oauthbearer.sasl.jaas.config"]
                : [prefix + "ssl.client.auth", "ssl.client.auth"];
            var changed = Array.FindAll(authenticationKeys, key =>
                config.Dynamic.ContainsKey(key) || config.DynamicDefault.ContainsKey(key)
            );
            if (changed.Length > 0 && !AuthenticatesClients(config, listener.Name, listener.Protocol))
            {
                yield return new ConfigConflict(
                    changed,
                    $"{changed[0]} would expose listener {listener.Name} to other hosts without authentication; "
                        + $"{(listener.UsesSasl ? "do not enable unsigned tokens" : "keep it set to required")}, "
                        + $"or start with {AllowPublicHint}"
                );
            }
        }
    }

    /// <summary>Returns whether a listener authenticates every client.</summary>
    private static bool AuthenticatesClients(BrokerConfig config, string name, SecurityProtocol protocol) =>
        UsesSasl(protocol)
            ? !SaslConfigReader.AcceptsUnsignedTokens(config, name)
            : ClientCertificates.GetMode(config, name, protocol) == ClientAuthMode.Required;

    private static bool UsesSasl(SecurityProtocol protocol) => protocol is SecurityProtocol.SaslPlaintext or SecurityProtocol.SaslSsl;

    /// <summary>
    /// Returns the inter-broker listener. A dedicated controller only tests whether a broker's port is open, so it needs neither
    /// credentials nor certificates for that listener.
    /// </summary>
    /// <exception cref="StartupException">The listener has no valid security protocol.</exception>
    public static PeerListener GetInterBrokerListener(BrokerConfig config)
    {
        const string Key = "inter.broker.listener.name";
        var name = new ReplicationConfig(config).Listener;
        return new PeerListener(
            name,
            config.HasBroker ? GetProtocol(name, config, isController: false, config.GetOrigin(Key)) : SecurityProtocol.Plaintext
        );
    }

    /// <summary>Returns the listener for connections to controllers: the first of <c>controller.listener.names</c>.</summary>
    /// <inheritdoc cref="GetInterBrokerListener"/>
    public static PeerListener GetControllerListener(BrokerConfig config)
    {
        const string Key = "controller.listener.names";
        var name = config.Items(Key) is [var first, ..] ? first.ToUpperInvariant() : "CONTROLLER";
        return new PeerListener(name, GetProtocol(name, config, isController: true, config.GetOrigin(Key)));
    }

    private static void CheckAll(List<ListenerConfig> listeners, List<Endpoint> advertised, BrokerConfig config)
    {
        var origin = config.GetOrigin("listeners");
        var clients = 0;
        for (var i = 0; i < listeners.Count; i++)
        {
            clients += listeners[i].IsController ? 0 : 1;
            for (var j = 0; j < i; j++)
            {
                if (listeners[i].Bind.Port != 0 && listeners[i].Bind.Equals(listeners[j].Bind))
                {
                    throw new StartupException(
                        $"{origin}: listeners {listeners[j].Name} and {listeners[i].Name} have the same address {listeners[i].Bind}"
                    );
                }
            }
        }

        if (clients == 0 && config.HasBroker)
        {
            throw new StartupException($"{origin}: listeners has no client listener; add one, such as PLAINTEXT://127.0.0.1:9092");
        }

        foreach (var advertisedEntry in advertised)
        {
            // A file shared by brokers and controllers also advertises the other role's listeners, so only this node's role is checked.
            if (config.Items("controller.listener.names").Contains(advertisedEntry.Name) ? config.HasController : config.HasBroker)
            {
                CheckDefined(advertisedEntry.Name, "advertised.listeners", listeners, config);
            }

            if (advertisedEntry.Address.Host is "0.0.0.0" or "::")
            {
                throw new StartupException(
                    $"{config.GetOrigin("advertised.listeners")}: advertised.listeners contains {advertisedEntry.Address.Host}, which "
                        + "clients cannot connect to; specify a host name or a routable address"
                );
            }
        }

        // This is not checked on a dedicated controller, where the key names a listener that only brokers have.
        if (config.HasBroker && config.Text("inter.broker.listener.name") is { } interBroker)
        {
            CheckDefined(interBroker.ToUpperInvariant(), "inter.broker.listener.name", listeners, config);
        }
    }

    private static void CheckDefined(string name, string key, List<ListenerConfig> listeners, BrokerConfig config)
    {
        foreach (var listener in listeners)
        {
            if (listener.Name == name)
            {
                return;
            }
        }

        throw new StartupException($"{config.GetOrigin(key)}: {key} refers to {name}, which is not defined in listeners");
    }

    private static List<Endpoint> Endpoints(BrokerConfig config, string key)
    {
        var endpoints = new List<Endpoint>();
        foreach (var item in config.Items(key))
        {
            var at = item.IndexOf("://", StringComparison.Ordinal);
            if (at < 1 || !HostAndPort.TryParse(item[(at + 3)..], out var parsed))
            {
                throw new StartupException($"{config.GetOrigin(key)}: {key}: '{item}' is not NAME://host:port");
            }

            var name = item[..at].ToUpperInvariant();
            if (Find(endpoints, name) is not null)
            {
                throw new StartupException($"{config.GetOrigin(key)}: {key} contains {name} twice; listener names must be unique");
            }

            endpoints.Add(new Endpoint(name, parsed));
        }

        return endpoints;
    }

    private static Endpoint? Find(List<Endpoint> endpoints, string name)
    {
        foreach (var endpoint in endpoints)
        {
            if (endpoint.Name == name)
            {
                return endpoint;
            }
        }

        return null;
    }

    private static SecurityProtocol GetProtocol(string name, BrokerConfig config, bool isController, string origin)
    {
        var protocol = FindProtocolInMap(name, config);
        if (protocol == SecurityProtocol.Unknown)
        {
            // A controller listener without an entry in the map defaults to PLAINTEXT.
            protocol = isController ? SecurityProtocol.Plaintext : ParseProtocol(name);
        }

        return protocol switch
        {
            SecurityProtocol.Unknown => throw new StartupException(
                $"{origin}: listener {name} has no security protocol; add {name}:PLAINTEXT to listener.security.protocol.map"
            ),
            _ => protocol,
        };
    }

    private static SecurityProtocol FindProtocolInMap(string name, BrokerConfig config)
    {
        const string Key = "listener.security.protocol.map";
        var found = SecurityProtocol.Unknown;
        foreach (var item in config.Items(Key))
        {
            var colon = item.IndexOf(':');
            var protocol = colon < 1 ? SecurityProtocol.Unknown : ParseProtocol(item[(colon + 1)..].Trim().ToUpperInvariant());
            if (protocol == SecurityProtocol.Unknown)
            {
                throw new StartupException(
                    $"{config.GetOrigin(Key)}: {Key}: '{item}' is not NAME:PROTOCOL with a protocol of "
                        + "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"
                );
            }

            found = item[..colon].Trim().ToUpperInvariant() == name ? protocol : found;
        }

        return found;
    }

    private static SecurityProtocol ParseProtocol(string name) =>
        name switch
        {
            "PLAINTEXT" => SecurityProtocol.Plaintext,
            "SSL" => SecurityProtocol.Ssl,
            "SASL_PLAINTEXT" => SecurityProtocol.SaslPlaintext,
            "SASL_SSL" => SecurityProtocol.SaslSsl,
            _ => SecurityProtocol.Unknown,
        };

    private static HostAndPort GetAdvertisedAddress(
        Endpoint endpoint,
        Endpoint? advertised,
        bool isRestrictedToLoopback,
        HostResolver resolver
    )
    {
        var advertisedEntry = (advertised ?? endpoint).Address;
        return advertisedEntry.Host switch
        {
            "" => new HostAndPort(isRestrictedToLoopback ? "localhost" : resolver.GetFullName(), advertisedEntry.Port),
            "0.0.0.0" or "::" => new HostAndPort(resolver.GetFullName(), advertisedEntry.Port),
            _ => advertisedEntry,
        };
    }

    /// <summary>Describes a listener that Kafka binds to every interface, and Barnabas only to loopback.</summary>
    public static string DescribeRestriction(BrokerConfig config, ListenerConfig listener) =>
        $"{config.GetOrigin("listeners")}: listener {listener.Name} has no host and no authentication, so Barnabas would bind it only to "
        + $"loopback, and other hosts could not connect; {(listener.UsesSasl ? SignedTokenHint : ProtectionHint)}, or {AllowPublicHint}";

    private static IPEndPoint Bind(HostAndPort at, string subject, bool allowPublic, string hint, string origin, HostResolver resolver)
    {
        var address = at.Host switch
        {
            "" => allowPublic ? IPAddress.Any : IPAddress.Loopback,
            "localhost" => IPAddress.Loopback,
            _ => resolver.GetAddresses(at.Host) is [var first, ..]
                ? first
                : throw new StartupException($"{origin}: the host '{at.Host}' of {subject} cannot be resolved; use an address of this host")
                {
                    DependsOnHost = true,
                },
        };
        if (!allowPublic && !IPAddress.IsLoopback(address))
        {
            throw new StartupException(
                $"{origin}: {subject} on {at} would be reachable from other hosts without authentication; {hint}, or {AllowPublicHint}"
            );
        }

        return new IPEndPoint(address, at.Port);
    }
}
