namespace Barnabas.Cluster.Transactions.Records;

/// <summary>A record of <c>__transaction_state</c>. Immutable.</summary>
/// <param name="TransactionalId">The transactional ID.</param>
/// <param name="Value">The new state, or null for a tombstone.</param>
/// <param name="Version">The value version. Version 1 has the fields added by transaction.version 1.</param>
public sealed record TransactionRecord(string TransactionalId, TransactionValue? Value, short Version = 1);
