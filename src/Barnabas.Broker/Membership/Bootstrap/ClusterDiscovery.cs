using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>
/// Discovers the cluster of a node without data by contacting the controllers. In the meantime, a node that is an initial voter opens a
/// temporary controller listener, on which it reports that it is empty. Owned by the caller that starts and stops the node.
/// </summary>
/// <param name="config">The node's configuration.</param>
/// <param name="transport">The transport for the temporary listener.</param>
/// <param name="controllerTransport">The transport for connections to controllers.</param>
/// <param name="threads">Runs the loops.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="randomness">The node's source of randomness.</param>
/// <param name="log">Logs what the node is waiting for.</param>
/// <param name="tls">The node's TLS settings, or null.</param>
/// <param name="sasl">The node's SASL settings, or null.</param>
internal sealed class ClusterDiscovery(
    BrokerConfig config,
    ITransport transport,
    ITransport controllerTransport,
    INodeThreads threads,
    IClock clock,
    Randomness randomness,
    OperatorLog log,
    TlsManager? tls,
    SaslManager? sasl
)
{
    // The reconnect backoff is short, because a new cluster's startup may wait this long after its last node starts listening.
    private const long MaxBackoffMs = 200;

    private readonly Loop _loop = new("join", threads.Control, clock);
    private ClusterIdLookup? _finder;
    private ClusterBootstrap? _bootstrap;
    private NetworkServer? _server;

    /// <summary>
    /// Returns whether the node lacks metadata and must contact the controllers first. A voter must do so even if CLUSTER_ID is set,
    /// because that variable cannot distinguish a first startup from a restart after disk loss.
    /// </summary>
    public static bool IsNeeded(BrokerConfig config, IDisk disk)
    {
        if (config.HasController && !config.HasPeers)
        {
            return false;
        }

        var isVoter = QuorumServers.GetBootstrapPeers(config).Count > 0;
        var lacksMetadata = IsFormatted(disk, config.MetadataLogDir)
            ? isVoter && !HasMetadataLog(disk, config.MetadataLogDir) && LogDirectory.WasUsed(disk, config.MetadataLogDir)
            : isVoter || !config.HasController || config.NewClusterId is null || config.LogDirs.Any(path => IsFormatted(disk, path));

        // Misconfigured directories skip discovery, so that opening them reports the error immediately.
        return lacksMetadata
            && RestoreMarker.Describe(disk, config.MetadataLogDir) is null
            && !config.LogDirs.Any(path => path != config.MetadataLogDir && HasMetadataLog(disk, path))
            && (ReadIdentity(config, disk)?.NodeId ?? config.NodeId) == config.NodeId;
    }

    /// <summary>Returns the damage of this node's metadata, if other nodes can replace it; otherwise null. Changes nothing.</summary>
    public static string? FindDamage(BrokerConfig config, IDisk disk, long nowMs)
    {
        if (
            !config.HasPeers
            || !config.IsHealingEnabled
            || ReadIdentity(disk, config.MetadataLogDir)?.NodeId != config.NodeId
            || !HasMetadataLog(disk, config.MetadataLogDir)
        )
        {
            return null;
        }

        using var dryRunDisk = new DryRunDisk(disk);
        try
        {
            return MetadataLoader.FindDamage(new MetadataLocation(dryRunDisk, config.MetadataLogDir, new(), _ => { }), nowMs);
        }
        catch (IOException)
        {
            // The error is reported when the directory is opened.
            return null;
        }
    }

    /// <summary>Polls the controllers without a timeout. <paramref name="found"/> runs on the control thread.</summary>
    /// <remarks>With a <paramref name="damage"/>, it runs once the node can discard its metadata without endangering a commit.</remarks>
    /// <exception cref="IOException">The controller listener cannot be bound.</exception>
    public void Start(IDisk disk, string? damage, Action<DiscoveredCluster> found)
    {
        var connections = new PeerConnectionPool(controllerTransport, _loop, randomness.Split(), $"{config.NodeId}")
        {
            Authentication = sasl?.ToControllers,
            Timeouts = new PeerTimeouts(MaxBackoffMs: MaxBackoffMs),
        };
        void Report(string message) => log.Warn("storage", message);
        var others = QuorumServers.GetBootstrapPeers(config);
        if (damage is not null && others.Count == 0 && config.HasController)
        {
            // A controller that was added later can be a voter too.
            others = [.. config.Controllers.Select(address => ((int?)null, address))];
        }

        var stored = ReadIdentity(config, disk)?.ClusterId;
        var expected = new ExpectedCluster(
            stored ?? config.NewClusterId,
            IsRequired: stored is not null || others is [{ Id: not null }, ..]
        )
        {
            HasPartitions = stored is not null && config.LogDirs.Any(path => HasPartitions(disk, path)),
            KeepsDirectoryId = IsFormatted(disk, config.MetadataLogDir),
            Damage = damage,
        };
        if (others.Count == 0)
        {
            // A broker, or a controller that is not an initial voter, only needs the cluster ID.
            _finder = new ClusterIdLookup(
                connections,
                config.Controllers,
                expected,
                message =>
                    Report(
                        config.HasController
                            ? $"{message}; to bootstrap a new cluster, each initial controller must list itself and the others"
                            : message
                    ),
                cluster => found(new DiscoveredCluster(cluster, IsNew: false))
            );
            _loop.Post(new ActionTask(_finder.Start));
            return;
        }

        var listener = config.Listeners.First(l => l.IsController);
        var bootstrap = _bootstrap = new ClusterBootstrap(
            connections,
            config.NodeId,
            listener.Advertised,
            others,
            expected,
            () => randomness.NextUuid().ToString(),
            Report,
            cluster => StopServer(() => found(cluster))
        );
        if (damage is null)
        {
            ReportEmpty(listener, bootstrap);
        }

        _loop.Post(new ActionTask(bootstrap.Start));
    }

    /// <summary>Cancels the discovery and frees the port; then runs <paramref name="stopped"/>.</summary>
    public void Stop(Action stopped) =>
        _loop.Post(
            new ActionTask(() =>
            {
                _finder?.Stop();
                _bootstrap?.Stop();
                StopServer(stopped);
            })
        );

    private static bool IsFormatted(IDisk disk, string path) => disk.FileExists(Path.Join(path, MetaProperties.FileName));

    private static bool HasMetadataLog(IDisk disk, string path) => disk.DirectoryExists(Path.Join(path, MetadataLog.DirectoryName));

    private static bool HasPartitions(IDisk disk, string path) =>
        ReadIdentity(disk, path) is not null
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

    private void ReportEmpty(ListenerConfig listener, ClusterBootstrap bootstrap)
    {
        var server = _server = new NetworkServer(transport, [new Loop("join-network", threads.Control, clock)], config.Network.Limits);
        var apis = new HandlerTable(ApiListeners.Controller)
            .Add(new SaslHandshakeHandler())
            .Add(new ApiVersionsHandler(() => FeatureView.Empty))
            .Add(new SaslAuthenticateHandler())
            .Add(new EmptyNodeHandler(config.NodeId, () => bootstrap.Empty));
        server.Listen(listener.Name, listener.Bind, apis, paused: true, tls?.Find(listener)).Sasl = sasl?.Find(listener);
        server.Resume();
    }

    private void StopServer(Action stopped)
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            server.Stop(stopped);
            server.AbortConnections();
        }
        else
        {
            stopped();
        }
    }
}
