using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Handlers.Producing;
using Barnabas.Broker.Node;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// A broker's group and transaction coordinators. Create it before the first log is opened, so that it sees every replica. Immutable.
/// </summary>
internal sealed class NodeCoordinators
{
    public NodeCoordinators(NodeParts parts)
    {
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

    /// <summary>Fails the waiting requests with NOT_COORDINATOR.</summary>
    public void Stop()
    {
        Groups.Stop();
        Transactions.Stop();
    }
}
