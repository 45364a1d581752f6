using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Node;

/// <summary>
/// The startup and shutdown order of a broker, a controller or a combined node, in production and in the simulator. It builds a
/// <see cref="NetworkStage"/>, a <see cref="MetadataStage"/> and a <see cref="BrokerStage"/>, and has no threads. Owned by the caller that
/// starts and stops it.
/// </summary>
internal sealed class NodeCore
{
    private readonly NodeDependencies _dependencies;
    private readonly NodeFailure _failure;
    private readonly NetworkStage _network;
    private BrokerConfig _config;

    // Each of these is null until the startup reaches it. The shutdown handles a startup that ended at any point.
    private ClusterDiscovery? _discovery;
    private DiscoveredCluster? _cluster;
    private string? _metadataDamage;
    private NodeDirectories? _directories;
    private MetadataStage? _metadata;
    private BrokerStage? _broker;
    private bool _isOpen,
        _isLeaving;

    public NodeCore(NodeDependencies dependencies)
    {
        _dependencies = dependencies;
        _config = dependencies.Config;
        _failure = new NodeFailure(dependencies.Failed);
        _network = new NetworkStage(dependencies);
    }

    public NodeListeners Network => _network.Listeners;

    public AuditLog Audit => _network.Audit;

    /// <inheritdoc cref="NetworkStage.Failures"/>
    public ContainedFailures ContainedFailures => _network.Failures;

    /// <summary>The keys and certificates, or null without TLS.</summary>
    public TlsManager? Tls => _network.Tls;

    /// <inheritdoc cref="NetworkStage.Sasl"/>
    public SaslManager? Sasl => _network.Sasl;

    public IClock Clock => _dependencies.Clock;

    /// <summary>Available once <see cref="Load"/> has returned.</summary>
    public MetadataStage Metadata => _metadata!;

    /// <summary>Null until the startup opens the logs, and on a node without the broker role. Any thread may read it.</summary>
    public BrokerStage? Broker => Volatile.Read(ref _broker);

    /// <summary>The directories whose logs the shutdown has closed cleanly; empty until then.</summary>
    public IReadOnlyList<LogDirectory> CleanDirectories { get; private set; } = [];

    /// <summary>
    /// After the shutdown, an error if it has left records that only a shared journal has; otherwise null. Copying the segments, or
    /// starting another program on them, would miss those records.
    /// </summary>
    public IOException? ShutdownError =>
        Broker?.Logs.DirectoriesWithJournal.FirstOrDefault() is { } path
            ? new IOException(
                $"the shutdown could not empty the shared journal of {path}. Its records are kept; free some space or repair the disk, and "
                    + $"then start the broker or run 'barnabas log replay {path}'"
            )
            : null;

    /// <summary>The fatal failure of the node, or null. Any thread may read it.</summary>
    public Exception? Failure => _failure.Cause;

