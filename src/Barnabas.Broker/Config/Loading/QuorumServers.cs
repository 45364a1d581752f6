using System.Globalization;
using System.Net;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Parses the addresses of the controller quorum. A static quorum lists its voters in the configuration; a dynamic quorum lists only
/// bootstrap servers, and stores its voters in the metadata log. Stateless.
/// </summary>
internal static class QuorumServers
{
    /// <summary>The key that lists the bootstrap servers of a dynamic quorum.</summary>
    public const string Key = "controller.quorum.bootstrap.servers";

    /// <summary>The key that lists the voters of a static quorum.</summary>
    public const string VotersKey = "controller.quorum.voters";

    /// <summary>Returns the voters of a static quorum; empty for a dynamic quorum.</summary>
    /// <exception cref="StartupException">The list is malformed.</exception>
    public static IReadOnlyList<(int Id, HostAndPort At)> GetVoters(BrokerConfig config)
    {
        var voters = new List<(int Id, HostAndPort At)>();
        foreach (var item in config.Items(VotersKey))
        {
            if (
                item.Split('@') is not [var name, var at]
                || !int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                || !HostAndPort.TryParse(at, out var server)
                || server.Host.Length == 0
                || voters.Exists(voter => voter.Id == id)
            )
            {
                throw new StartupException($"{config.GetOrigin(VotersKey)}: {VotersKey}: '{item}' is not id@host:port with a unique ID");
            }

            voters.Add((id, server));
        }

        return voters;
    }

    /// <summary>Returns the addresses of the controllers on other nodes; empty if this node has the only controller.</summary>
    /// <exception cref="StartupException">The list is malformed, or a broker-only node has no controller address.</exception>
    public static IReadOnlyList<HostAndPort> GetOtherControllers(BrokerConfig config, HostResolver resolver)
    {
        if (config.HasController)
        {
            var voters = GetVoters(config);
            return voters.Count > 1
                ? [.. voters.Where(voter => voter.Id != config.NodeId).Select(voter => voter.At)]
                : GetOtherControllers(config.Items(Key), config, resolver);
        }

        var servers = new List<HostAndPort>();
        foreach (var key in (ReadOnlySpan<string>)[Key, VotersKey])
        {
            foreach (var item in config.Items(key))
            {
                if (!HostAndPort.TryParse(item[(item.IndexOf('@') + 1)..], out var server) || server.Host.Length == 0 || server.Port == 0)
                {
                    throw new StartupException($"{config.GetOrigin(key)}: {key}: '{item}' is not host:port");
                }

                servers.Add(server);
            }
        }

        return servers.Count > 0
            ? [.. servers.Distinct()]
            : throw new StartupException(
                $"{config.GetOrigin("process.roles")}: process.roles is 'broker', but no controller address is configured; "
                    + $"set {Key}=host:port"
            );
    }

    /// <summary>
    /// Returns the other controllers with which this node bootstraps a new cluster, with their IDs for a static quorum. Empty unless this
    /// node is one of several listed controllers.
    /// </summary>
    public static IReadOnlyList<(int? Id, HostAndPort At)> GetBootstrapPeers(BrokerConfig config)
    {
        var voters = config.HasController ? GetVoters(config) : [];
        return voters.Count > 1 ? [.. voters.Where(voter => voter.Id != config.NodeId).Select(voter => ((int?)voter.Id, voter.At))]
            : config.HasController && config.Controllers.Count < config.Items(Key).Length
                ? [.. config.Controllers.Select(at => ((int?)null, at))]
            : [];
    }

    /// <summary>
    /// Returns the port of the only bootstrap server, if <c>--config</c> sets exactly one; otherwise null. The controller listens on that
    /// port if <c>listeners</c> is not set.
    /// </summary>
    public static int? GetPortFromFlag(BrokerConfig config) =>
        config.GetOrigin(Key) == "--config"
        && config.Items(Key) is [var only]
        && HostAndPort.TryParse(only, out var server)
        && server.Port != 0
            ? server.Port
            : null;

    /// <summary>Returns the bootstrap servers that belong to other nodes.</summary>
    /// <exception cref="StartupException">The list is malformed.</exception>
    internal static IReadOnlyList<HostAndPort> GetOtherControllers(string[] servers, BrokerConfig config, HostResolver resolver)
    {
        var controller = config.Listeners.FirstOrDefault(listener => listener.IsController);
        var others = new List<HostAndPort>();
        var unresolved = new List<HostAndPort>();
        int? free = null;
        foreach (var item in servers)
        {
            if (!HostAndPort.TryParse(item, out var server) || server.Host.Length == 0)
            {
                throw new StartupException($"{config.GetOrigin(Key)}: {Key}: '{item}' is not host:port");
            }

            // If the local port is not chosen yet, only the first listed port is considered local.
            var isLocal =
                controller is null || controller.CanUseAnyPort
                    ? server.Port == (free ??= server.Port)
                    : server.Port == controller.Bind.Port || server.Port == controller.Advertised.Port;
            if (isLocal && server.Host != controller?.Advertised.Host)
            {
                var addresses = resolver.GetAddresses(server.Host);
                if (addresses.Length == 0)
                {
                    unresolved.Add(server);
                    continue;
                }

                isLocal = Array.Exists(addresses, address => IsOwn(address, controller));
            }

            if (!isLocal)
            {
                others.Add(server);
            }
        }

        // An unresolvable name that is the only entry may be this node's own, as is common in containers. NamedPeers decides whether such
        // a node may create a cluster. With other entries, the name belongs to a node that has not started yet.
        return others.Count > 0 || servers.Distinct().Count() > 1 ? [.. others, .. unresolved] : [];
    }

    // Nodes on one host can share a port if each binds its own address.
    private static bool IsOwn(IPAddress address, ListenerConfig? controller) =>
        controller is { CanUseAnyPort: false, Bind.Address: var bound }
        && !IsWildcard(bound)
        && !IsWildcard(address)
        && bound.AddressFamily == address.AddressFamily
        && IPAddress.IsLoopback(bound) == IPAddress.IsLoopback(address)
            ? bound.Equals(address) || (IsLocalhost(bound) && IsLocalhost(address))
            : HostResolver.IsLocal(address);

    private static bool IsWildcard(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    // Debian resolves the host's own name to 127.0.1.1.
    private static bool IsLocalhost(IPAddress address) => address.GetAddressBytes() is [127, 0, 0 or 1, 1];
}
