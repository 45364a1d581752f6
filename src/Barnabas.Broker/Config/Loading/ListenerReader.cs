using System.Globalization;
using System.Net;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Makes listeners of the keys that speak of them, and refuses those that would be open to the world. Stateless. On the way to the first
/// answer: lists that are searched, because each kind of dictionary would have to be compiled.
/// </summary>
internal static class ListenerReader
{
    private const string StartFlag = "--listen";

    private const string HowToProtect = "use a loopback address, SASL_SSL, SSL with ssl.client.auth=required",
        HowToSign = "it takes tokens without a signature, so use a loopback address, sasl.oauthbearer.jwks.endpoint.url",
        HowToAllow = "--insecure-allow-public (barnabas.insecure.allow.public=true) to allow it";

    /// <summary>A listener as one of the keys names it.</summary>
    private sealed record Endpoint(string Name, HostAndPort At);

    /// <summary>The listeners in the order of <c>listeners</c>.</summary>
    /// <exception cref="StartupException">They contradict each other, cannot be resolved, or are public without permission.</exception>
    public static IReadOnlyList<ListenerConfig> Read(BrokerConfig config, HostNames names)
    {
        var origin = config.OriginOf("listeners");
        var advertised = Endpoints(config, "advertised.listeners");
        var controllers = config.Items("controller.listener.names");
        var listeners = new List<ListenerConfig>();
        foreach (var written in Endpoints(config, "listeners"))
        {
            var (endpoint, name) = (written, written.Name);
            var isController = Array.IndexOf(controllers, name) >= 0;
            var isDerived = isController && origin is StartFlag or SingleNodeProfile.Origin;
            if (isController && !config.HasController)
            {
                if (isDerived)
                {
                    continue;
                }

                throw new StartupException($"{origin}: listeners has {name}, which controller.listener.names reserves for the controller, but "
                    + "process.roles is broker; take it out of listeners");
            }

            if (!isController && !config.HasBroker)
            {
                if (origin == SingleNodeProfile.Origin)
                {
                    continue;
                }

                throw new StartupException($"{origin}: listener {name} is for clients, which a controller alone does not serve; set "
                    + "listeners=CONTROLLER://host:port alone, or process.roles=broker,controller");
            }

            if (isDerived && QuorumServers.PortOfFlag(config) is { } port)
            {
                (endpoint, isDerived) = (written with { At = written.At with { Port = port } }, false);
            }

            var protocol = ProtocolOf(name, config, isController, origin);
            var mayBePublic = config.AllowPublic || KnowsItsClients(config, name, protocol);
            var isNarrowed = endpoint.At.Host.Length == 0 && !mayBePublic;
            var bind = Bind(endpoint.At, $"listener {name}", mayBePublic, UsesSasl(protocol) ? HowToSign : HowToProtect, origin, names);
            var told = AdvertisedOf(endpoint, Find(advertised, name), isNarrowed, names);
            listeners.Add(new ListenerConfig(name, protocol, bind, told, isController, isNarrowed)
            {
                // Other nodes look for a controller alone at the port that they know.
                IsPortFree = (isDerived && config.HasBroker) || endpoint.At.Port == 0,
            });
        }

        CheckAll(listeners, advertised, config);
        return listeners;
    }

