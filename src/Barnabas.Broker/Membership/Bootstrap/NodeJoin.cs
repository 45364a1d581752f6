using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Finds out to which cluster a node without data belongs, where others have a say in that. Meanwhile a controller answers on its listener that it
/// is empty. Used by whoever starts and stops the node.
/// </summary>
/// <param name="config">The node's.</param>
/// <param name="wire">Carries what others ask.</param>
/// <param name="controllerWire">Carries what controllers are asked.</param>
/// <param name="threads">Run the loops.</param>
/// <param name="clock">Of every timeout.</param>
/// <param name="randomness">The node's.</param>
/// <param name="log">Told what keeps it waiting.</param>
/// <param name="tls">Protects the listener; null where nothing does.</param>
/// <param name="logins">How others log in here, and this node at theirs; null where nobody does.</param>
internal sealed class NodeJoin(
    BrokerConfig config, IWire wire, IWire controllerWire, INodeThreads threads, IClock clock, Randomness randomness, OperatorLog log,
    NodeTls? tls, NodeLogins? logins)
{
    // A first start of all nodes waits for this delay after the last one listens.
    private const long RetryMsMax = 200;

    private readonly Loop _loop = new("join", threads.Control, clock);
    private ClusterFinder? _finder;
    private ClusterFounding? _founding;
    private NetworkServer? _server;

    /// <summary>
    /// True for a node without metadata that has to contact the controllers first. CLUSTER_ID does not exempt a voter: the same variable is
    /// set at the first start and after the disk is lost.
    /// </summary>
    public static bool IsNeeded(BrokerConfig config, IDisk disk)
    {
        if (config.HasController && !config.HasPeers)
        {
            return false;
        }

        var isVoter = QuorumServers.Founders(config).Count > 0;
        var lacksMetadata = IsFormatted(disk, config.MetadataLogDir)
            ? isVoter && !HasMetadataLog(disk, config.MetadataLogDir) && LogDirectory.WasUsed(disk, config.MetadataLogDir)
            : isVoter || !config.HasController || config.NewClusterId is null || config.LogDirs.Any(path => IsFormatted(disk, path));

        // Directories that are misconfigured are reported immediately, when they are opened.
        return lacksMetadata && !config.LogDirs.Any(path => path != config.MetadataLogDir && HasMetadataLog(disk, path))
            && (ReadIdentity(config, disk)?.NodeId ?? config.NodeId) == config.NodeId;
    }

    /// <summary>Asks for as long as it takes; <paramref name="found"/> runs on the controller's thread.</summary>
    /// <exception cref="IOException">The controller's address cannot be used.</exception>
    public void Start(IDisk disk, Action<FoundCluster> found)
    {
        var links = new LinkLoop(controllerWire, _loop, randomness.Split(), $"{config.NodeId}")
        {
            Login = logins?.ToControllers, Times = new LinkTimes(RestMsMax: RetryMsMax),
        };
        void Report(string text) => log.Warn("storage", text);
        var others = QuorumServers.Founders(config);
        var stored = ReadIdentity(config, disk)?.ClusterId;
        var expected = new ExpectedCluster(stored ?? config.NewClusterId, IsRequired: stored is not null || others is [{ Id: not null }, ..])
        {
            HasPartitions = stored is not null && config.LogDirs.Any(path => HasPartitions(disk, path)),
            KeepsDirectoryId = IsFormatted(disk, config.MetadataLogDir),
        };
        if (others.Count == 0)
        {
            // A controller that nobody names as a voter is none before it is added.
            _finder = new ClusterFinder(
                links, config.Controllers, expected,
                text => Report(config.HasController ? $"{text}; a new cluster begins with the controllers that name each other and themselves" : text),
                cluster => found(new FoundCluster(cluster, IsNew: false)));
            _loop.Post(new ActionTask(_finder.Start));
            return;
        }

        var listener = config.Listeners.First(l => l.IsController);
        var founding = _founding = new ClusterFounding(
            links, config.NodeId, listener.Advertised, others, expected, () => randomness.NextUuid().ToString(), Report,
            cluster => StopServer(() => found(cluster)));
        var server = _server = new NetworkServer(wire, [new Loop("join-network", threads.Control, clock)], config.Network.Limits);
        var apis = new HandlerTable(ApiListeners.Controller)
            .Add(new SaslHandshakeHandler())
            .Add(new ApiVersionsHandler(() => FeatureView.Empty))
            .Add(new SaslAuthenticateHandler())
            .Add(new EmptyNodeHandler(config.NodeId, () => founding.Empty));
        server.Listen(listener.Name, listener.Bind, apis, paused: true, tls?.Of(listener)).Login = logins?.Of(listener);
        server.Resume();
        _loop.Post(new ActionTask(founding.Start));
    }

    /// <summary>Gives up, and frees the address; then <paramref name="stopped"/> runs.</summary>
    public void Stop(Action stopped) => _loop.Post(new ActionTask(() =>
    {
        _finder?.Stop();
        _founding?.Stop();
        StopServer(stopped);
    }));

    private static bool IsFormatted(IDisk disk, string path) => disk.FileExists(Path.Join(path, MetaProperties.FileName));

    private static bool HasMetadataLog(IDisk disk, string path) => disk.DirectoryExists(Path.Join(path, MetadataLog.DirectoryName));

    private static bool HasPartitions(IDisk disk, string path) => ReadIdentity(disk, path) is not null
        && disk.List(path).Any(entry => entry.IsDirectory && TopicPartition.TryParse(entry.Name, out _));

    private static MetaProperties? ReadIdentity(BrokerConfig config, IDisk disk) =>
        config.LogDirs.Prepend(config.MetadataLogDir).Select(path => ReadIdentity(disk, path)).FirstOrDefault(meta => meta is not null);

    private static MetaProperties? ReadIdentity(IDisk disk, string path)
    {
        try
        {
            return MetaProperties.Read(disk, path);
        }
        catch (Exception e) when (e is IOException or LogDirectoryException)
        {
            // NodeStorage reports the directory when it opens it.
            return null;
        }
    }

    private void StopServer(Action stopped)
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            server.Stop(stopped);
            server.Cut();
        }
        else
        {
            stopped();
        }
    }
}
