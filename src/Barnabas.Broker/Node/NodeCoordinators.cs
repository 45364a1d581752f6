using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Handlers.Producing;
using Barnabas.Broker.Network;

namespace Barnabas.Broker.Node;

/// <summary>
/// The coordinators of a node's groups and transactions, made before the first log is open, so that no partition of theirs is missed.
/// Immutable.
/// </summary>
internal sealed class NodeCoordinators
{
    private readonly NodeParts _parts;

    public NodeCoordinators(NodeParts parts)
    {
        _parts = parts;
        ProducerIds = new ProducerIds(parts.Admin.Controller, parts.Config.NodeId, parts.BrokerEpoch);
        Groups = new GroupCoordinators(
            parts.Logs.Replicas.Table,
            parts.Quorum.Publisher,
            parts.Config.Groups.Coordinator,
            new Loop("group-loading", parts.Threads.Background, parts.Clock),
            parts.Randomness.Split(),
            text => parts.Log.Error("groups", text))
        {
            Progress = text => parts.Log.Info("groups", text),
            LacksMemory = parts.LacksMemory,
            HoldsSession = parts.HoldsSession,
        };
        Transactions = new TransactionCoordinators(new TransactionParts
        {
            Replicas = parts.Logs.Replicas.Table,
            Metadata = parts.Quorum.Publisher,
            Config = parts.Config.Transactions.Coordinator,
            Background = new Loop("transaction-loading", parts.Threads.Background, parts.Clock),
            Clock = parts.Clock,
            NewProducerId = ProducerIds.Take,
            Others = parts.Others,
            Report = text => parts.Log.Error("transactions", text),
        })
        {
            Progress = text => parts.Log.Info("transactions", text),
            LacksMemory = parts.LacksMemory,
            HoldsSession = parts.HoldsSession,
        };
        Verifier = new TransactionVerifier(
            new TransactionQuestions(Transactions, parts.Config.NodeId, parts.Others).Submit,
            () => parts.Live.Broker.Transactions.VerifiesPartitions,
            parts.Config.Transactions.JoinWaitMs);
        parts.Logs.Replicas.Changed += Groups.OnReplica;
        parts.Logs.Replicas.Changed += Transactions.OnReplica;
    }

    public ProducerIds ProducerIds { get; }

    public GroupCoordinators Groups { get; }

    public TransactionCoordinators Transactions { get; }

    public TransactionVerifier Verifier { get; }

    /// <summary>Has the groups follow the metadata, and fills the table of the broker's listeners. Before the first connection.</summary>
    public void Serve(HandlerTable table, NodeReplication replication)
    {
        var publisher = _parts.Quorum.Publisher;
        var deletedTopics = new RecentlyDeletedTopics(_parts.Clock);
        _parts.Quorum.Loop.Post(new ActionTask(() =>
        {
            publisher.SubscribeToChanges(Groups);
            publisher.SubscribeToChanges(deletedTopics);
        }));
        ApiHandlers.Serve(table, new BrokerParts
        {
            Admin = _parts.Admin,
            Replicas = _parts.Logs.Replicas,
            Directories = _parts.Logs.Directories,
            Groups = Groups,
            Transactions = Transactions,
            Verifier = Verifier,
            ProducerIds = ProducerIds,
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
            InSync = replication.InSync,
            Sending = replication.Sending,
            LostLeaders = replication.Lost,
        });
    }

    /// <summary>Whoever waits for a coordinator is told to find another.</summary>
    public void Stop()
    {
        Groups.Stop();
        Transactions.Stop();
    }

    private Loop[] BackgroundLoops(string name, int count) =>
        [.. Enumerable.Range(0, count).Select(i => new Loop($"{name}-{i}", _parts.Threads.Background, _parts.Clock))];
}
