using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Raft.ControllerRuntime;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Topics;

namespace Barnabas.Broker.Node;

/// <summary>
/// The second stage of a node, which every role has: the metadata log, the controller, and the registration with the active controller.
/// Owned by the caller that starts and stops the node; the startup steps continue on the metadata loop.
/// </summary>
internal sealed class MetadataStage
{
    private readonly NodeDependencies _dependencies;
    private readonly NetworkStage _network;
    private readonly NodeFailure _failure;
    private readonly Func<LogManager?> _getLogs;
    private bool _hasWarnedAboutSecrets;

    /// <summary>Loads the metadata log and registers the controller's handlers. Blocks, and leaves nothing to stop if it throws.</summary>
    /// <param name="dependencies">The node's platform.</param>
    /// <param name="config">The configuration with the bound ports and the known voters.</param>
    /// <param name="network">The first stage, with its listeners bound.</param>
    /// <param name="directories">The open data directories.</param>
    /// <param name="failure">Receives fatal failures.</param>
    /// <param name="getLogs">Returns the partition logs, or null until the broker stage exists. Called on any thread.</param>
    /// <param name="joinsVoters">Whether cluster discovery decided that this controller adds itself to the voters.</param>
    public MetadataStage(
        NodeDependencies dependencies,
        BrokerConfig config,
        NetworkStage network,
        NodeDirectories directories,
        NodeFailure failure,
        Func<LogManager?> getLogs,
        bool joinsVoters
    )
    {
        _dependencies = dependencies;
        _network = network;
        _failure = failure;
        _getLogs = getLogs;
        Config = config;
        Directories = directories;
        Live = new LiveConfig(config, dependencies.LogOverrides) { Changed = OnConfigChanged };
        var settings = ControllerSettingsFactory.Create(
            config,
            Live,
            dependencies.Randomness.Split(),
            ClusterId,
            dependencies.Randomness.NextUuid()
        ) with
        {
            ValidateCapacity = CheckCapacity,
            Warn = warning => dependencies.Log.Warn("metadata", warning),
            GetPartitionAccount = network.Listeners.Quotas.GetMutationAccount,
            IgnoresNameCase = directories.Logs.DefaultIfEmpty(directories.Metadata).Any(directory => directory.IgnoresCase),
            IsReservedName = dependencies.Disk.IsReservedName,
        };
        Driver = CreateDriver(settings, joinsVoters);
        var authorizer = !config.Authorization.IsEnabled
            ? null
            : new Authorizer(
                config.Authorization.Settings,
                config.Authorization.IsShadow,
                network.Audit,
                () => Driver.Publisher.Image,
                () => Live.Broker
            );
        Controller = ControllerChannel.Routed(Driver, config.NodeId, authorizer);
        Lifecycle = new BrokerLifecycle(
            config.NodeId,
            Controller,
            Driver,
            config.Quorum.BrokerHeartbeatIntervalMs,
            isSingleNode: !config.HasPeers,
            sessionTimeoutMs: config.Quorum.BrokerSessionTimeoutMs
        );
        Driver.OnOtherVoterAdded = Lifecycle.OnOtherVoterAdded;
        Driver.OnLeaderElected = Lifecycle.OnControllerElected;
        Registration = new NodeRegistration(config, directories, Driver, Controller, Lifecycle, dependencies.Log);
        SubscribeToMetadata(authorizer);
        MetadataLogOpener.Load(Driver);

        // A decision only reads immutable images, so the controller continues after one has thrown.
        Driver.Node.Controller.Failed = exception =>
            network.Failures.Report(FailureKind.Coordinator, $"{TopicNames.ClusterMetadata}-0", exception);
        DirectoryChecks = new StartupDirectoryChecks(dependencies, config, directories, Driver, failure, CreateDirectoryReports);
        Admin = new AdminContext(config.NodeId, ClusterId, Driver, Controller, () => Live.Broker, WhenApplied)
        {
            Authorizer = authorizer,
            Audit = network.Audit,
            ValidateCertificates = network.Tls is { } tls ? tls.Validate : null,
        };
        ApiHandlers.Register(network.Listeners.ControllerApis, Admin with { Controller = ControllerChannel.Local(Driver, authorizer) });
    }

    /// <summary>The configuration at startup, without dynamic changes.</summary>
    public BrokerConfig Config { get; }

    public LiveConfig Live { get; }

    public NodeDirectories Directories { get; }

    public string ClusterId => Directories.Metadata.Meta.ClusterId;

    public QuorumDriver Driver { get; }

    /// <summary>The channel to the active controller, on this node or another.</summary>
    public ControllerChannel Controller { get; }

    public BrokerLifecycle Lifecycle { get; }

    public NodeRegistration Registration { get; }

    public StartupDirectoryChecks DirectoryChecks { get; }

    public AdminContext Admin { get; }

    /// <summary>Starts Raft. <paramref name="done"/> runs when committed metadata is available, or when the node fails.</summary>
    public void StartQuorum(Action done)
    {
        var complete = _failure.CompleteOnFailure(done);
        Driver.Start(() =>
        {
            Admin.Authorizer?.CompleteInitialLoad();
            complete();
        });
    }

    public void RegisterController(Action done) =>
        Registration.RegisterController(_network.Listeners.ControllerEndpoints, _failure.RecordThen(done));

