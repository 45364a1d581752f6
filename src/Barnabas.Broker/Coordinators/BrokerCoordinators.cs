using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators.ShareState;
using Barnabas.Broker.Node;
using Barnabas.Cluster.ShareState;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// A broker's group, transaction and share coordinators. Create it before the first log is opened, so that it sees every replica.
/// Immutable.
/// </summary>
internal sealed class BrokerCoordinators
{
    public BrokerCoordinators(BrokerStageDependencies dependencies)
    {
        ProducerIds = new ProducerIdAllocator(
            dependencies.Admin.Controller,
            dependencies.Config.NodeId,
            dependencies.BrokerEpoch,
            dependencies.Quorum.Publisher
        );
        Shares = CreateShareCoordinators(dependencies);
        ShareState = new ShareStateClient(Shares, dependencies.Config.NodeId, dependencies.ShareStateBrokers, dependencies.AutoTopics);
        Groups = new GroupCoordinators(
            dependencies.Logs.Replicas.Table,
            dependencies.Quorum.Publisher,
            dependencies.Config.Groups.Coordinator,
            new Loop("group-loading", dependencies.Threads.Background, dependencies.Clock),
            dependencies.Randomness.Split(),
            message => dependencies.Log.Error("groups", message)
        )
        {
            ShareState = ShareState.Send,
            Progress = message => dependencies.Log.Info("groups", message),
            IsLowOnMemory = dependencies.IsLowOnMemory,
            HasValidSession = dependencies.HasValidSession,
        };
        Transactions = new TransactionCoordinators(
            new TransactionCoordinatorsDependencies
            {
                Replicas = dependencies.Logs.Replicas.Table,
                Metadata = dependencies.Quorum.Publisher,
                Config = dependencies.Config.Transactions.Coordinator,
                Background = new Loop("transaction-loading", dependencies.Threads.Background, dependencies.Clock),
                Clock = dependencies.Clock,
                NewProducerId = ProducerIds.Allocate,
                Brokers = dependencies.Brokers,
                Report = message => dependencies.Log.Error("transactions", message),
            }
        )
        {
            Progress = message => dependencies.Log.Info("transactions", message),
            IsLowOnMemory = dependencies.IsLowOnMemory,
            HasValidSession = dependencies.HasValidSession,
        };
        Verifier = new TransactionVerifier(
            new TransactionCoordinatorClient(Transactions, dependencies.Config.NodeId, dependencies.Brokers).Submit,
            () => dependencies.Live.Broker.Transactions.VerifiesPartitions,
            dependencies.Config.Transactions.MaxAddPartitionWaitMs
        );
        dependencies.Logs.Replicas.Changed += Groups.OnReplica;
        dependencies.Logs.Replicas.Changed += Transactions.OnReplica;
        dependencies.Logs.Replicas.Changed += Shares.OnReplica;
    }

    public ProducerIdAllocator ProducerIds { get; }

    public GroupCoordinators Groups { get; }

    public TransactionCoordinators Transactions { get; }

    public ShareCoordinators Shares { get; }

    /// <summary>Reaches the share coordinator of any share partition.</summary>
    public ShareStateClient ShareState { get; }

    public TransactionVerifier Verifier { get; }

    /// <summary>Fails the waiting requests with NOT_COORDINATOR.</summary>
    public void Stop()
    {
        Groups.Stop();
        Transactions.Stop();
        ShareState.Stop();
        Shares.Stop();
    }

    private static ShareCoordinators CreateShareCoordinators(BrokerStageDependencies dependencies) =>
        new(
            dependencies.Logs.Replicas.Table,
            dependencies.Quorum.Publisher,
            new ShareCoordinatorConfig(
                dependencies.Config.Int("share.coordinator.snapshot.update.records.per.snapshot"),
                dependencies.Config.Int("share.coordinator.write.timeout.ms"),
                dependencies.Config.Int("share.coordinator.cold.partition.snapshot.interval.ms"),
                dependencies.Config.Int("share.coordinator.state.topic.prune.interval.ms")
            ),
            new Lazy<Loop>(() => new Loop("share-loading", dependencies.Threads.Background, dependencies.Clock)),
            message => dependencies.Log.Error("shares", message)
        )
        {
            Progress = message => dependencies.Log.Info("shares", message),
            IsLowOnMemory = dependencies.IsLowOnMemory,
            HasValidSession = dependencies.HasValidSession,
        };
}