    /// <summary>Where HTTP is served, by the same rules; null where it is not.</summary>
    /// <exception cref="StartupException">It is no address, cannot be resolved, or is public without permission.</exception>
    public static IPEndPoint? ReadHttp(BrokerConfig config, HostNames names)
    {
        const string Key = "barnabas.http.listen";
        if (config.Text(Key) is not { Length: > 0 } text)
        {
            return null;
        }

        // A port alone is for this machine, whatever else is allowed.
        var isPort = ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _);
        return HostAndPort.TryParse(isPort ? $"localhost:{text}" : text, out var at)
            ? Bind(at, Key, config.AllowPublic, HowToProtect, config.OriginOf(Key), names)
            : throw new StartupException($"{config.OriginOf(Key)}: {Key}: '{text}' is not PORT or HOST:PORT, for example 9080");
    }

    /// <summary>
    /// A list of endpoints with the ports that were bound. One that is advertised keeps a port of its own, which leads here by other ways.
    /// </summary>
    public static string WithPorts(
        string text, bool isAdvertised, IReadOnlyList<ListenerConfig> asked, IReadOnlyList<ListenerConfig> open)
    {
        var items = ConfigRules.Items(text);
        for (var i = 0; i < items.Length; i++)
        {
            var at = items[i].IndexOf("://", StringComparison.Ordinal);
            var name = items[i][..at].ToUpperInvariant();
            if (open.FirstOrDefault(listener => listener.Name == name) is { } bound
                && HostAndPort.TryParse(items[i][(at + 3)..], out var written)
                && (!isAdvertised || written.Port == 0 || written.Port == asked.First(listener => listener.Name == name).Bind.Port))
            {
                items[i] = $"{items[i][..at]}://{written with { Port = bound.Bind.Port }}";
            }
        }

        return string.Join(',', items);
    }

    /// <summary>What was set at run time and would let everybody in at a listener that other machines reach; null when there is nothing.</summary>
    public static Contradiction? FindOpened(BrokerConfig config)
    {
        foreach (var listener in config.Listeners)
        {
            if (config.AllowPublic || IPAddress.IsLoopback(listener.Bind.Address))
            {
                continue;
            }

            // Only what opens it is passed over: passwords and stores that were replaced must not come back.
            var prefix = ConfigLoader.PrefixOf(listener.Name);
            string[] deciding = listener.UsesSasl
                ? [prefix + "sasl.enabled.mechanisms", "sasl.enabled.mechanisms", prefix + "oauthbearer.sasl.jaas.config"]
                : [prefix + "ssl.client.auth", "ssl.client.auth"];
            var changed = Array.FindAll(deciding, key => config.Dynamic.ContainsKey(key) || config.DynamicDefault.ContainsKey(key));
            if (changed.Length > 0 && !KnowsItsClients(config, listener.Name, listener.Protocol))
            {
                return new Contradiction(changed, $"{changed[0]} would open listener {listener.Name} to other machines without authentication; "
                    + $"{(listener.UsesSasl ? "offer no tokens without a signature" : "leave it at required")}, or start with {HowToAllow}");
            }
        }

        return null;
    }

    /// <summary>True where nobody gets in without having proved who he is.</summary>
    private static bool KnowsItsClients(BrokerConfig config, string name, SecurityProtocol protocol) =>
        UsesSasl(protocol) ? !LoginReader.TakesUnsigned(config, name)
        : ClientCertificates.NeedOf(config, name, protocol) == CertificateNeed.Required;

    private static bool UsesSasl(SecurityProtocol protocol) => protocol is SecurityProtocol.SaslPlaintext or SecurityProtocol.SaslSsl;

    /// <summary>
    /// The name and protocol of the listener at which this node reaches brokers. A dedicated controller only tests whether that port is
    /// open, and so needs neither credentials nor certificates for it.
    /// </summary>
    /// <exception cref="StartupException">This version does not have it.</exception>
    public static PeerListener ToBrokers(BrokerConfig config)
    {
        const string Key = "inter.broker.listener.name";
        var name = new ReplicationConfig(config).Listener;
        return new PeerListener(
            name, config.HasBroker ? ProtocolOf(name, config, isController: false, config.OriginOf(Key)) : SecurityProtocol.Plaintext);
    }

    /// <summary>As <see cref="ToBrokers"/>, for controllers: the first of their listeners.</summary>
    /// <inheritdoc cref="ToBrokers"/>
    public static PeerListener ToControllers(BrokerConfig config)
    {
        const string Key = "controller.listener.names";
        var name = config.Items(Key) is [var first, ..] ? first.ToUpperInvariant() : "CONTROLLER";
        return new PeerListener(name, ProtocolOf(name, config, isController: true, config.OriginOf(Key)));
    }

    private static void CheckAll(List<ListenerConfig> listeners, List<Endpoint> advertised, BrokerConfig config)
    {
        var origin = config.OriginOf("listeners");
        var clients = 0;
        for (var i = 0; i < listeners.Count; i++)
        {
            clients += listeners[i].IsController ? 0 : 1;
            for (var j = 0; j < i; j++)
            {
                if (listeners[i].Bind.Port != 0 && listeners[i].Bind.Equals(listeners[j].Bind))
                {
                    throw new StartupException(
                        $"{origin}: listeners {listeners[j].Name} and {listeners[i].Name} have the same address {listeners[i].Bind}");
                }
            }
        }

        if (clients == 0 && config.HasBroker)
        {
            throw new StartupException($"{origin}: listeners has no listener for clients; add one like PLAINTEXT://127.0.0.1:9092");
        }

        foreach (var told in advertised)
        {
            // A file that both roles share also advertises the listeners of the other role.
            if (config.Items("controller.listener.names").Contains(told.Name) ? config.HasController : config.HasBroker)
            {
                CheckNamed(told.Name, "advertised.listeners", listeners, config);
            }

            if (told.At.Host is "0.0.0.0" or "::")
            {
                throw new StartupException($"{config.OriginOf("advertised.listeners")}: advertised.listeners names {told.At.Host}, which "
                    + "no client can reach; name a host or an address");
            }
        }

        // A controller alone is told what brokers call their own listener.
        if (config.HasBroker && config.Text("inter.broker.listener.name") is { } interBroker)
        {
            CheckNamed(interBroker.ToUpperInvariant(), "inter.broker.listener.name", listeners, config);
        }
    }

    private static void CheckNamed(string name, string key, List<ListenerConfig> listeners, BrokerConfig config)
    {
        foreach (var listener in listeners)
        {
            if (listener.Name == name)
            {
                return;
            }
        }

        throw new StartupException($"{config.OriginOf(key)}: {key} names {name}, which listeners does not have");
    }

    private static List<Endpoint> Endpoints(BrokerConfig config, string key)
    {
        var endpoints = new List<Endpoint>();
        foreach (var item in config.Items(key))
        {
            var at = item.IndexOf("://", StringComparison.Ordinal);
            if (at < 1 || !HostAndPort.TryParse(item[(at + 3)..], out var parsed))
            {
                throw new StartupException($"{config.OriginOf(key)}: {key}: '{item}' is not NAME://host:port");
            }

            var name = item[..at].ToUpperInvariant();
            if (Find(endpoints, name) is not null)
            {
                throw new StartupException($"{config.OriginOf(key)}: {key} names {name} twice; each listener has a name of its own");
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

    private static SecurityProtocol ProtocolOf(string name, BrokerConfig config, bool isController, string origin)
    {
        var protocol = ProtocolInMap(name, config);
        if (protocol == SecurityProtocol.Unknown)
        {
            // A controller's listener needs no entry while the map is Kafka's default one.
            protocol = isController ? SecurityProtocol.Plaintext : ProtocolNamed(name);
        }

        return protocol switch
        {
            SecurityProtocol.Unknown => throw new StartupException(
                $"{origin}: listener {name} has no security protocol; add {name}:PLAINTEXT to listener.security.protocol.map"),
            _ => protocol,
        };
    }

    private static SecurityProtocol ProtocolInMap(string name, BrokerConfig config)
    {
        const string Key = "listener.security.protocol.map";
        var found = SecurityProtocol.Unknown;
        foreach (var item in config.Items(Key))
        {
            var colon = item.IndexOf(':');
            var protocol = colon < 1 ? SecurityProtocol.Unknown : ProtocolNamed(item[(colon + 1)..].Trim().ToUpperInvariant());
            if (protocol == SecurityProtocol.Unknown)
            {
                throw new StartupException($"{config.OriginOf(Key)}: {Key}: '{item}' is not NAME:PROTOCOL with a protocol of "
                    + "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL");
            }

            found = item[..colon].Trim().ToUpperInvariant() == name ? protocol : found;
        }

        return found;
    }

    private static SecurityProtocol ProtocolNamed(string name) => name switch
    {
        "PLAINTEXT" => SecurityProtocol.Plaintext,
        "SSL" => SecurityProtocol.Ssl,
        "SASL_PLAINTEXT" => SecurityProtocol.SaslPlaintext,
        "SASL_SSL" => SecurityProtocol.SaslSsl,
        _ => SecurityProtocol.Unknown,
    };

    private static HostAndPort AdvertisedOf(Endpoint endpoint, Endpoint? advertised, bool isNarrowed, HostNames names)
    {
        var told = (advertised ?? endpoint).At;
        return told.Host switch
        {
            "" => new HostAndPort(isNarrowed ? "localhost" : names.FullName(), told.Port),
            "0.0.0.0" or "::" => new HostAndPort(names.FullName(), told.Port),
            _ => told,
        };
    }

    private static IPEndPoint Bind(HostAndPort at, string what, bool allowPublic, string remedy, string origin, HostNames names)
    {
        var address = at.Host switch
        {
            "" => allowPublic ? IPAddress.Any : IPAddress.Loopback,
            "localhost" => IPAddress.Loopback,
            _ => names.AddressesOf(at.Host) is [var first, ..] ? first : throw new StartupException(
                $"{origin}: the host '{at.Host}' of {what} cannot be resolved; use an address of this machine"),
        };
        if (!allowPublic && !IPAddress.IsLoopback(address))
        {
            throw new StartupException($"{origin}: {what} on {at} would be open to other machines without authentication; {remedy}, or {HowToAllow}");
        }

        return new IPEndPoint(address, at.Port);
    }
}
