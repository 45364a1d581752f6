using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.ShareState;

namespace Barnabas.Broker.Coordinators;

/// <summary>A broker's group, transaction and share coordinators. Immutable.</summary>
internal sealed class BrokerCoordinators : BrokerFeature
{
    public BrokerCoordinators(BrokerContext broker, BrokerCoordinatorsDependencies dependencies)
    {
        ProducerIds = new ProducerIdAllocator(dependencies.Controller, broker.Config.NodeId, dependencies.BrokerEpoch, broker.Metadata);
        Shares = CreateShareCoordinators(broker, dependencies);
        ShareState = new ShareStateClient(Shares, broker.Config.NodeId, dependencies.ShareStateBrokers, dependencies.AutoTopics);
        Groups = new GroupCoordinators(
            broker.Replicas.Table,
            broker.Metadata,
            broker.Config.Groups.Coordinator,
            new Loop("group-loading", broker.Threads.Background, broker.Clock),
            dependencies.Randomness,
            message => broker.Log.Error("groups", message)
        )
        {
            ShareState = ShareState.Send,
            Progress = message => broker.Log.Info("groups", message),
            Budget = dependencies.Budgets[ClientStateKind.Groups],
            MemberBudget = dependencies.Budgets[ClientStateKind.Members],
            HasValidSession = dependencies.HasValidSession,
        };
        Transactions = new TransactionCoordinators(
            new TransactionCoordinatorsDependencies
            {
                Replicas = broker.Replicas.Table,
                Metadata = broker.Metadata,
                Config = broker.Config.Transactions.Coordinator,
                Background = new Loop("transaction-loading", broker.Threads.Background, broker.Clock),
                Clock = broker.Clock,
                NewProducerId = ProducerIds.Allocate,
                Brokers = dependencies.Brokers,
                Report = message => broker.Log.Error("transactions", message),
            }
        )
        {
            Progress = message => broker.Log.Info("transactions", message),
            Budget = dependencies.Budgets[ClientStateKind.TransactionalIds],
            HasValidSession = dependencies.HasValidSession,
        };
        Verifier = new TransactionVerifier(
            new TransactionCoordinatorClient(Transactions, broker.Config.NodeId, dependencies.Brokers).Submit,
            () => broker.Live.Broker.Transactions.VerifiesPartitions,
            broker.Config.Transactions.MaxAddPartitionWaitMs
        );
    }

    public ProducerIdAllocator ProducerIds { get; }

    public GroupCoordinators Groups { get; }

    public TransactionCoordinators Transactions { get; }

    public ShareCoordinators Shares { get; }

    /// <summary>Reaches the share coordinator of any share partition.</summary>
    public ShareStateClient ShareState { get; }

    public TransactionVerifier Verifier { get; }

    /// <inheritdoc/>
    public override void OnReplica(Replica replica, bool isPresent)
    {
        Groups.OnReplica(replica, isPresent);
        Transactions.OnReplica(replica, isPresent);
        Shares.OnReplica(replica, isPresent);
    }

    /// <summary>Fails the waiting requests with NOT_COORDINATOR.</summary>
    public override void Stop()
    {
        Groups.Stop();
        Transactions.Stop();
        ShareState.Stop();
        Shares.Stop();
    }

    private static ShareCoordinators CreateShareCoordinators(BrokerContext broker, BrokerCoordinatorsDependencies dependencies) =>
        new(
            broker.Replicas.Table,
            broker.Metadata,
            new ShareCoordinatorConfig(
                broker.Config.Int("share.coordinator.snapshot.update.records.per.snapshot"),
                broker.Config.Int("share.coordinator.write.timeout.ms"),
                broker.Config.Int("share.coordinator.cold.partition.snapshot.interval.ms"),
                broker.Config.Int("share.coordinator.state.topic.prune.interval.ms")
            ),
            new Lazy<Loop>(() => new Loop("share-loading", broker.Threads.Background, broker.Clock)),
            message => broker.Log.Error("shares", message)
        )
        {
            Progress = message => broker.Log.Info("shares", message),
            Budget = dependencies.Budgets[ClientStateKind.ShareState],
            HasValidSession = dependencies.HasValidSession,
        };
}
