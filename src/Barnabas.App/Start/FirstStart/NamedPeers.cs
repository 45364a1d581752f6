using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.App.Start.FirstStart;

/// <summary>Finds signs of other nodes in the input of a node that would be the only controller. Stateless.</summary>
internal static class NamedPeers
{
    private const string OffsetsFactor = "offsets.topic.replication.factor",
        MinIsr = "min.insync.replicas";

    private static readonly string[] ReplicaKeys =
    [
        OffsetsFactor,
        "default.replication.factor",
        "transaction.state.log.replication.factor",
    ];

    /// <summary>Returns the evidence and the remedy, or null. Only warns about a setting that single brokers often have too.</summary>
    public static string? Find(ConfigInputs inputs, BrokerConfig config, IgnoredInput ignored, Action<string> warn)
    {
        if (QuorumServers.GetVoters(config) is [var voter, ..])
        {
            return FindInVoter(config, voter.At);
        }

        var evidence = FindInUnknownKeys(ignored)
            ?? (config.Items(QuorumServers.Key).Length > 0 ? FindInServers(config) : FindWithoutQuorum(inputs, config, ignored, warn));
        return evidence is null ? null : Describe(evidence);
    }

    private static string Describe(string evidence) =>
        $"{evidence}, but this node knows no other controller, so it forms a separate cluster. For several nodes, give each "
        + $"process.roles, a CONTROLLER listener and the same {QuorumServers.VotersKey} (ID@HOST:PORT,...) or {QuorumServers.Key}. "
        + "For a single node, remove that setting";

    // The only voter has this node's ID. An explicit ID states that both are the same node, but the default does not.
    private static string? FindInVoter(BrokerConfig config, HostAndPort voter) =>
        HasExplicitId(config) || IsOwnName(config, voter.Host) || HostResolver.System.GetAddresses(voter.Host).Any(HostResolver.IsLocal)
            ? null
            : $"{config.GetOrigin(QuorumServers.VotersKey)}: the voter {voter} is not on this host, but node.id is not set, so this node "
                + "forms a separate cluster. To join that voter, set process.roles=broker and another node.id. "
                + $"If this node is that voter, set node.id={config.NodeId}";

    private static bool HasExplicitId(BrokerConfig config) => config.GetOrigin("node.id") != SingleNodeProfile.Origin;

    private static string? FindInUnknownKeys(IgnoredInput ignored) =>
        (ignored.FindMisspelled(QuorumServers.Key, QuorumServers.VotersKey) ?? ignored.Find("initial.controllers")) is { } setting
        && ConfigRules.Items(setting.Value).Length > 1
            ? $"{setting.Origin}: the unknown key '{setting.Key}' lists several controllers"
            : null;

    private static string? FindInServers(BrokerConfig config)
    {
        var subject = $"{config.GetOrigin(QuorumServers.Key)}: {QuorumServers.Key}";
        var hosts = config.Items(QuorumServers.Key).Select(GetHost).Where(host => !IsLocalhost(host)).Distinct().ToList();
        if (hosts is not [var name])
        {
            return hosts.Count == 0 ? null : $"{subject} lists several hosts, whose addresses all belong to this one";
        }

        var addresses = HostResolver.System.GetAddresses(name);
        if (addresses.Length == 0)
        {
            return IsOwnName(config, name) ? null : $"{subject} names the host {name}, which cannot be resolved";
        }

        return addresses
            .GroupBy(address => address.AddressFamily)
            .Any(same => same.Distinct().Count() > 1 && !same.All(HostResolver.IsLocal))
            ? $"{subject} names {name}, which also has the addresses of other hosts"
            : null;
    }

    private static string? FindWithoutQuorum(ConfigInputs inputs, BrokerConfig config, IgnoredInput ignored, Action<string> warn)
    {
        var isContainer = inputs.FindVariable(ContainerProfile.HostVariable) is not null;

        // Debezium's image reads these two variables without a prefix.
        if (
            isContainer
            && inputs.FindVariable("ZOOKEEPER_CONNECT") is not null
            && inputs.FindVariable("BROKER_ID") is { } id and not ("0" or "1")
        )
        {
            return $"ZooKeeper is not supported, and ZOOKEEPER_CONNECT with BROKER_ID={id} describes several brokers";
        }

        var replicated = Array.Find(ReplicaKeys, key => config.LongIfSet(key) > 1);
        if (isContainer && replicated is null && config.LongIfSet(MinIsr) > 1)
        {
            warn(Describe($"{config.GetOrigin(MinIsr)}: {MinIsr} suggests several brokers"));
        }

        if (ignored.Find("zookeeper.connect") is not { } zooKeeper)
        {
            // Outside of a container, this is how the first node of a growing cluster may start.
            return isContainer && replicated is not null ? $"{config.GetOrigin(replicated)}: {replicated} needs several brokers" : null;
        }

        var subject = $"{zooKeeper.Origin}: ZooKeeper is not supported, and zookeeper.connect";
        if (replicated is not null || config.NodeId > 1)
        {
            var key = replicated ?? "broker.id";
            return $"{subject} with {key}={config.Text(key)} describes several brokers";
        }

        // Testcontainers runs ZooKeeper in its broker's container.
        var servers = ConfigRules.Items(zooKeeper.Value.Split('/')[0]);
        if (servers is [var server] && IsLocalhost(GetHost(server)))
        {
            return null;
        }

        // A numbered broker that keeps Kafka's three replicas of the offsets topic is the first of several.
        var isAlone =
            config.LongIfSet(OffsetsFactor) == 1
            || (isContainer && config.Listeners.All(listener => IsLocalhost(listener.Advertised.Host)));
        var evidence = $"{subject} names a service that other brokers may share";
        if (servers.Length > 1 || (HasExplicitId(config) && !isAlone))
        {
            return evidence;
        }

        warn(Describe(evidence));
        return null;
    }

    private static string GetHost(string address) => HostAndPort.TryParse(address, out var parsed) ? parsed.Host : address;

    private static bool IsLocalhost(string host) =>
        IPAddress.TryParse(host, out var address)
            ? address.Equals(IPAddress.Loopback) || address.Equals(IPAddress.IPv6Loopback)
            : host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    private static bool IsOwnName(BrokerConfig config, string host) =>
        config
            .Listeners.Select(listener => listener.Advertised.Host)
            .Append(HostResolver.System.ShortName)
            .Contains(host, StringComparer.OrdinalIgnoreCase);
}
