using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions;

/// <summary>An operation that a transaction coordinator starts itself.</summary>
internal abstract class InternalTransactionOperation
    : InternalCoordinatorOperation<TransactionCoordinator, TransactionRecord, TransactionConfig>;

/// <summary>A request to a transaction coordinator.</summary>
/// <inheritdoc cref="CoordinatorRequest{TStateMachine,TRecord,TConfig,TResponse}"/>
public abstract class TransactionRequest<TResponse>(Action<TResponse> reply)
    : CoordinatorRequest<TransactionCoordinator, TransactionRecord, TransactionConfig, TResponse>(reply)
    where TResponse : class;
