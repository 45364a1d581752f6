using System.Net;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.Broker.LocalCluster;

/// <summary>A node of a local cluster.</summary>
/// <param name="Id">The node ID, starting at 1.</param>
/// <param name="Client">The address for clients.</param>
/// <param name="ControllerPort">The port of the controller listener, on the loopback address.</param>
/// <param name="Settings">The node's settings, which override the shared ones.</param>
public sealed record LocalClusterNode(int Id, HostAndPort Client, int ControllerPort, IReadOnlyDictionary<string, string> Settings);

/// <summary>
/// The configuration of a local cluster, in which every node is both broker and controller. The nodes use consecutive client ports followed
/// by consecutive controller ports, one subdirectory each, and replication factor 3. Immutable.
/// </summary>
/// <param name="ClusterId">The cluster ID, generated at the first start.</param>
/// <param name="Nodes">The nodes, ordered by ID.</param>
public sealed record LocalClusterPlan(string ClusterId, IReadOnlyList<LocalClusterNode> Nodes)
{
    /// <summary>The supported node counts, for messages.</summary>
    public const string SupportedCounts = "1, 3 or 5";

    private const string Loopback = "127.0.0.1",
        DirectoryKey = "log.dirs",
        HttpKey = "barnabas.http.listen";

    private static readonly string[] PerNodeKeys =
    [
        "node.id",
        "process.roles",
        "listeners",
        "advertised.listeners",
        "metadata.log.dir",
        QuorumServers.VotersKey,
        QuorumServers.Key,
    ];

    /// <summary>With these defaults, the cluster stays available and loses no record when one node fails.</summary>
    private static readonly (string Key, string Value)[] Defaults = [("default.replication.factor", "3"), ("min.insync.replicas", "2")];

    /// <summary>Whether a node count is supported. An even count would add no fault tolerance.</summary>
    public static bool IsSupportedCount(int count) => count is 1 or 3 or 5;

    /// <summary>Rejects starting a single node on the data directory of a local cluster.</summary>
    /// <exception cref="StartupException">The directory belongs to a local cluster.</exception>
    /// <exception cref="IOException">The disk failed.</exception>
    public static void ValidateSingleNode(BrokerConfig config)
    {
        if (LocalClusterDirectories.Count(new FileDisk(), config.LogDirs[0]) is > 1 and var count)
        {
            throw new StartupException(
                $"{config.LogDirs[0]} holds the data of {count} nodes: start it with --nodes {count}, or choose another "
                    + "directory with --data"
            );
        }
    }

    /// <summary>Creates the plan, and the node directories at the first start.</summary>
    /// <param name="config">The configuration of a single node. Its client listener becomes that of the first node; port 0 selects free
    /// ports.</param>
    /// <param name="count">The number of nodes; see <see cref="SupportedCounts"/>.</param>
    /// <exception cref="StartupException">The configuration sets per-node keys, the directory holds a different cluster layout, or a port
    /// is in use.</exception>
    /// <exception cref="IOException">The disk or the address cannot be used.</exception>
    public static LocalClusterPlan Create(BrokerConfig config, int count)
    {
        CheckKeys(config, count);
        var listener = config.Items("listeners")[0];
        var hostStart = listener.IndexOf("://", StringComparison.Ordinal) + "://".Length;
        var first = HostAndPort.TryParse(listener[hostStart..], out var address)
            ? address
            : throw new StartupException($"'{listener}' is not a valid listener");
        first = first with
        {
            Port = SelectFirstPort(config.Listeners.First(candidate => !candidate.IsController).Bind.Address, first.Port, count),
        };
        IDisk disk = new FileDisk();
        var cluster = LocalClusterDirectories.Prepare(disk, config.LogDirs[0], count)
            ?? config.NewClusterId
            ?? StorageFormatter.NewId().ToString();
        var controllers = Enumerable.Range(first.Port + count, count).ToArray();
        var voters = string.Join(',', controllers.Select((port, index) => $"{index + 1}@{Loopback}:{port}"));
        return new LocalClusterPlan(
            cluster,
            [
                .. controllers.Select(
                    (controller, index) =>
                    {
                        var client = first with { Port = first.Port + index };
                        var settings = new Dictionary<string, string>(StringComparer.Ordinal)
                        {
                            ["node.id"] = $"{index + 1}",
                            ["listeners"] = $"{listener[..hostStart]}{client},CONTROLLER://{Loopback}:{controller}",
                            ["controller.listener.names"] = "CONTROLLER",
                            [QuorumServers.VotersKey] = voters,
                            [DirectoryKey] = LocalClusterDirectories.GetNodeDirectory(config.LogDirs[0], index + 1),
                        };
                        if (config.HttpListen is { } http)
                        {
                            settings[HttpKey] = new IPEndPoint(http.Address, http.Port == 0 ? 0 : http.Port + index).ToString();
                        }

                        foreach (var (key, value) in count == 1 ? [] : Defaults)
                        {
                            if (!IsSet(config, key))
                            {
                                settings[key] = value;
                            }
                        }

                        return new LocalClusterNode(index + 1, client, controller, settings);
                    }
                ),
            ]
        );
    }

    private static void CheckKeys(BrokerConfig config, int count)
    {
        if (Array.FindAll(PerNodeKeys, key => IsSet(config, key)) is { Length: > 0 } perNodeKeys)
        {
            throw new StartupException(
                $"{config.GetOrigin(perNodeKeys[0])}: {string.Join(", ", perNodeKeys)} cannot be set for {count} nodes, because each "
                    + "node needs a different value; remove the per-node keys"
            );
        }

        if (config.LogDirs.Length > 1)
        {
            throw new StartupException(
                $"{config.GetOrigin(DirectoryKey)}: {DirectoryKey} names {config.LogDirs.Length} directories, but "
                    + $"a cluster of {count} nodes needs exactly one, in which each node has a subdirectory; set it with --data"
            );
        }
    }

    private static bool IsSet(BrokerConfig config, string key) =>
        config.Static.TryGetValue(key, out var setting) && setting.Origin is not (SingleNodeProfile.Origin or "--listen");

    private static int SelectFirstPort(IPAddress address, int requested, int count)
    {
        if (requested == 0)
        {
            return FreePorts.Find(address, 2 * count);
        }

        var last = requested + (2 * count) - 1;
        return last > ushort.MaxValue
                ? throw new StartupException(
                    $"{count} nodes need {2 * count} consecutive ports, which do not fit above {requested}; choose a lower port "
                        + "with --listen HOST:PORT"
                )
            : FreePorts.FindTaken(address, requested, 2 * count) is { } taken
                ? throw new StartupException(
                    $"port {taken} is in use, and {count} nodes need the ports {requested} to {last}; stop the process that "
                        + "uses it, or choose other ports with --listen HOST:PORT"
                )
            : requested;
    }
}
