namespace Barnabas.Client;

/// <summary>The operations of a <see cref="Producer{TKey,TValue}"/>, for dependency injection and test doubles.</summary>
public interface IProducer<TKey, TValue> : IAsyncDisposable, IDisposable
{
    /// <inheritdoc cref="SendAsync(ProduceRecord{TKey, TValue}, CancellationToken)"/>
    ValueTask<RecordPlace> SendAsync(string topic, TKey key, TValue value, CancellationToken cancellationToken = default) =>
        SendAsync(new ProduceRecord<TKey, TValue>(topic, key, value), cancellationToken);

    /// <summary>Sends a record, and completes when the broker has acknowledged it.</summary>
    /// <exception cref="BarnabasException">The record was not written, or may not have been: the message says which.</exception>
    ValueTask<RecordPlace> SendAsync(ProduceRecord<TKey, TValue> record, CancellationToken cancellationToken = default);

    /// <summary>Waits until every record that was sent before is written or has failed.</summary>
    /// <exception cref="BarnabasException">Records failed whose tasks were not awaited.</exception>
    Task FlushAsync(CancellationToken cancellationToken = default);

    /// <summary>Begins a transaction. Needs <see cref="ProducerOptions.TransactionalId"/>.</summary>
    /// <exception cref="InvalidOperationException">A transaction is open, or the producer has no transactional ID.</exception>
    /// <exception cref="BarnabasException">The coordinator rejected the producer, or did not respond.</exception>
    Task<ITransaction> BeginTransactionAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Begins a transaction that also commits the offsets of the records that a consumer has delivered. After an abort, the consumer
    /// delivers
    /// them again. The consumer needs a group and <c>enable.auto.commit=false</c>.
    /// </summary>
    /// <exception cref="ArgumentException">A real producer was given a substitute for a consumer.</exception>
    /// <inheritdoc cref="BeginTransactionAsync(CancellationToken)"/>
    Task<ITransaction> BeginTransactionAsync<TInKey, TInValue>(
        IConsumer<TInKey, TInValue> input, CancellationToken cancellationToken = default);
}
