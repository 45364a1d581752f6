using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Budgets;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Config;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Features;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Healing;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Metrics.Lag;
using Barnabas.Broker.Metrics.Statistics;
using Barnabas.Broker.Mirroring;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Schedules;
using Barnabas.Broker.Schemas;
using Barnabas.Broker.Schemas.Validation;
using Barnabas.Broker.Shares;
using Barnabas.Broker.Tiering;
using Barnabas.Broker.Traffic;
using Barnabas.Broker.Writing;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Node;

/// <summary>
/// The last stage of a node with the broker role: partition logs, replication, coordinators and the handlers for clients. Immutable; each
/// member is owned by its own loops.
/// </summary>
internal sealed class BrokerStage
{
    private readonly MetadataStage _metadata;
    private readonly DirectoryReporter _reports;
    private readonly BrokerContext _broker;
    private readonly BrokerFeature[] _features;
    private readonly BrokerTraffic _traffic;
    private readonly BrokerConnections _connections;
    private readonly AutoTopicCreator _autoTopics;
    private readonly FetchSessionCache _fetchSessions;
    private readonly BrokerReplication _replication;
    private readonly BrokerMirrors _mirrors;
    private readonly BackgroundReader _backgroundReader;
    private readonly ContainedFailures _failures;

    /// <summary>Connections to other brokers for metrics, separate so that a slow read does not delay transactions.</summary>
    private readonly BrokerConnections _metricsConnections;

