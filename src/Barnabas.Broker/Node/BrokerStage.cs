using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.Metadata;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Node;

/// <summary>
/// The last stage of a node with the broker role: partition logs, replication, coordinators and the handlers for clients. Immutable; each
/// member is owned by its own loops.
/// </summary>
internal sealed class BrokerStage
{
    private readonly MetadataStage _metadata;
    private readonly DirectoryReports _reports;
    private readonly NodeParts _parts;
    private readonly NodeReplication _replication;

    /// <summary>Creates the components without opening a log, so that coordinators and replication see every replica.</summary>
    public BrokerStage(NodeCoreSetup setup, NetworkStage network, MetadataStage metadata, NodeFailure failure, BrokerTraffic? traffic)
    {
        var (config, lifecycle) = (metadata.Config, metadata.Lifecycle);
        var (threads, clock, random) = (setup.Threads, setup.Clock, setup.Randomness);
        _metadata = metadata;
        _reports = metadata.CreateDirectoryReports();
        Logs = new NodeLogs(new NodeLogsSetup(
            metadata.Directories, metadata.Live, threads, clock, random.Split(), lifecycle, _reports, setup.Log, failure.Set));

        var listener = new ReplicationConfig(config).Listener;
        HostAndPort? FindAddress(int brokerId) => metadata.Driver.Publisher.Image.Brokers.Find(brokerId)?.Endpoint(listener) is { } endpoint
            ? new HostAndPort(endpoint.Host, endpoint.Port)
            : null;
        var peers = new LinkLoop(
            network.BrokerWire, new Loop("questions", threads.Io[0], clock), random.Split(), $"broker-{config.NodeId}-coordinators")
        {
            Login = network.Sasl?.ToBrokers,
        };
        _parts = new NodeParts(
            config, metadata.Live, metadata.Admin, Logs, threads, clock, random.Split(), () => lifecycle.BrokerEpoch, setup.Log, traffic)
        {
            LacksMemory = setup.LacksMemory,
            MemoryBytes = setup.MemoryBytes,
            HoldsSession = () => lifecycle.HoldsSession,
            AddressOf = FindAddress,
            Others = new BrokerLinks(peers, FindAddress),
        };
        MetricsConnections = new BrokerLinks(peers, FindAddress);
        Coordinators = new NodeCoordinators(_parts);
        _replication = new NodeReplication(_parts, network.BrokerWire, network.Sasl?.ToBrokers);
        Logs.Replicas.Changed += _replication.OnReplica;
    }

    public NodeLogs Logs { get; }

    public NodeCoordinators Coordinators { get; }

    /// <summary>Connections to other brokers for metrics, separate so that a slow read does not delay transactions.</summary>
    public BrokerLinks MetricsConnections { get; }

    /// <summary>Opens the logs of the current metadata image and follows the metadata from then on.</summary>
    public void OpenLogs(IMetadataSubscriber? watcher, Action done)
    {
        _reports.TellCordoned();

        // This runs on the metadata loop, so that no change falls between the loaded image and the first delta.
        var publisher = _metadata.Driver.Publisher;
        _metadata.Driver.Loop.Post(new ActionTask(() =>
        {
            Logs.Load(publisher.Image, done);
            publisher.SubscribeToChanges(Logs);
            publisher.SubscribeToChanges(_reports);
            publisher.SubscribeToChanges(_metadata.Lifecycle);
            publisher.SubscribeToChanges(_replication.InSync);
            if (watcher is not null)
            {
                publisher.SubscribeToChanges(watcher);
            }
        }));
    }

    /// <summary>Waits until the local replicas reflect the current metadata image.</summary>
    public void AwaitReplicas(Action done) => Logs.Replicas.WhenApplied(_metadata.Driver.Publisher.Image.EndOffset, done);

    /// <summary>Subscribes the group coordinators to the metadata and fills the handler table. Call it before the first connection.</summary>
    public void RegisterHandlers(HandlerTable table)
    {
        var publisher = _metadata.Driver.Publisher;
        var deletedTopics = new RecentlyDeletedTopics(_parts.Clock);
        _metadata.Driver.Loop.Post(new ActionTask(() =>
        {
            publisher.SubscribeToChanges(Coordinators.Groups);
            publisher.SubscribeToChanges(deletedTopics);
        }));
        ApiHandlers.Serve(table, new BrokerParts
        {
            Admin = _parts.Admin,
            Replicas = _parts.Logs.Replicas,
            Directories = _parts.Logs.Directories,
            Groups = Coordinators.Groups,
            Transactions = Coordinators.Transactions,
            Verifier = Coordinators.Verifier,
            ProducerIds = Coordinators.ProducerIds,
            AutoTopics = new AutoTopics(
                _parts.Admin.Controller, _parts.Quorum, () => _parts.Live.Broker, _parts.Admin.AwaitPartitions)
            {
                Tried = new RefusedTopics(_parts.Log, () => _parts.Live.Broker).Note,
            },
            DeletedTopics = deletedTopics,
            FetchSessions = new FetchSessionCache(_parts.Config.Network.FetchSessionSlots, _parts.Clock, _parts.Randomness.Split()),
            ColdReads = new ColdReads(BackgroundLoops("fetch-cold", 2), _parts.Clock, _parts.MemoryBytes),
            SlowBatches = BackgroundLoops("produce-slow", 2),
            Lookups = BackgroundLoops("lookups", 1)[0],
            Clock = _parts.Clock,
            Traffic = _parts.Traffic,
            InSync = _replication.InSync,
            Sending = _replication.Sending,
            LostLeaders = _replication.Lost,
        });
    }

    /// <summary>Performs a controlled shutdown: waits for the followers to catch up, and then has the controller move leadership.</summary>
    public void TransferLeadership(Action done) => _replication.HandOver(() => _metadata.Registration.ShutDown(error =>
    {
        if (error is not null)
        {
            // The controller is unreachable, or the metadata log has failed. The shutdown still closes everything that is open.
            _parts.Log.Warn("broker", $"controlled shutdown failed: {error.Message}");
        }

        done();
    }));

    /// <summary>Fails the requests that wait for a coordinator or for another broker.</summary>
    public void StopCoordinators()
    {
        Coordinators.Stop();
        _parts.Others.Close();
        MetricsConnections.Close();
    }

    /// <summary>Stops replication and closes the logs. <paramref name="closed"/> receives the directories that closed cleanly.</summary>
    public void CloseLogs(Action<IReadOnlyList<LogDirectory>> closed) => _replication.Stop(() => Logs.Close(closed));

    private Loop[] BackgroundLoops(string name, int count) =>
        [.. Enumerable.Range(0, count).Select(i => new Loop($"{name}-{i}", _parts.Threads.Background, _parts.Clock))];
}
