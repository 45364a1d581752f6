using Barnabas.Client;

namespace Barnabas.Extensions.Hosting;

/// <summary>Resolves the checks of half messages. Register it with <c>AddTransactionChecker</c>.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public interface ITransactionChecker<TKey, TValue>
{
    /// <summary>
    /// Returns the outcome of a held record's local transaction. Before returning a rollback for an ID that is not in the database, store
    /// that ID as rolled back, so that a slow transaction can no longer commit. After an exception, the check is retried like any record.
    /// </summary>
    /// <param name="check">The check.</param>
    /// <param name="cancellationToken">Canceled like the token of <see cref="IRecordHandler{TKey,TValue}.HandleAsync"/>.</param>
    Task<LocalTransactionOutcome> CheckAsync(TransactionCheck<TKey, TValue> check, CancellationToken cancellationToken);
}