    /// <summary>
    /// Discovers the cluster of a node whose metadata is absent or damaged, waiting for other nodes without a timeout.
    /// <paramref name="joined"/> then runs on the control thread, and otherwise immediately.
    /// </summary>
    /// <exception cref="IOException">The controller listener cannot be bound.</exception>
    public void Join(Action joined)
    {
        _metadataDamage = ClusterDiscovery.FindDamage(_config, _dependencies.Disk, Clock.WallMs);
        if (_metadataDamage is not null)
        {
            _dependencies.Log.Warn("metadata", $"{_metadataDamage}. This node fetches the metadata again from the controllers");
        }
        else if (!ClusterDiscovery.IsNeeded(_config, _dependencies.Disk))
        {
            joined();
            return;
        }

        CreateWarnings().WarnIfNodeIsUnauthorized(MetadataImage.Empty);
        _discovery = new ClusterDiscovery(
            _config,
            _dependencies.Transport,
            _network.ControllerTransport,
            _dependencies.Threads,
            _dependencies.Clock,
            _dependencies.Randomness.Split(),
            _dependencies.Log,
            _network.Tls,
            _network.Sasl
        );
        _discovery.Start(_dependencies.Disk, _metadataDamage, cluster =>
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
        var config = _config = _config.WithBoundPorts(Network.BoundListeners);
        var voter = Network.VoterEndpoints;
        IReadOnlyList<HostAndPort> otherVoters = [];
        _directories = DataDirectoryOpener.Open(
            new DataDirectoryOptions(config, _dependencies.Disk, _dependencies.Clock, _dependencies.Randomness, voter, _dependencies.Log)
            {
                Cluster = _cluster,
                ForEach = _dependencies.ForEach,
                ValidateMetadata = directory =>
                {
                    // The first check has run without the directory's lock.
                    if (_metadataDamage is not null && ClusterDiscovery.FindDamage(config, _dependencies.Disk, Clock.WallMs) is { } damage)
                    {
                        new DamagedMetadata(_dependencies.Disk, directory.Path).SetAside(damage);
                    }

                    otherVoters = MetadataLogOpener.Validate(config, directory, _dependencies.Disk, voter, _dependencies.Clock);
                },
            }
        );
        if (!config.HasPeers && otherVoters.Count > 0)
        {
            // The other controllers appear only in the metadata log, not in the configuration.
            _config = config.WithControllers(otherVoters);
        }

        _metadata = new MetadataStage(
            _dependencies,
            _config,
            _network,
            _directories,
            _failure,
            () => Broker?.Logs,
            joinsVoters: _cluster?.AutoJoin == true
        );
        var warnings = CreateWarnings();
        var node = _metadata.Driver.Node;
        if (_discovery is null)
        {
            warnings.WarnIfNodeIsUnauthorized(node.Replica.Images.Latest);
        }

        warnings.WarnIfClientsAreLockedOut(node);

        // Other nodes and tools can reach the controller from here on. Requests that need a leader are rejected until there is one.
        Network.OpenController();
    }

    /// <summary>
    /// Runs the startup steps that follow <see cref="Load"/>. Whether or not they succeed, the node must be stopped later.
    /// </summary>
    /// <param name="ended">Called when the listeners accept clients, or when the node has a <see cref="Failure"/>.</param>
    /// <param name="watcher">Receives every metadata change from the time at which the logs are opened.</param>
    public void Start(Action ended, IMetadataSubscriber? watcher = null)
    {
        var metadata = Metadata;
        var checks = Metadata.DirectoryChecks;
        Action<Action>[] steps;
        if (!_config.HasBroker)
        {
            steps = [metadata.StartQuorum, metadata.RegisterController, OpenControllerOnly];
        }
        else if (_dependencies.UnfencesAfterOpeningLogs || _config.HasPeers)
        {
            steps =
            [
                metadata.StartQuorum,
                checks.Validate,
                metadata.RegisterController,
                checks.ReportReplicasBeforeRegistration,
                done => checks.HandOverSyncedLogs(metadata.Live, done),
                metadata.RegisterBroker,
                metadata.AwaitRegistration,
                checks.ReportReplicas,
                OpenLogs,
                done => checks.RecordStartup(metadata.Lifecycle, done),
                metadata.Unfence,
                done => _broker!.AwaitReplicas(done),
                OpenBroker,
            ];
        }
        else
        {
            // A single node is unfenced first, so that its partitions open as leaders. No client can reach it before the last step.
            steps =
            [
                metadata.StartQuorum,
                checks.Validate,
                metadata.RegisterController,
                metadata.RegisterBroker,
                metadata.Unfence,
                OpenLogs,
                OpenBroker,
            ];
        }

        AsyncSteps.RunInSequence([.. steps.Select(_failure.SkipAfterFailure)], ended);

        void OpenLogs(Action done)
        {
            var broker = new BrokerStage(_dependencies, _network, metadata, _failure);
            Volatile.Write(ref _broker, broker);
            broker.OpenLogs(watcher, done);
        }

        void OpenControllerOnly(Action done)
        {
            if (watcher is not null)
            {
                metadata.Driver.Post(() => metadata.Driver.Publisher.SubscribeToChanges(watcher));
            }

            _dependencies.Opening(this);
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
    /// <paramref name="stopped"/> runs on a thread that may block. Use <see cref="NodeListeners.AbortConnections"/> to stop waiting for
    /// clients.
    /// </summary>
    public void Stop(Action stopped) =>
        AsyncSteps.RunInSequence(
            // In a cluster, clients are served until leadership has moved. A single node stops the network first, because giving up
            // leadership would only make client requests fail.
            _config.HasPeers
            || _metadata?.Driver.HasOtherVoters == true
                ? [StopDiscovery, Leave, StopHealing, StopNetwork, CloseLogs, StopMetadata, Audit.Close]
                : [StopDiscovery, StopHealing, StopNetwork, Leave, CloseLogs, StopMetadata, Audit.Close],
            () =>
            {
                _network.StopCredentialRefresh();
                CloseDirectories();
                stopped();
            }
        );

    private AuthorizationWarnings CreateWarnings() => new(_config, _dependencies.Log, _network.Tls, _network.Sasl);

    private void OpenBroker(Action done)
    {
        _broker!.RegisterHandlers(Network.BrokerApis);
        _dependencies.Opening(this);
        Network.Open();
        _broker.Healing.Open();
        if (_config.HasConsole)
        {
            _broker.Statistics.StartSampling();
        }

        _isOpen = true;
        done();
    }

    private void StopDiscovery(Action done)
    {
        if (_discovery is not null && _cluster is null)
        {
            _discovery.Stop(done);
        }
        else
        {
            done();
        }
    }

    private void StopHealing(Action done)
    {
        if (_broker is null)
        {
            done();
        }
        else
        {
            _broker.Healing.Close(done);
        }
    }

    // The coordinators stop at the same time: a request in flight may be a JoinGroup that waits for members that can no longer connect.
    private void StopNetwork(Action done)
    {
        Network.Stop(done);
        _broker?.StopFeatures();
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
            CleanDirectories = clean;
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
            Metadata.Directories.CloseClean(CleanDirectories, Metadata.Lifecycle.BrokerEpoch, (directory, e) =>
                _dependencies.Log.Warn(
                    "broker",
                    $"cannot write the clean shutdown marker to {directory.Path}; it will be recovered at the next startup: {e.Message}"
                )
            );
        }

        _directories?.Dispose();
    }
}