    /// <summary>
    /// Creates the components without opening a log, so that the coordinators and replication are subscribed before the first replica
    /// appears.
    /// </summary>
    public BrokerStage(NodeDependencies dependencies, NetworkStage network, MetadataStage metadata, NodeFailure failure)
    {
        var config = metadata.Config;
        var lifecycle = metadata.Lifecycle;
        var threads = dependencies.Threads;
        var clock = dependencies.Clock;
        var random = dependencies.Randomness;
        _metadata = metadata;
        _failures = network.Failures;
        _reports = metadata.CreateDirectoryReports();
        Conditions = new ConditionHistory(config.NodeId, clock, list =>
        {
            Array.ForEach(_features!, each => each.ListConditions(list));
            list.AddRange(Logs!.ListKeptTails().Select(tail => TruncationReports.Describe(config.NodeId, tail)));
        });
        Logs = new LogManager(
            new LogManagerDependencies(
                metadata.Directories,
                metadata.Live,
                metadata.Driver.Publisher,
                threads,
                network.Listeners.Loops,
                clock,
                random.Split(),
                lifecycle.ReportOffline,
                _reports.Assign,
                dependencies.Log,
                failure.Set,
                _failures,
                dependencies.LogOverrides
            )
            {
                IncarnationId = metadata.Driver.Dependencies.Node.Controller.IncarnationId,
                PreviousIncarnationId = metadata.Registration.PreviousIncarnationId,
                Conditions = Conditions,
                EarlierFailures = metadata.DirectoryChecks.DiskFailures,
            }
        );

        var listener = new ReplicationConfig(config).Listener;
        HostAndPort? FindAddress(int brokerId) =>
            metadata.Driver.Publisher.Image.Brokers.Find(brokerId)?.FindEndpoint(listener) is { } endpoint
                ? new HostAndPort(endpoint.Host, endpoint.Port)
                : null;
        PeerConnectionPool CreatePeers(string loopName, string clientId, Randomness randomness) =>
            new(network.BrokerTransport, new Loop(loopName, threads.Io[0], clock), randomness, clientId)
            {
                Authentication = network.Sasl?.ToBrokers,
            };
        var peerRandom = random.Split();
        var peers = CreatePeers("coordinator-requests", $"broker-{config.NodeId}-coordinators", peerRandom);
        string CreateClientId(string purpose) =>
            BrokerClientId.Create(config.NodeId, purpose, metadata.Driver.Dependencies.Node.Controller.IncarnationId);
        var letterPeers = new PeerConnectionPool(peers.Transport, peers.Loop, peerRandom, CreateClientId(BrokerClientId.DeadLetters))
        {
            Authentication = peers.Authentication,
        };
        BrokerConnections CreateConnections() => new(peers, FindAddress);
        var admin = metadata.Admin;
        var featureRandom = random.Split();
        _broker = new BrokerContext(config, metadata.Live, metadata.Driver.Publisher, Logs.Replicas, threads, clock, dependencies.Log);
        _traffic = new BrokerTraffic(hasMetrics: config.HttpListen is not null);
        _connections = CreateConnections();
        _metricsConnections = CreateConnections();
        _autoTopics = new AutoTopicCreator(admin.Controller, admin.Quorum, () => metadata.Live.Broker, admin.WhenPartitionsReady)
        {
            OnAttempt = new TopicCreationWarnings(dependencies.Log, () => metadata.Live.Broker).Record,
        };
        var coldLoops = CreateRequestLoops("fetch-cold", 4, _broker.Threads.Reading);
        var readAheadLoops = CreateRequestLoops("read-ahead", INodeThreads.ReadingThreads - coldLoops.Length, _broker.Threads.Reading);
        _backgroundReader = new BackgroundReader(
            new ColdReads(coldLoops, readAheadLoops, clock, dependencies.MemoryBytes, dependencies.ColdPages)
        );

        var inheritedState = new InheritedStateFile(dependencies.Disk, Logs.Directories.All, _broker.Log);
        Budgets = new BrokerBudgets(_broker, inheritedState, dependencies.MemoryBytes, dependencies.IsLowOnMemory, Conditions);
        Coordinators = new BrokerCoordinators(
            _broker,
            new()
            {
                Controller = admin.Controller,
                AutoTopics = _autoTopics,
                BrokerEpoch = () => lifecycle.BrokerEpoch,
                Randomness = featureRandom.Split(),
                Budgets = Budgets,
                HasValidSession = () => lifecycle.HasValidSession,
                Brokers = _connections,
                ShareStateBrokers = CreateConnections(),
            }
        );
        Shares = new BrokerShares(
            _broker,
            new()
            {
                State = Coordinators.ShareState,
                SessionBudget = Budgets[ClientStateKind.ShareSessions],
                BackgroundReader = _backgroundReader,
                AutoTopics = _autoTopics,
                HasValidSession = () => lifecycle.HasValidSession,
                DeadLetterProducer = CreateProducer(new(letterPeers, FindAddress)),
                Failures = _failures,
            }
        );
        Statistics = new BrokerStatistics(
            new StatisticsSources(
                network.Listeners.Clients,
                Logs.Replicas.Table,
                Coordinators.Groups,
                _traffic,
                new RemoteLeaders(_metricsConnections),
                threads.Background,
                clock,
                dependencies.Log,
                _failures,
                Conditions
            )
        );
        _replication = new BrokerReplication(
            _broker,
            new()
            {
                Controller = admin.Controller,
                BrokerEpoch = () => lifecycle.BrokerEpoch,
                Randomness = featureRandom.Split(),
                Transport = network.BrokerTransport,
                Credentials = network.Sasl?.ToBrokers,
                FindAddress = FindAddress,
                Failures = _failures,
            }
        );
        var releaseRandom = random.Split();
        var releaseClientId = CreateClientId(BrokerClientId.Releases);
        var schedules = new BrokerSchedules(
            _broker,
            new()
            {
                ProducerIds = Coordinators.ProducerIds,
                CreateProducer = CreateProducer,
                NameSeed = (long)featureRandom.NextUInt64(),
                CreateConnections = () => new(CreatePeers("release-requests", releaseClientId, releaseRandom), FindAddress),
            }
        );
        _mirrors = new BrokerMirrors(
            _broker,
            new()
            {
                ClusterId = admin.ClusterId,
                Controller = admin.Controller,
                AutoTopics = _autoTopics,
                Groups = Coordinators.Groups,
                Transport = dependencies.Transport,
                CreateConnections = CreateConnections,
                HasValidSession = () => lifecycle.HasValidSession,
            }
        );
        Schemas = new BrokerSchemas(_broker, dependencies.MemoryBytes, () =>
        {
            var writers = CreateConnections();
            return new()
            {
                Controller = admin.Controller,
                AutoTopics = _autoTopics,
                Readers = CreateConnections(),
                Writers = writers,
                Producer = CreateProducer(writers),
                HasValidSession = () => lifecycle.HasValidSession,
                Failures = _failures,
            };
        });
        Validation = new SchemaValidation(_broker, Schemas, _failures);
        metadata.Live.ExtendPolicy = Validation.CreatePolicy;
        _fetchSessions = new FetchSessionCache(config.Network.FetchSessionSlots, clock, featureRandom.Split())
        {
            Budget = Budgets[ClientStateKind.FetchSessions],
        };
        Healing = new BrokerHealing(
            _broker,
            new(
                dependencies.Disk,
                Logs.Directories,
                lifecycle,
                metadata.Driver,
                _replication,
                network.Listeners.Clients,
                network.Transports,
                Conditions
            )
        );

        Repair = new BrokerRepair(_broker, dependencies.Disk, Logs, lifecycle, CreateConnections(), Conditions);

        // Share partitions stop before the coordinators, so that they do not take a failed write for an outage.
        _features = [Budgets, Shares, Coordinators, _replication, schedules, _mirrors, Statistics, Validation, Schemas, Healing, Repair];
        var nodeConditions = new NodeConditions(_broker, network.Tls, Conditions);
        network.Listeners.Clients.AcceptFailed = nodeConditions.OnAcceptFailed;
        metadata.Driver.Scrubber.OnDamaged = () => nodeConditions.OnMetadataDamaged(wasSetAside: false);
        if (metadata.Driver.Node.WasSetAside)
        {
            nodeConditions.OnMetadataDamaged(wasSetAside: true);
        }

        _features = [.. _features, nodeConditions, new ClusterIncidents(_broker, Conditions, Logs.HasSyncedBefore)];
        if (TierSettings.IsEnabled(config))
        {
            var tieringPeers = CreatePeers("tiering-requests", $"broker-{config.NodeId}-tiering", featureRandom.Split());
            Tiering = new BrokerTiering(
                _broker,
                new()
                {
                    ClusterId = admin.ClusterId,
                    Store = dependencies.CreateObjectStore!(),
                    Disk = dependencies.Disk,
                    Schemas = Schemas,
                    Files = new TieringFiles(dependencies.Disk, Logs.Directories),
                    Brokers = new BrokerConnections(tieringPeers, FindAddress),
                    Producer = CreateProducer(new BrokerConnections(tieringPeers, FindAddress)),
                    AutoTopics = _autoTopics,
                    HasValidSession = () => lifecycle.HasValidSession,
                    Randomness = featureRandom.Split(),
                    Failures = _failures,
                    BrokerEpoch = () => lifecycle.BrokerEpoch,
                    OnLeaderRecovered = _replication.IsrProposals.RequestCheck,
                    MemoryBytes = dependencies.MemoryBytes,
                    ChunkBytes = dependencies.LogOverrides.RemoteChunkBytes,
                }
            );
            _features = [.. _features, Tiering];
        }

        Logs.Replicas.Changed += new LogEndReporter(config.NodeId, Logs.Replicas, lifecycle).OnReplica;
        foreach (var feature in _features)
        {
            Logs.Replicas.Changed += feature.OnReplica;
        }

        foreach (var directory in Logs.Directories.All)
        {
            directory.Shards.SetExtensionFactories([.. _features.Select(feature => new ReplicaExtensionFactory(feature.CreateExtension))]);
        }
    }

