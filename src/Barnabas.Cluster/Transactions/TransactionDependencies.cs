using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions;

/// <summary>The transaction coordinator's dependencies, called on its loop. Immutable.</summary>
public sealed record TransactionDependencies
{
    /// <summary>Submits an internal operation. Must not be called during another decision.</summary>
    public required Action<Operation<TransactionCoordinator, TransactionRecord>> Submit { get; init; }

    /// <summary>Returns the current <c>transaction.version</c>.</summary>
    public required Func<short> TransactionVersion { get; init; }

    /// <summary>Returns the leader epoch of the coordinator's partition, which fences the markers of earlier coordinators.</summary>
    public required Func<int> CoordinatorEpoch { get; init; }

    /// <summary>Allocates a new producer ID. The callback runs on any thread.</summary>
    public required Action<Action<ErrorCode, long>> NewProducerId { get; init; }

    /// <summary>Sends markers to the partition leaders. The callback runs once, on any thread.</summary>
    public required Action<MarkerRequest, Action<MarkerResult>> WriteMarkers { get; init; }

    /// <summary>Returns whether the transactional IDs have nearly used their budget.</summary>
    public Func<bool> IsBudgetNearlyUsed { get; init; } = static () => false;

    /// <summary>Reports a message to the operator.</summary>
    public required Action<string> Report { get; init; }
}
