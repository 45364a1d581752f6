namespace Barnabas.Client;

/// <summary>
/// Consumes records. <see cref="Consumer{TKey,TValue}"/> implements it; depend on the interface to substitute the consumer in unit tests.
/// </summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public interface IConsumer<TKey, TValue> : IAsyncDisposable, IDisposable
{
    /// <summary>The partitions that are currently assigned to this consumer.</summary>
    IReadOnlyCollection<TopicPartition> Assignment { get; }

    /// <summary>
    /// Subscribes to topics as a group member, replacing the previous subscription. The consumer joins the group on its first read.
    /// </summary>
    /// <exception cref="ArgumentException">A topic name is empty.</exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
    void Subscribe(params string[] topics);

    /// <summary>
    /// Subscribes to all topics whose whole name matches a regular expression, including topics that are created later. With the consumer
    /// protocol, the broker evaluates the pattern (RE2/J syntax). With the classic protocol, the client evaluates it (.NET syntax, or RE2/J
    /// syntax if the pattern is not valid in .NET).
    /// </summary>
    /// <exception cref="ArgumentException">The pattern is invalid. With the consumer protocol, reading reports this instead.</exception>
    /// <exception cref="NotSupportedException">The pattern uses lookarounds or backreferences.</exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
    void SubscribePattern(string pattern);

    /// <summary>
    /// Assigns partitions manually, replacing the previous assignment. Partitions that remain assigned keep their position.
    /// </summary>
    /// <exception cref="ArgumentException">A topic name is empty, or a partition number is negative.</exception>
    /// <exception cref="InvalidOperationException">The consumer has subscribed.</exception>
    void Assign(params TopicPartition[] partitions);

    /// <summary>
    /// Reads records one at a time, waiting indefinitely for more. A record counts as processed when the next one is requested.
    /// Cancellation ends the loop with an <see cref="OperationCanceledException"/>; disposal ends it normally.
    /// </summary>
    /// <exception cref="RecordException">A record is corrupt, or cannot be deserialized.</exception>
    /// <exception cref="BarnabasException">An error cannot be fixed by a retry: authentication, authorization, an unsupported broker, or no
    /// valid offset under <see cref="OffsetReset.None"/>.</exception>
    /// <exception cref="InvalidOperationException">Another loop is already reading.</exception>
    IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads batches of up to <paramref name="maxCount"/> already fetched records of one partition, without waiting for more. The list is
    /// reused for the next batch.
    /// </summary>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount = int.MaxValue,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Reads batches by count and time, from all assigned partitions. A batch counts as processed when the loop requests the next one or
    /// calls <see cref="CommitAsync(CancellationToken)"/>. If the loop ends before that, the next loop delivers the batch's records again.
    /// </summary>
    /// <remarks>A batch is never empty, and the application may keep it. A batch is delivered early before a rebalance, an error or
    /// disposal, and when its keys and values exceed a quarter of <see cref="ConsumerOptions.BufferBytes"/>.</remarks>
    /// <param name="maxCount">The maximum number of records in a batch, at least 1.</param>
    /// <param name="maxWait">How long the first record of a batch waits for more. Zero takes only records that are already fetched.</param>
    /// <param name="cancellationToken">Ends the loop with an <see cref="OperationCanceledException"/>.</param>
    /// <exception cref="RecordException">A record cannot be read. The records before it were delivered.</exception>
    /// <exception cref="BarnabasException">An error cannot be fixed by a retry, as for <see cref="ReadAsync"/>.</exception>
    IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount,
        TimeSpan maxWait,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Runs handlers concurrently, in the order of <see cref="ConsumerOptions.HandlerOrder"/>. The first handler that throws ends the call.
    /// </summary>
    Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Runs handlers concurrently, in the order of <see cref="ConsumerOptions.HandlerOrder"/>. After a failure, <paramref name="failed"/>
    /// returns the delay before the next attempt, or null to skip the record.
    /// </summary>
    Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed,
        CancellationToken cancellationToken = default
    );

    /// <summary>Moves the position of a partition, and discards its fetched records.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The offset is negative.</exception>
    /// <exception cref="InvalidOperationException">The partition is not assigned to this consumer.</exception>
    void Seek(TopicPartition partition, long offset);

    /// <summary>Moves the position to the first record whose timestamp is at or after a time, or to the end if there is none.</summary>
    /// <exception cref="InvalidOperationException">The partition is not assigned to this consumer.</exception>
    /// <exception cref="BarnabasException">The offset lookup failed or timed out.</exception>
    Task SeekAsync(TopicPartition partition, DateTimeOffset time, CancellationToken cancellationToken = default);

    /// <summary>Returns the log start offset of a partition.</summary>
    /// <exception cref="BarnabasException">The offset lookup failed or timed out.</exception>
    Task<long> GetBeginningOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the offset after the last readable record: the last stable offset under <c>read_committed</c>, and otherwise the high
    /// watermark.
    /// </summary>
    /// <exception cref="BarnabasException">The offset lookup failed or timed out.</exception>
    Task<long> GetEndOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default);

    /// <summary>Stops delivering the records of a partition until <see cref="Resume"/> is called or the partition is revoked.</summary>
    /// <exception cref="InvalidOperationException">The partition is not assigned to this consumer.</exception>
    void Pause(TopicPartition partition);

    /// <summary>Resumes a paused partition at its position. Does nothing if the partition is not paused.</summary>
    /// <exception cref="InvalidOperationException">The partition is not assigned to this consumer.</exception>
    void Resume(TopicPartition partition);

    /// <summary>
    /// Returns the offset of the first unprocessed record, or null if the partition is not assigned or its position is not known yet.
    /// </summary>
    long? GetPosition(TopicPartition partition);

    /// <summary>Commits all delivered records, including the current one. Call it in the read loop, after processing.</summary>
    /// <remarks>During <c>HandleAsync</c>, it commits only records whose handlers have returned.</remarks>
    /// <exception cref="BarnabasException">At least one offset is not known to be committed. <see cref="Base.ErrorCode.IllegalGeneration"/>
    /// means that the partition of the current record was revoked or lost.</exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
    Task CommitAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Commits the given offsets, and does not change the position. Disable automatic commits, which would overwrite these offsets.
    /// </summary>
    /// <param name="offsets">For each partition, the next offset to read: that of the last processed record plus one.</param>
    /// <param name="cancellationToken">Ends the wait. The commit may still succeed.</param>
    /// <exception cref="ArgumentException">An offset is negative, or a partition is invalid or repeated.</exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
    /// <exception cref="BarnabasException">At least one offset is not known to be committed.
    /// <see cref="Base.ErrorCode.IllegalGeneration"/> means that a subscribed consumer does not own one of the partitions; the offsets of
    /// the other partitions are committed.</exception>
    Task CommitAsync(IEnumerable<KeyValuePair<TopicPartition, long>> offsets, CancellationToken cancellationToken = default);

    /// <summary>Returns the group's committed offset for a partition, or null if there is none.</summary>
    /// <exception cref="BarnabasException">The request failed or timed out.</exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
    Task<long?> GetCommittedOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default);
}
