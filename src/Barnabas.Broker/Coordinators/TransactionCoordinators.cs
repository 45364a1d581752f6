using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Broker.Coordinators;

/// <summary>The dependencies of a broker's transaction coordinators. Immutable.</summary>
public sealed record TransactionCoordinatorsDependencies
{
    /// <summary>This broker's replicas.</summary>
    public required ReplicaTable Replicas { get; init; }

    /// <summary>Provides the partition count of the transaction log and the level of <c>transaction.version</c>.</summary>
    public required MetadataPublisher Metadata { get; init; }

    /// <summary>The transaction limits and timeouts.</summary>
    public required TransactionConfig Config { get; init; }

    /// <summary>A loop that may block, for loading.</summary>
    public required Loop Background { get; init; }

    /// <summary>Provides the markers' timestamps.</summary>
    public required IClock Clock { get; init; }

    /// <summary>Allocates an unused producer ID. Its callback runs on any thread.</summary>
    public required Action<Action<ErrorCode, long>> NewProducerId { get; init; }

    /// <summary>The connections to other brokers; null if there are none.</summary>
    internal BrokerConnections? Brokers { get; init; }

    /// <summary>Logs an error. Called on any thread.</summary>
    public required Action<string> Report { get; init; }
}

/// <summary>
/// A broker's transaction coordinators, one per local replica of <c>__transaction_state</c>. Immutable except for the state that the shards
/// own; any thread may use it.
/// </summary>
public sealed class TransactionCoordinators(TransactionCoordinatorsDependencies dependencies)
    : PartitionCoordinators<TransactionCoordinator, TransactionRecord, TransactionConfig>(
        TransactionPartition.Topic,
        dependencies.Replicas,
        dependencies.Metadata,
        dependencies.Config
    )
{
    private readonly MarkerWriter _markers = new(
        dependencies.Replicas,
        () => dependencies.Metadata.Image,
        dependencies.Clock,
        dependencies.Brokers
    );

    /// <summary>The current level of the feature <c>transaction.version</c>.</summary>
    public short TransactionVersion => Image.Features.GetLevel(SupportedFeatures.TransactionVersion);

    private protected override PartitionStateMachine<TransactionCoordinator, TransactionRecord> Create(
        Replica replica,
        StateMachineErrors errors
    )
    {
        var coordinator = new TransactionCoordinator(Config, replica.Shard.Loop);
        var stateMachine = new PartitionStateMachine<TransactionCoordinator, TransactionRecord>(
            replica,
            coordinator,
            new TransactionRecordCodec(),
            errors,
            dependencies.Background,
            dependencies.Report
        )
        {
            Progress = Progress,
            Meter = CreateMeter(replica, coordinator.Measure),
        };
        coordinator.Attach(
            new TransactionDependencies
            {
                Submit = operation => stateMachine.Host.Submit(operation, stateMachine.Loop.NowWallMs),
                TransactionVersion = () => TransactionVersion,
                CoordinatorEpoch = () => replica.State.LeaderEpoch,
                NewProducerId = dependencies.NewProducerId,
                WriteMarkers = _markers.Write,
                IsBudgetNearlyUsed = () => Budget is { IsNearlyUsed: true },
                Report = dependencies.Report,
            }
        );
        return stateMachine;
    }
}
