namespace Barnabas.Client;

/// <summary>
/// The operations of <see cref="Consumer{TKey,TValue}"/>, for dependency injection and for substitutes in unit tests.
/// </summary>
public interface IConsumer<TKey, TValue> : IAsyncDisposable, IDisposable
{
    /// <inheritdoc cref="Consumer{TKey,TValue}.Assignment"/>
    IReadOnlyCollection<TopicPartition> Assignment { get; }

    /// <inheritdoc cref="Consumer{TKey,TValue}.Subscribe(string[])"/>
    void Subscribe(params string[] topics);

    /// <inheritdoc cref="Consumer{TKey,TValue}.SubscribePattern"/>
    void SubscribePattern(string pattern);

    /// <inheritdoc cref="Consumer{TKey,TValue}.Assign"/>
    void Assign(params TopicPartition[] partitions);

    /// <inheritdoc cref="Consumer{TKey,TValue}.ReadAsync"/>
    IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Consumer{TKey,TValue}.ReadBatchesAsync(int, CancellationToken)"/>
    IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount = int.MaxValue, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads batches by count and time, from all assigned partitions. A batch counts as processed when the loop requests the next one or
    /// calls
    /// <see cref="CommitAsync(CancellationToken)"/>. If the loop ends before that, the next loop delivers the batch's records again.
    /// </summary>
    /// <remarks>
    /// A batch is never empty, and the application may keep it. A batch is delivered early before a rebalance, an error or disposal, and
    /// when
    /// its keys and values exceed a quarter of <see cref="ConsumerOptions.BufferBytes"/>.
    /// </remarks>
    /// <param name="maxCount">The most records in a batch; at least 1.</param>
    /// <param name="maxWait">How long the first record of a batch waits for more. Zero takes only what is already fetched.</param>
    /// <param name="cancellationToken">Ends the loop with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="RecordException">A record cannot be read. The records before it were delivered.</exception>
    /// <exception cref="BarnabasException">As for <see cref="ReadAsync"/>.</exception>
    IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount, TimeSpan maxWait, CancellationToken cancellationToken = default);

    /// <summary>Runs handlers concurrently, in order for each key. The first handler that throws ends the call.</summary>
    Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle, int concurrency,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Runs handlers concurrently, in order for each key. After a failure, <paramref name="failed"/> returns the delay before the next
    /// attempt, or null to skip the record.
    /// </summary>
    Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle, int concurrency,
        Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Consumer{TKey,TValue}.Seek"/>
    void Seek(TopicPartition partition, long offset);

    /// <inheritdoc cref="Consumer{TKey,TValue}.SeekAsync"/>
    Task SeekAsync(TopicPartition partition, DateTimeOffset time, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Consumer{TKey,TValue}.GetBeginningOffsetAsync"/>
    Task<long> GetBeginningOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Consumer{TKey,TValue}.GetEndOffsetAsync"/>
    Task<long> GetEndOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Consumer{TKey,TValue}.Pause"/>
    void Pause(TopicPartition partition);

    /// <inheritdoc cref="Consumer{TKey,TValue}.Resume"/>
    void Resume(TopicPartition partition);

    /// <inheritdoc cref="Consumer{TKey,TValue}.GetPosition"/>
    long? GetPosition(TopicPartition partition);

    /// <inheritdoc cref="Consumer{TKey,TValue}.CommitAsync(CancellationToken)"/>
    Task CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Commits the given offsets, and does not change the position. Disable automatic commits, which would overwrite these offsets.
    /// </summary>
    /// <param name="offsets">For each partition, the next offset to read: that of the last processed record plus one.</param>
    /// <param name="cancellationToken">Ends the wait. The commit may still succeed.</param>
    /// <exception cref="ArgumentException">An offset is negative, or a partition is invalid or repeated.</exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
    /// <exception cref="BarnabasException">
    /// At least one offset is not known to be committed. <see cref="Base.ErrorCode.IllegalGeneration"/> means that a subscribed consumer
    /// does
    /// not own one of the partitions; the offsets of the other partitions are committed.
    /// </exception>
    Task CommitAsync(IEnumerable<KeyValuePair<TopicPartition, long>> offsets, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Consumer{TKey,TValue}.GetCommittedOffsetAsync"/>
    Task<long?> GetCommittedOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default);
}
