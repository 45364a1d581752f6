namespace Barnabas.Client;

/// <summary>
/// Produces records. <see cref="Producer{TKey,TValue}"/> implements it; depend on the interface to substitute the producer in unit tests.
/// </summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public interface IProducer<TKey, TValue> : IAsyncDisposable, IDisposable
{
    /// <inheritdoc cref="SendAsync(ProduceRecord{TKey, TValue}, CancellationToken)"/>
    ValueTask<RecordPlace> SendAsync(string topic, TKey key, TValue value, CancellationToken cancellationToken = default) =>
        SendAsync(new ProduceRecord<TKey, TValue>(topic, key, value), cancellationToken);

    /// <summary>Sends a record, and completes when the broker has acknowledged it.</summary>
    /// <exception cref="BarnabasException">The record was not written, or may not have been: the message says which.</exception>
    ValueTask<RecordPlace> SendAsync(ProduceRecord<TKey, TValue> record, CancellationToken cancellationToken = default);

    /// <summary>Waits until all previously sent records are acknowledged or have failed.</summary>
    /// <exception cref="BarnabasException">Records failed whose tasks were not awaited.</exception>
    Task FlushAsync(CancellationToken cancellationToken = default);

    /// <summary>Begins a transaction. Requires <see cref="ProducerOptions.TransactionalId"/>.</summary>
    /// <exception cref="InvalidOperationException">A transaction is open, or the producer has no transactional ID.</exception>
    /// <exception cref="BarnabasException">The coordinator rejected the producer, or did not respond.</exception>
    Task<ITransaction> BeginTransactionAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Begins a transaction that also commits the offsets of the records that a consumer has delivered. After an abort, the consumer
    /// delivers them again. The consumer needs a group and <c>enable.auto.commit=false</c>.
    /// </summary>
    /// <exception cref="ArgumentException">A real producer was given a substitute for a consumer.</exception>
    /// <inheritdoc cref="BeginTransactionAsync(CancellationToken)"/>
    Task<ITransaction> BeginTransactionAsync<TInKey, TInValue>(
        IConsumer<TInKey, TInValue> input,
        CancellationToken cancellationToken = default
    );
}