    public LogManager Logs { get; }

    public BrokerBudgets Budgets { get; }

    public BrokerCoordinators Coordinators { get; }

    public BrokerHealing Healing { get; }

    public BrokerRepair Repair { get; }

    public ConditionHistory Conditions { get; }

    public BrokerShares Shares { get; }

    public BrokerSchemas Schemas { get; }

    public SchemaValidation Validation { get; }

    /// <summary>The tiered storage, or null if it is disabled.</summary>
    public BrokerTiering? Tiering { get; }

    public BrokerStatistics Statistics { get; }

    /// <summary>Opens the logs of the partitions in the current metadata image, and applies all later metadata changes to them.</summary>
    public void OpenLogs(IMetadataSubscriber? watcher, Action done)
    {
        _reports.ReportCordoned();

        // The logs load on the metadata loop, so that no change falls between the loaded image and the first delta.
        var publisher = _metadata.Driver.Publisher;
        Budgets.Open(() => _metadata.Driver.Loop.Post(new ActionTask(Load)));

        void Load()
        {
            Logs.Load(publisher.Image, done);
            publisher.SubscribeToChanges(Logs);
            publisher.SubscribeToChanges(_reports);
            publisher.SubscribeToChanges(_metadata.Lifecycle);
            foreach (var feature in _features)
            {
                publisher.SubscribeToChanges(feature);
                feature.Start();
            }

            if (watcher is not null)
            {
                publisher.SubscribeToChanges(watcher);
            }
        }
    }

