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
/// Discovers the cluster of a node without data by contacting the controllers. In the meantime, a controller responds on its listener that
/// it is empty. Owned by the caller that starts and stops the node.
/// </summary>
/// <param name="config">The node's configuration.</param>
/// <param name="wire">The transport for the temporary listener.</param>
/// <param name="controllerWire">The transport for connections to controllers.</param>
/// <param name="threads">Runs the loops.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="randomness">The node's source of randomness.</param>
/// <param name="log">Logs what the node is waiting for.</param>
/// <param name="tls">The node's TLS settings, or null.</param>
/// <param name="logins">The node's SASL settings, or null.</param>
internal sealed class NodeJoin(
    BrokerConfig config, IWire wire, IWire controllerWire, INodeThreads threads, IClock clock, Randomness randomness, OperatorLog log,
    NodeTls? tls, NodeLogins? logins)
{
    // The reconnect backoff is short, because it delays a cluster's first startup after the last node listens.
    private const long RetryMsMax = 200;

    private readonly Loop _loop = new("join", threads.Control, clock);
    private ClusterFinder? _finder;
    private ClusterFounding? _founding;
    private NetworkServer? _server;

    /// <summary>
    /// Returns whether the node lacks metadata and must contact the controllers first. CLUSTER_ID does not exempt a voter: the same
    /// variable is set at the first startup and after the disk is lost.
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

        // Misconfigured directories skip discovery, so that opening them reports the error immediately.
        return lacksMetadata && !config.LogDirs.Any(path => path != config.MetadataLogDir && HasMetadataLog(disk, path))
            && (ReadIdentity(config, disk)?.NodeId ?? config.NodeId) == config.NodeId;
    }

    /// <summary>Polls the controllers without a timeout. <paramref name="found"/> runs on the control thread.</summary>
    /// <exception cref="IOException">The controller listener cannot be bound.</exception>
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
            // A broker, or a controller that is not an initial voter, only needs the cluster ID.
            _finder = new ClusterFinder(
                links, config.Controllers, expected,
                text => Report(config.HasController ? $"{text}; to bootstrap a new cluster, each initial controller must list itself and the others" : text),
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

    /// <summary>Cancels the discovery and frees the port; then runs <paramref name="stopped"/>.</summary>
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
            // The error is reported when the directory is opened.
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
