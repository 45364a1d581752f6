using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Node;

/// <summary>
/// The startup and shutdown order of a broker, a controller or a combined node, in production and in the simulator. It builds a
/// <see cref="NetworkStage"/>, a <see cref="MetadataStage"/> and a <see cref="BrokerStage"/>, and has no threads. Owned by the caller that
/// starts and stops it.
/// </summary>
internal sealed class NodeCore
{
    private readonly NodeCoreSetup _setup;
    private readonly NodeFailure _failure;
    private readonly NetworkStage _network;
    private BrokerConfig _config;

    // Each of these is null until the startup reaches it. The shutdown handles a startup that ended at any point.
    private NodeJoin? _join;
    private FoundCluster? _cluster;
    private NodeDirectories? _directories;
    private MetadataStage? _metadata;
    private BrokerStage? _broker;
    private bool _isOpen, _isLeaving;

    public NodeCore(NodeCoreSetup setup)
    {
        (_setup, _config) = (setup, setup.Config);
        _failure = new NodeFailure(setup.Failed);
        StoredConfigCheck.CheckNewNode(_config, setup.Disk);
        _network = new NetworkStage(setup);
    }

    public NodeNetwork Network => _network.Listeners;

    public AuditLog Audit => _network.Audit;

    /// <summary>When each trusted CA was last used by a peer; null if the node does not use TLS.</summary>
    public AuthorityUses? Authorities => _network.Tls?.Uses;

    /// <summary>Available once <see cref="Load"/> has returned.</summary>
    public MetadataStage Metadata => _metadata!;

    /// <summary>Null until the startup opens the logs, and on a node without the broker role. Any thread may read it.</summary>
    public BrokerStage? Broker => Volatile.Read(ref _broker);

    /// <summary>The directories whose logs the shutdown has closed cleanly; empty until then.</summary>
    public IReadOnlyList<LogDirectory> Clean { get; private set; } = [];

    /// <summary>The fatal failure of the node, or null. Any thread may read it.</summary>
    public Exception? Failure => _failure.Cause;

    /// <summary>
    /// Discovers the cluster of a node that has no data yet, waiting for other nodes without a timeout; <paramref name="joined"/> then runs
    /// on the controller's thread. For any other node it runs immediately.
    /// </summary>
    /// <exception cref="IOException">The controller listener cannot be bound.</exception>
    public void Join(Action joined)
    {
        if (!NodeJoin.IsNeeded(_config, _setup.Disk))
        {
            joined();
            return;
        }

        CreateWarnings().WarnIfNodeIsUnauthorized(MetadataImage.Empty);
        _join = new NodeJoin(
            _config, _setup.Wire, _network.ControllerWire, _setup.Threads, _setup.Clock, _setup.Randomness.Split(), _setup.Log,
            _network.Tls, _network.Sasl);
        _join.Start(_setup.Disk, cluster =>
        {
            _cluster = cluster;
            joined();
        });
    }

    /// <summary>
    /// Binds the listeners, opens the data directories (formatting empty ones), loads the metadata and opens the controller listener.
    /// Blocks. If it throws, the node must still be stopped.
    /// </summary>
    /// <exception cref="StartupException">The configuration or the stored data prevents the startup.</exception>
    /// <exception cref="IOException">A disk failed, or a listener cannot be bound.</exception>
    public void Load()
    {
        Network.Bind();
        var (config, voter) = (_config = _config.Bound(Network.Opened), Network.Voter);
        IReadOnlyList<HostAndPort> otherVoters = [];
        _directories = NodeStorage.Open(new NodeStorageSetup(config, _setup.Disk, _setup.Clock, _setup.Randomness, voter, _setup.Log)
        {
            Cluster = _cluster,
            JudgeMetadata = directory => otherVoters = NodeMetadata.Judge(config, directory, _setup.Disk, voter, _setup.Clock),
        });
        if (!config.HasPeers && otherVoters.Count > 0)
        {
            // The other controllers appear only in the metadata log, not in the configuration.
            _config = config.Beside(otherVoters);
        }

        _metadata = new MetadataStage(
            _setup, _config, _network, _directories, _failure, () => Broker?.Logs, joinsVoters: _cluster?.AddsItself == true);
        var (warnings, node) = (CreateWarnings(), _metadata.Driver.Node);
        if (_join is null)
        {
            warnings.WarnIfNodeIsUnauthorized(node.Replica.Images.Latest);
        }

        warnings.WarnIfClientsAreLockedOut(node);

        // Other nodes and tools can reach the controller from here on. Requests that need a leader are rejected until there is one.
        Network.OpenController();
    }