    /// <summary>Waits until the local replicas reflect the current metadata image.</summary>
    public void AwaitReplicas(Action done) => Logs.Replicas.WhenApplied(_metadata.Driver.Publisher.Image.EndOffset, null, done);

    /// <summary>
    /// Subscribes the group coordinators to the metadata and fills the handler table. Call it before the first connection.
    /// </summary>
    public void RegisterHandlers(HandlerTable table)
    {
        var publisher = _metadata.Driver.Publisher;
        var deletedTopics = new RecentlyDeletedTopics(_broker.Clock);
        _metadata.Driver.Loop.Post(
            new ActionTask(() =>
            {
                publisher.SubscribeToChanges(Coordinators.Groups);
                publisher.SubscribeToChanges(deletedTopics);
            })
        );
        ApiHandlers.Register(
            table,
            new BrokerHandlerDependencies
            {
                Admin = _metadata.Admin,
                Replicas = Logs.Replicas,
                Directories = Logs.Directories,
                Groups = Coordinators.Groups,
                Transactions = Coordinators.Transactions,
                Shares = Shares,
                ShareCoordinators = Coordinators.Shares,
                Verifier = Coordinators.Verifier,
                ProducerIds = Coordinators.ProducerIds,
                AutoTopics = _autoTopics,
                Budgets = Budgets,
                Brokers = _connections,
                DeletedTopics = deletedTopics,
                FetchSessions = _fetchSessions,
                BackgroundReader = _backgroundReader,
                SlowBatches = CreateRequestLoops("produce-slow", 2, _broker.Threads.Background),
                Lookups = CreateRequestLoops("lookups", 1, _broker.Threads.Background)[0],
                Clock = _broker.Clock,
                Traffic = _traffic,
                Statistics = Statistics,
                Mirrors = _mirrors,
                Schemas = Schemas,
                IsrProposals = _replication.IsrProposals,
                LeaderThrottle = _replication.LeaderThrottle,
                LostLeaders = _replication.LostLeaders,
                MayBeReplaced = () => !_metadata.Lifecycle.HasValidSession && _broker.Live.Broker.IsHealingEnabled,
                Followers = _replication.Followers,
            }
        );
    }

    /// <summary>Performs a controlled shutdown: waits for the followers to catch up, and then has the controller move leadership.</summary>
    public void TransferLeadership(Action done) =>
        _replication.HandOver(() =>
            _metadata.Registration.ShutDown(error =>
            {
                if (error is not null)
                {
                    // The controller is unreachable, or the metadata log has failed. The shutdown still closes everything that is open.
                    _broker.Log.Warn("broker", $"controlled shutdown failed: {error.Message}");
                }

                done();
            })
        );

    /// <summary>Fails the requests that wait for a coordinator or for another broker.</summary>
    public void StopFeatures()
    {
        foreach (var feature in _features)
        {
            feature.Stop();
        }

        _connections.Close();
        _metricsConnections.Close();
    }

    /// <summary>Stops replication and closes the logs. <paramref name="closed"/> receives the directories that closed cleanly.</summary>
    public void CloseLogs(Action<IReadOnlyList<LogDirectory>> closed)
    {
        _backgroundReader.Close();
        Budgets.Close(() => Repair.Close(() => _replication.Close(() => Logs.Close(closed))));
    }

    private InternalProducer CreateProducer(BrokerConnections connections)
    {
        // With one task per turn, the loop does not keep the background threads from other work.
        var loop = new Loop("produce-internal", _broker.Threads.Background, _broker.Clock, maxTasksPerTurn: 1) { Failures = _failures };
        return new(_broker.Config.NodeId, Logs.Replicas.Table, connections, loop, _broker.Clock, _traffic);
    }

    // These loops only serve requests, so they continue after an exception.
    private Loop[] CreateRequestLoops(string name, int count, ILoopHost host) =>
        [.. Enumerable.Range(0, count).Select(i => new Loop($"{name}-{i}", host, _broker.Clock) { Failures = _failures })];
}
