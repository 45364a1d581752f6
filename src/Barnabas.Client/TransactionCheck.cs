namespace Barnabas.Client;

/// <summary>The broker's request for the outcome of a held record's local transaction. Immutable.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
/// <param name="Id">The ID of the held record. If the record was held without an ID, this is its key as text.</param>
/// <param name="Attempt">The number of this check, starting at 1.</param>
/// <param name="Record">The record in the check topic, which has the key, value and headers of the held record.</param>
public sealed record TransactionCheck<TKey, TValue>(string Id, int Attempt, ConsumeRecord<TKey, TValue> Record);
