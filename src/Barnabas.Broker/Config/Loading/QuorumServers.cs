using System.Globalization;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Where the quorum is said to be. Stateless. Several controllers are named as voters, for ever; or they are only named as servers, and the log says
/// which of them vote.
/// </summary>
internal static class QuorumServers
{
    /// <summary>The key that lists the quorum's addresses.</summary>
    public const string Key = "controller.quorum.bootstrap.servers";

    /// <summary>The key that lists the voters, with their ids.</summary>
    public const string VotersKey = "controller.quorum.voters";

    /// <summary>The voters that the configuration names, each with its id and address; none where they stand in the log.</summary>
    /// <exception cref="StartupException">The list cannot be read.</exception>
    public static IReadOnlyList<(int Id, HostAndPort At)> Voters(BrokerConfig config)
    {
        var voters = new List<(int Id, HostAndPort At)>();
        foreach (var item in config.Items(VotersKey))
        {
            if (item.Split('@') is not [var name, var at] || !int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                || !HostAndPort.TryParse(at, out var server) || server.Host.Length == 0 || voters.Exists(voter => voter.Id == id))
            {
                throw new StartupException($"{config.OriginOf(VotersKey)}: {VotersKey}: '{item}' is not id@host:port, with an id of its own");
            }

            voters.Add((id, server));
        }

        return voters;
    }

    /// <summary>Where the controllers of other nodes listen: none for a node that has the only one.</summary>
    /// <exception cref="StartupException">The list cannot be read, or is empty where it must not be.</exception>
    public static IReadOnlyList<HostAndPort> Others(BrokerConfig config, HostNames names)
    {
        if (config.HasController)
        {
            var voters = Voters(config);
            return voters.Count > 1 ? [.. voters.Where(voter => voter.Id != config.NodeId).Select(voter => voter.At)]
                : Others(config.Items(Key), config, names);
        }

        var servers = new List<HostAndPort>();
        foreach (var key in (ReadOnlySpan<string>)[Key, VotersKey])
        {
            foreach (var item in config.Items(key))
            {
                if (!HostAndPort.TryParse(item[(item.IndexOf('@') + 1)..], out var server) || server.Host.Length == 0 || server.Port == 0)
                {
                    throw new StartupException($"{config.OriginOf(key)}: {key}: '{item}' is not host:port");
                }

                servers.Add(server);
            }
        }

        return servers.Count > 0 ? [.. servers.Distinct()] : throw new StartupException(
            $"{config.OriginOf("process.roles")}: process.roles is 'broker', but nothing says where the controllers are; set {Key}=host:port");
    }

    /// <summary>
    /// The controllers with which this one begins a new cluster, with their ids where they are voters for ever: it has to be named among them. None
    /// for a node that finds a cluster, or is alone.
    /// </summary>
    public static IReadOnlyList<(int? Id, HostAndPort At)> Founders(BrokerConfig config)
    {
        var voters = config.HasController ? Voters(config) : [];
        return voters.Count > 1 ? [.. voters.Where(voter => voter.Id != config.NodeId).Select(voter => ((int?)voter.Id, voter.At))]
            : config.HasController && config.Controllers.Count < config.Items(Key).Length ? [.. config.Controllers.Select(at => ((int?)null, at))]
            : [];
    }

    /// <summary>
    /// The port that <c>--config</c> gives the controller by naming its address; null where it does not. It holds where the listeners are
    /// not spelled out.
    /// </summary>
    public static int? PortOfFlag(BrokerConfig config) =>
        config.OriginOf(Key) == "--config" && config.Items(Key) is [var only]
            && HostAndPort.TryParse(only, out var server) && server.Port != 0 ? server.Port : null;

    /// <summary>Those of a node's own list that other nodes listen at.</summary>
    /// <exception cref="StartupException">It cannot be read.</exception>
    internal static IReadOnlyList<HostAndPort> Others(string[] servers, BrokerConfig config, HostNames names)
    {
        var controller = config.Listeners.FirstOrDefault(listener => listener.IsController);
        var (others, lost) = (new List<HostAndPort>(), new List<HostAndPort>());
        int? free = null;
        foreach (var item in servers)
        {
            if (!HostAndPort.TryParse(item, out var server) || server.Host.Length == 0)
            {
                throw new StartupException($"{config.OriginOf(Key)}: {Key}: '{item}' is not host:port");
            }

            // A port that is yet to be chosen can be any, but only one.
            var isOwn = controller is null || controller.IsPortFree
                ? server.Port == (free ??= server.Port)
                : server.Port == controller.Bind.Port || server.Port == controller.Advertised.Port;
            if (isOwn && server.Host != controller?.Advertised.Host)
            {
                var addresses = names.AddressesOf(server.Host);
                if (addresses.Length == 0)
                {
                    lost.Add(server);
                    continue;
                }

                isOwn = Array.Exists(addresses, HostNames.IsHere);
            }

            if (!isOwn)
            {
                others.Add(server);
            }
        }

        // One name that nobody knows may be this node's, as images have it; two are two nodes, which are yet to start.
        return others.Count > 0 || lost.DistinctBy(server => server.Host).Count() > 1 ? [.. others, .. lost] : [];
    }
}