    /// <summary>Runs the startup steps that follow <see cref="Load"/>. Whether or not they succeed, the node must be stopped later.</summary>
    /// <param name="ended">Called when the listeners accept clients, or when the node has a <see cref="Failure"/>.</param>
    /// <param name="traffic">Where handlers count traffic per topic; null if metrics are not served.</param>
    /// <param name="watcher">Receives every metadata change from the time at which the logs are opened.</param>
    public void Start(Action ended, BrokerTraffic? traffic = null, IMetadataSubscriber? watcher = null)
    {
        var (metadata, checks) = (Metadata, Metadata.DirectoryChecks);
        Action<Action>[] steps;
        if (!_config.HasBroker)
        {
            steps = [metadata.StartQuorum, metadata.RegisterController, OpenControllerOnly];
        }
        else if (_setup.LeadsLate || _config.HasPeers)
        {
            steps =
            [
                metadata.StartQuorum, checks.Validate, metadata.RegisterController, metadata.RegisterBroker, metadata.AwaitRegistration,
                checks.MarkOutdatedReplicas, OpenLogs, done => checks.RecordStartup(metadata.Lifecycle, done), metadata.Unfence,
                done => _broker!.AwaitReplicas(done), OpenBroker,
            ];
        }
        else
        {
            // A single node is unfenced first, so that its partitions open as leaders. No client can reach it before the last step.
            steps =
            [
                metadata.StartQuorum, checks.Validate, metadata.RegisterController, metadata.RegisterBroker, metadata.Unfence, OpenLogs,
                OpenBroker,
            ];
        }

        Steps.InTurn([.. steps.Select(_failure.SkipAfterFailure)], ended);

        void OpenLogs(Action done)
        {
            var broker = new BrokerStage(_setup, _network, metadata, _failure, traffic);
            Volatile.Write(ref _broker, broker);
            broker.OpenLogs(watcher, done);
        }

        void OpenControllerOnly(Action done)
        {
            if (watcher is not null)
            {
                metadata.Driver.Post(() => metadata.Driver.Publisher.SubscribeToChanges(watcher));
            }

            _setup.Opening(this);
            _isOpen = true;
            done();
        }
    }

    /// <summary>
    /// Fails the node for an external reason. The shutdown then skips the controlled shutdown and leaves the logs to be recovered. Any
    /// thread may call it.
    /// </summary>
    public void Abandon(Exception cause) => _failure.Set(cause);

    /// <summary>
    /// Moves leadership to other brokers and serves clients until then. <see cref="Stop"/> includes this step. Nodes that stop together
    /// each call it first, because the last ones would otherwise find no controller.
    /// </summary>
    public void Leave(Action left)
    {
        if (!_isOpen || _isLeaving || _broker is null || Failure is not null)
        {
            left();
            return;
        }

        _isLeaving = true;
        _broker.TransferLeadership(left);
    }

    /// <summary>
    /// Shuts down from any point of the startup: completes the requests in flight, flushes, and writes the clean shutdown markers last.
    /// <paramref name="stopped"/> runs on a thread that may block. Use <see cref="NodeNetwork.Cut"/> to stop waiting for clients.
    /// </summary>
    public void Stop(Action stopped) => Steps.InTurn(

        // In a cluster, clients are served until leadership has moved. On a single node, leaving first would only reject them earlier.
        _config.HasPeers || _metadata?.Driver.HasCompany == true
            ? [StopJoin, Leave, StopNetwork, CloseLogs, StopMetadata, Audit.Close]
            : [StopJoin, StopNetwork, Leave, CloseLogs, StopMetadata, Audit.Close],
        () =>
        {
            _network.StopCredentialRefresh();
            CloseDirectories();
            stopped();
        });

    private AuthorizationWarnings CreateWarnings() => new(_config, _setup.Log, _network.Tls, _network.Sasl);

    private void OpenBroker(Action done)
    {
        _broker!.RegisterHandlers(Network.BrokerApis);
        _setup.Opening(this);
        Network.Open();
        _isOpen = true;
        done();
    }

    private void StopJoin(Action done)
    {
        if (_join is not null && _cluster is null)
        {
            _join.Stop(done);
        }
        else
        {
            done();
        }
    }

    // The coordinators stop at the same time: a request in flight may be a JoinGroup that waits for members that can no longer connect.
    private void StopNetwork(Action done)
    {
        Network.Stop(done);
        _broker?.StopCoordinators();
    }

    private void CloseLogs(Action done)
    {
        if (_broker is null)
        {
            done();
            return;
        }

        _broker.CloseLogs(clean =>
        {
            Clean = clean;
            done();
        });
    }

    private void StopMetadata(Action done)
    {
        if (_metadata is null)
        {
            done();
        }
        else
        {
            _metadata.Stop(done);
        }
    }

    private void CloseDirectories()
    {
        if (_isOpen && _config.HasBroker && Failure is null)
        {
            Metadata.Directories.CloseClean(Clean, Metadata.Lifecycle.BrokerEpoch, (directory, e) => _setup.Log.Warn(
                "broker", $"cannot write the clean shutdown marker to {directory.Path}; it will be recovered at the next startup: {e.Message}"));
        }

        _directories?.Dispose();
    }
}