    public void RegisterBroker(Action done) => Registration.RegisterBroker(_network.Listeners.BrokerEndpoints, _failure.RecordThen(done));

    /// <summary>
    /// Waits until the local metadata log has applied and synced this broker's registration. Opening the logs treats partitions that the
    /// metadata lacks as stray, so the metadata must include everything that existed before this startup.
    /// </summary>
    public void AwaitRegistration(Action done)
    {
        const long PollIntervalMs = 5;
        var epoch = Lifecycle.BrokerEpoch;
        Driver.Post(Poll);

        void Poll()
        {
            var hasCaughtUp = Driver.Publisher.Image.Brokers.Find(Config.NodeId)?.Epoch >= epoch && Driver.Node.Raft.StoredOffset > epoch;
            if (hasCaughtUp || _failure.Cause is not null)
            {
                done();
            }
            else
            {
                new LoopTimer(Driver.Loop, Poll).Set(PollIntervalMs);
            }
        }
    }

    public void Unfence(Action done) =>
        Registration.Unfence(error =>
        {
            foreach (var warning in SupportedFeatures.GetWarnings(Driver.Publisher.Image, Config.Authorization.IsEnabled))
            {
                _dependencies.Log.Warn("metadata", warning);
            }

            _failure.RecordThen(done)(error);
        });

    public DirectoryReporter CreateDirectoryReports() =>
        new(Config.NodeId, Directories.Logs, Lifecycle, Controller, path => Live.Broker.IsCordoned(path));

    /// <summary>Stops Raft and closes the metadata log, if <see cref="StartQuorum"/> has run.</summary>
    public void Stop(Action done)
    {
        if (Driver.Status == QuorumStatus.None)
        {
            done();
            return;
        }

        Controller.Close();
        Driver.Stop(done);
    }

    private QuorumDriver CreateDriver(ControllerSettings settings, bool joinsVoters)
    {
        var node = MetadataLogOpener.CreateNodeDependencies(
            Config,
            Directories.Metadata,
            _dependencies.Disk,
            _network.Listeners.VoterEndpoints,
            settings,
            _dependencies.LogOverrides
        ) with
        {
            DataDirectories = Config.HasBroker ? Directories.Logs : [],
            Report = message => _dependencies.Log.Warn("metadata", message),
        };

        // A single node can gain peers later if it has a controller listener.
        var quorum = Config.Quorum;
        var peers =
            !Config.HasPeers && _network.Listeners.ControllerEndpoints.Count == 0
                ? null
                : new QuorumPeers(
                    _network.ControllerTransport,
                    _dependencies.Randomness.Split(),
                    ClusterId,
                    Config.Controllers,
                    quorum.FetchTimeoutMs,
                    quorum.RetryBackoffMs
                )
                {
                    BrokerTransport = _network.BrokerTransport,
                    Credentials = _network.Sasl?.ToControllers,
                    RequestTimeoutMs = quorum.RequestTimeoutMs,
                    InterBrokerListener = new ReplicationConfig(Config).Listener,
                    AutoJoin = Config.HasController && quorum.AutoJoin,
                    JoinsOnce = Config.HasController && joinsVoters,
                };
        return new QuorumDriver(
            new QuorumDriverDependencies(
                node,
                _dependencies.Threads.Control,
                _dependencies.Threads.Background,
                _dependencies.Clock,
                _failure.Set
            )
            {
                Peers = peers,
            }
        );
    }

    private void SubscribeToMetadata(Authorizer? authorizer)
    {
        var publisher = Driver.Publisher;
        var listeners = _network.Listeners;
        if (_network.Sasl is { } sasl)
        {
            sasl.Metadata = publisher;
            sasl.ClusterId = ClusterId;
        }

        publisher.Subscribe(Live);
        publisher.Subscribe(listeners.Quotas);
        if (authorizer is not null)
        {
            publisher.Subscribe(authorizer);
            listeners.BrokerApis.Authorizer = authorizer;
            listeners.ControllerApis.Authorizer = authorizer;
        }
    }

    private void OnConfigChanged(BrokerConfig config)
    {
        if (
            !_hasWarnedAboutSecrets
            && config.Dynamic.Keys.Concat(config.DynamicDefault.Keys).FirstOrDefault(ConfigLoader.IsSecret) is { } secret
        )
        {
            _hasWarnedAboutSecrets = true;
            _dependencies.Log.Warn(
                "config",
                $"{secret} was set dynamically, so it is readable in the metadata log of every node; prefer setting it in a file"
            );
        }

        foreach (var conflict in config.IgnoredConflicts)
        {
            _dependencies.Log.Warn("config", $"ignoring a dynamic setting on this node: {conflict.Message}");
        }

        _network.Reconfigure(config);
    }

    private ApiError CheckCapacity(int newPartitions) =>
        _dependencies.CheckProcessCapacity(newPartitions) is { IsNone: false } error
            ? error
            : _getLogs()?.CheckFreeSpace() ?? ApiError.None;

    // Until the logs are open, this broker has no replicas that could lag behind the metadata.
    private void WhenApplied(long offset, IReadOnlySet<string>? topics, Action done)
    {
        if (_getLogs() is { } logs)
        {
            logs.Replicas.WhenApplied(offset, topics, done);
        }
        else
        {
            done();
        }
    }
}
