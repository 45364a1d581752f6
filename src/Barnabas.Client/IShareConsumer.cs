namespace Barnabas.Client;

/// <summary>
/// Consumes a topic as a work queue, in a share group. <see cref="ShareConsumer{TKey,TValue}"/> implements it; depend on the interface to
/// substitute the consumer in unit tests.
/// </summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public interface IShareConsumer<TKey, TValue> : IAsyncDisposable, IDisposable
{
    /// <summary>
    /// How long a record stays locked without a renewal (the group's <c>share.record.lock.duration.ms</c>). Null before the first record.
    /// </summary>
    TimeSpan? LockDuration { get; }

    /// <summary>Subscribes to topics, replacing the previous subscription. The consumer joins the group on its first read.</summary>
    /// <exception cref="ArgumentException">There is no topic, or a topic name is empty.</exception>
    void Subscribe(params string[] topics);

    /// <summary>
    /// Reads records one at a time, waiting indefinitely for more. With implicit acknowledgement, a record is accepted when the loop
    /// requests the next one, and released if the loop ends first: by <c>break</c>, an exception or cancellation. Cancellation ends the
    /// loop with an <see cref="OperationCanceledException"/>; disposal ends it normally.
    /// </summary>
    /// <exception cref="BarnabasException">An error cannot be fixed by a retry: authentication, authorization, a cluster without share
    /// groups, or a group of another type. A later loop tries again.</exception>
    /// <exception cref="InvalidOperationException">The consumer has not subscribed, or another loop is already reading.</exception>
    IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads batches of up to <paramref name="maxCount"/> records of one partition, without waiting for a batch to fill. With implicit
    /// acknowledgement, a batch is accepted or released as <see cref="ReadAsync"/> describes. The application may keep the list.
    /// </summary>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount = int.MaxValue,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Processes records concurrently and in any order, until the consumer is disposed. A record is accepted when its handler returns,
    /// rejected when the handler throws <see cref="RejectRecordException"/>, and released with a warning after any other exception.
    /// </summary>
    /// <param name="handle">The handler, which runs on the thread pool. Its token is canceled by <paramref name="cancellationToken"/>, and
    /// when the record's lock is lost. The record is then not accepted, even if the handler returns.</param>
    /// <param name="concurrency">The maximum number of concurrent handlers, at least 1.</param>
    /// <param name="cancellationToken">Stops with an <see cref="OperationCanceledException"/>, after the handlers have ended.</param>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Acknowledges a record, from any thread and in either acknowledgement mode. The acknowledgement is sent in the background. A failure
    /// is reported to <see cref="ShareConsumerOptions.OnAcknowledgementFailed"/> and by <see cref="CommitAsync"/>.
    /// </summary>
    /// <remarks><see cref="AcknowledgeType.Renew"/> also renews the other unacknowledged records of the same fetch and partition.</remarks>
    /// <exception cref="ArgumentException">The record is not from this consumer, or the type is undefined.</exception>
    /// <exception cref="InvalidOperationException">The record was already accepted, released or rejected.</exception>
    void Acknowledge(ConsumeRecord<TKey, TValue> record, AcknowledgeType type = AcknowledgeType.Accept);

    /// <summary>
    /// Sends the pending acknowledgements, and waits for their results. It does not acknowledge the record that the loop is processing:
    /// call <see cref="Acknowledge"/> first.
    /// </summary>
    /// <returns>An entry for each partition with acknowledgements since the previous commit: null if the broker has confirmed all of them,
    /// and otherwise the first error.</returns>
    Task<IReadOnlyDictionary<TopicPartition, BarnabasException?>> CommitAsync(CancellationToken cancellationToken = default);
}
