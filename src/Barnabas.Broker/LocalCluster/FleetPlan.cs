using System.Net;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.Broker.LocalCluster;

/// <summary>One of several nodes that are started together.</summary>
/// <param name="Id">From 1 on.</param>
/// <param name="Client">Where clients connect.</param>
/// <param name="ControllerPort">Where its controller listens, on the loopback address.</param>
/// <param name="Settings">What it is started with, over what was set for all of them.</param>
public sealed record FleetNode(int Id, HostAndPort Client, int ControllerPort, IReadOnlyDictionary<string, string> Settings);

/// <summary>
/// What several nodes are started with that run together on this machine, each of them broker and controller: their ports one after the other,
/// those of the controllers behind those for clients, a folder each in one directory, and three replicas of everything. Immutable.
/// </summary>
/// <param name="ClusterId">The same for all, made at the first start.</param>
/// <param name="Nodes">In the order of their ids.</param>
public sealed record FleetPlan(string ClusterId, IReadOnlyList<FleetNode> Nodes)
{
    /// <summary>How many nodes there may be, in words.</summary>
    public const string Counts = "1, 3 or 5";

    private const string Loopback = "127.0.0.1", DirectoryKey = "log.dirs", HttpKey = "barnabas.http.listen";

    private static readonly string[] OfOneNode =
    [
        "node.id", "process.roles", "listeners", "advertised.listeners", "metadata.log.dir", QuorumServers.VotersKey, QuorumServers.Key,
    ];

    /// <summary>What holds where nobody has set anything else: one node may be lost without a record, and the others go on.</summary>
    private static readonly (string Key, string Value)[] Defaults =
    [
        ("default.replication.factor", "3"),
        ("min.insync.replicas", "2"),
    ];

    /// <summary>
    /// True for a number of nodes that can be had: one more, to an even number, would survive the loss of no more of them.
    /// </summary>
    public static bool IsCount(int count) => count is 1 or 3 or 5;

    /// <summary>Refuses to start a single node where several have their data.</summary>
    /// <exception cref="StartupException">They have.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void CheckSingle(BrokerConfig config)
    {
        if (FleetFolders.Count(new FileDisk(), config.LogDirs[0]) is > 1 and var count)
        {
            throw new StartupException($"{config.LogDirs[0]} holds the data of {count} nodes: start it with --nodes {count}, or give another "
                + "directory with --data");
        }
    }

    /// <summary>Makes the plan, and the folders at the first start.</summary>
    /// <param name="config">What would start one node: its listener for clients is that of the first, with port 0 for free ones.</param>
    /// <param name="count">How many nodes; one of <see cref="Counts"/>.</param>
    /// <exception cref="StartupException">
    /// The configuration is one of a single node, the directory holds something else, or a port is in use.
    /// </exception>
    /// <exception cref="IOException">The disk or the address cannot be used.</exception>
    public static FleetPlan Make(BrokerConfig config, int count)
    {
        CheckKeys(config, count);
        var listener = config.Items("listeners")[0];
        var hostAt = listener.IndexOf("://", StringComparison.Ordinal) + "://".Length;
        var first = HostAndPort.TryParse(listener[hostAt..], out var at) ? at : throw new StartupException($"'{listener}' is no listener");
        first = first with { Port = PortOf(config.Listeners.First(l => !l.IsController).Bind.Address, first.Port, count) };
        IDisk disk = new FileDisk();
        var cluster = FleetFolders.Prepare(disk, config.LogDirs[0], count) ?? config.NewClusterId
            ?? NodeFormat.NewId().ToString();
        var controllers = Enumerable.Range(first.Port + count, count).ToArray();
        var voters = string.Join(',', controllers.Select((port, index) => $"{index + 1}@{Loopback}:{port}"));
        return new FleetPlan(cluster, [.. controllers.Select((controller, index) =>
        {
            var client = first with { Port = first.Port + index };
            var settings = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["node.id"] = $"{index + 1}",
                ["listeners"] = $"{listener[..hostAt]}{client},CONTROLLER://{Loopback}:{controller}",
                ["controller.listener.names"] = "CONTROLLER",
                [QuorumServers.VotersKey] = voters,
                [DirectoryKey] = FleetFolders.Of(config.LogDirs[0], index + 1),
            };
            if (config.HttpListen is { } http)
            {
                settings[HttpKey] = new IPEndPoint(http.Address, http.Port == 0 ? 0 : http.Port + index).ToString();
            }

            foreach (var (key, value) in Defaults)
            {
                if (!IsSet(config, key))
                {
                    settings[key] = value;
                }
            }

            return new FleetNode(index + 1, client, controller, settings);
        })]);
    }

    private static void CheckKeys(BrokerConfig config, int count)
    {
        if (Array.FindAll(OfOneNode, key => IsSet(config, key)) is { Length: > 0 } several)
        {
            throw new StartupException($"{config.OriginOf(several[0])}: {string.Join(", ", several)} cannot be set for {count} nodes together: each "
                + "gets its own; leave out what is of a single node");
        }

        if (config.LogDirs.Length > 1)
        {
            throw new StartupException($"{config.OriginOf(DirectoryKey)}: {DirectoryKey} names {config.LogDirs.Length} directories, but "
                + $"{count} nodes together have one, with a folder for each; name it with --data");
        }
    }

    private static bool IsSet(BrokerConfig config, string key) =>
        config.Static.TryGetValue(key, out var setting) && setting.Origin is not (SingleNodeProfile.Origin or "--listen");

    private static int PortOf(IPAddress address, int wanted, int count)
    {
        if (wanted == 0)
        {
            return FreePorts.Find(address, 2 * count);
        }

        var last = wanted + (2 * count) - 1;
        return last > ushort.MaxValue
            ? throw new StartupException($"{count} nodes take {2 * count} ports, and there are not so many from {wanted} on; choose a lower one "
                + "with --listen HOST:PORT")
            : FreePorts.FindTaken(address, wanted, 2 * count) is { } taken
            ? throw new StartupException($"port {taken} is in use, and {count} nodes take those from {wanted} to {last}; stop the program that "
                + "has it, or choose others with --listen HOST:PORT")
            : wanted;
    }
}
