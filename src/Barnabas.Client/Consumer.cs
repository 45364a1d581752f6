using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Handling;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Options;
using Barnabas.Client.Serialization;

namespace Barnabas.Client;

/// <summary>Consumes records, with manually assigned partitions or as a member of a consumer group.</summary>
/// <remarks>A record counts as processed when the loop over <see cref="ReadAsync"/> requests the next record, and only processed records
/// are committed. If a loop ends early, by an exception or <c>break</c>, the next loop starts with the same record, unless
/// <see cref="CommitAsync(CancellationToken)"/> was called for it. Only one loop may read at a time.</remarks>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
[SuppressMessage("Naming", "CA1725", Justification = "Callers may pass the released parameter names.")]
public sealed class Consumer<TKey, TValue> : IConsumer<TKey, TValue>
{
    private readonly ClientCore _client;
    private readonly ConsumerCore _core;
    private readonly IDeserializer<TKey> _keys;
    private readonly IDeserializer<TValue> _values;
    private readonly Lock _disposeLock = new();
    private volatile Task? _disposed;

    /// <summary>Creates a consumer, which connects on first use.</summary>
    /// <param name="options">The options, which are copied. Without <see cref="ClientOptions.OnWarning"/>, warnings go to standard
    /// error.</param>
    /// <param name="keys">The key deserializer, or null for <see cref="Serdes.For{T}"/>.</param>
    /// <param name="values">The value deserializer, or null for <see cref="Serdes.For{T}"/>.</param>
    /// <exception cref="ArgumentException">The options are inconsistent, or contain no bootstrap server.</exception>
    /// <exception cref="NotSupportedException">A type has no built-in deserializer.</exception>
    public Consumer(ConsumerOptions options, IDeserializer<TKey>? keys = null, IDeserializer<TValue>? values = null)
        : this(
            options.ToSettings(),
            options.ToConsumerConnectionSettings(),
            options.RebalanceListener,
            keys ?? Serdes.For<TKey>(),
            values ?? Serdes.For<TValue>()
        ) { }

    private Consumer(
        ConsumerSettings settings,
        ConnectionSettings connections,
        IRebalanceListener? listener,
        IDeserializer<TKey> keys,
        IDeserializer<TValue> values
    )
        : this(new ClientCore(connections, settings.AllowAutoCreateTopics), settings, listener, keys, values) { }

    internal Consumer(
        ClientCore client,
        ConsumerSettings settings,
        IRebalanceListener? listener = null,
        IDeserializer<TKey>? keys = null,
        IDeserializer<TValue>? values = null
    )
    {
        _client = client;
        _core = new ConsumerCore(client, settings, listener);
        _keys = keys ?? Serdes.For<TKey>();
        _values = values ?? Serdes.For<TValue>();
    }

    /// <summary>The consumer's state, for transactions that commit its offsets.</summary>
    internal ConsumerCore Core => _core;

    /// <summary>The connections, for health checks.</summary>
    internal ClientCore Client => _client;

    /// <inheritdoc/>
    public IReadOnlyCollection<TopicPartition> Assignment => Call(() => _core.Assigned.Keys.ToArray());

    /// <summary>The prefetched bytes, before decompression.</summary>
    internal long BufferedBytes => Call(() => _core.BufferedBytes);

    /// <inheritdoc cref="ConsumerCore.FetchVisitCount"/>
    internal long FetchVisitCount => Call(() => _core.FetchVisitCount);

    /// <summary>Whether a read loop is waiting for records.</summary>
    internal bool IsReaderWaiting => Call(() => _core.Buffer.HasWaiter);

    /// <inheritdoc/>
    public void Subscribe(params string[] topics) => Subscribe(topics, null);

    /// <inheritdoc/>
    public void SubscribePattern(string pattern) => Subscribe([], pattern);

    /// <inheritdoc/>
    public void Assign(params TopicPartition[] partitions) =>
        Call(() =>
        {
            if (_core.Group is not null)
            {
                throw new InvalidOperationException("Cannot assign partitions to a consumer that has subscribed: its group assigns them.");
            }

            Array.ForEach(partitions, topicPartition => Validate(topicPartition, nameof(partitions)));
            _core.AssignManually([.. partitions]);
            return true;
        });

    /// <inheritdoc/>
    public async IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync([EnumeratorCancellation] CancellationToken cancel = default)
    {
        await using var reader = CreateReader(cancel);
        while (await reader.MoveNextAsync().ConfigureAwait(false))
        {
            yield return reader.Current;
        }
    }

    /// <summary>
    /// Like <see cref="ReadAsync"/>, for a graceful shutdown: the token ends the loop normally, after the loop has finished its current
    /// record. That record counts as processed, however long it takes, so the disposal commits it.
    /// </summary>
    /// <remarks>If the loop abandons a record, it must throw or <c>break</c>.</remarks>
    /// <param name="stop">Ends the loop before its next record.</param>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    public async IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadUntilAsync([EnumeratorCancellation] CancellationToken stop)
    {
        var reader = CreateReader(stop);
        await using var _ = reader.ConfigureAwait(false);
        while (true)
        {
            try
            {
                if (!await reader.MoveNextAsync().ConfigureAwait(false))
                {
                    break;
                }
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                break;
            }

            yield return reader.Current;

            // A canceled move would leave the record unprocessed.
            _core.FinishRecord();
        }
    }

    /// <summary>
    /// Reads batches of up to <paramref name="countMax"/> already fetched records of one partition, without waiting for more. The list is
    /// reused for the next batch.
    /// </summary>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    public async IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int countMax = int.MaxValue,
        [EnumeratorCancellation] CancellationToken cancel = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(countMax, 1);
        var records = new List<ConsumeRecord<TKey, TValue>>();
        await using var reader = CreateReader(cancel);
        while (await reader.MoveNextAsync(records, countMax).ConfigureAwait(false))
        {
            yield return records;
        }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount,
        TimeSpan maxWait,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        var maxWaitMs = Durations.ToMs(maxWait, 0);
        var reader = CreateReader(cancellationToken, ReadMode.Batches);
        await using var _ = reader.ConfigureAwait(false);
        while (await reader.CollectAsync(maxCount, maxWaitMs).ConfigureAwait(false) is { } records)
        {
            yield return records;
        }
    }

    /// <summary>
    /// Processes records concurrently, in the order that <see cref="ConsumerOptions.HandlerOrder"/> selects. One handler receives each
    /// partition in offset order. The committed offset never advances past an unprocessed record.
    /// </summary>
    /// <remarks>The task completes when the consumer is disposed. If a handler throws, the task waits for the running handlers and
    /// rethrows. The next read then starts at the first unprocessed record.</remarks>
    /// <param name="handle">The handler, which runs on the thread pool. Its token is canceled by <paramref name="cancel"/> or when another
    /// handler throws. The token is also canceled when the partition is lost or, in a group, after
    /// <see cref="ConsumerOptions.MaxPollIntervalMs"/>. In these two cases, an exception from the handler does not stop reading, and the
    /// record is delivered again.</param>
    /// <param name="concurrency">The maximum number of concurrent handlers, at least 1.</param>
    /// <param name="cancel">Stops reading with an <see cref="OperationCanceledException"/>.</param>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    public Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        CancellationToken cancel = default
    ) => HandleAsync(handle, concurrency, (_, error, _) => ValueTask.FromException<TimeSpan?>(error), cancel);

    /// <summary>
    /// Processes records concurrently, with a retry policy for handlers that throw. While a record waits for its retry, the records that
    /// must follow it wait too, and the others continue. A revocation does not wait for pending retries.
    /// </summary>
    /// <param name="handle">The handler, which runs on the thread pool.</param>
    /// <param name="concurrency">The maximum number of concurrent handlers, at least 1.</param>
    /// <param name="failed">Receives the record, the exception and the number of failures so far, starting at 1. It returns the delay
    /// before the next attempt, or null to treat the record as processed. If it throws, reading stops.</param>
    /// <param name="cancel">Stops reading with an <see cref="OperationCanceledException"/>.</param>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    public Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed,
        CancellationToken cancel = default
    ) => HandleAsync(handle, concurrency, failed, detachesFailures: false, drainMs: 0, stop: CancellationToken.None, abort: cancel);

    /// <inheritdoc/>
    public void Seek(TopicPartition partition, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        Call(() =>
        {
            _core.Seek(partition, offset);
            return true;
        });
    }

    /// <inheritdoc/>
    public async Task SeekAsync(TopicPartition partition, DateTimeOffset time, CancellationToken cancel = default)
    {
        var found = await LookupAsync(partition, time.ToUnixTimeMilliseconds(), cancel).ConfigureAwait(false);
        Seek(partition, found >= 0 ? found : await LookupAsync(partition, OffsetLookup.Latest, cancel).ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public Task<long> GetBeginningOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default) =>
        LookupAsync(partition, OffsetLookup.Earliest, cancellationToken);

    /// <inheritdoc/>
    public Task<long> GetEndOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default) =>
        LookupAsync(partition, OffsetLookup.Latest, cancellationToken);

    /// <inheritdoc/>
    public void Pause(TopicPartition partition) =>
        Call(() =>
        {
            _core.Pause(partition);
            return true;
        });

    /// <inheritdoc/>
    public void Resume(TopicPartition partition) =>
        Call(() =>
        {
            _core.Resume(partition);
            return true;
        });

    /// <inheritdoc/>
    public long? GetPosition(TopicPartition partition) => Call(() => _core.Assigned.GetValueOrDefault(partition)?.Run?.ProcessedTo);

    /// <inheritdoc/>
    public Task CommitAsync(CancellationToken cancel = default)
    {
        _core.FinishRecord();
        return CommitOnLoopAsync(_core.CommitProcessed, cancel);
    }

    /// <inheritdoc/>
    public Task CommitAsync(IEnumerable<KeyValuePair<TopicPartition, long>> offsets, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(offsets);
        var copy = new Dictionary<TopicPartition, long>();
        foreach (var (topicPartition, offset) in offsets)
        {
            Validate(topicPartition, nameof(offsets));
            if (offset < 0 || !copy.TryAdd(topicPartition, offset))
            {
                throw new ArgumentException(
                    $"Cannot commit offset {offset} for {topicPartition}. Pass one offset of 0 or more per partition.",
                    nameof(offsets)
                );
            }
        }

        return CommitOnLoopAsync(done => _core.Commit(copy, done), cancellationToken);
    }

    /// <inheritdoc/>
    public Task<long?> GetCommittedOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default) =>
        CallAsync<long?>(
            (done, fail) =>
                RequireGroup()
                    .Fetch([partition], _core.Settings.CallTimeoutMs, (found, failure) =>
                    {
                        if (failure is null)
                        {
                            done(found.TryGetValue(partition, out var committed) ? committed.Offset : null);
                        }
                        else
                        {
                            fail(new BarnabasException(failure));
                        }
                    }),
            cancellationToken
        );

    /// <summary>
    /// Ends the read loop, waits for its current record, commits the processed records and leaves the group. It returns within
    /// <see cref="ConsumerOptions.DisposeTimeout"/>, even if no broker responds.
    /// </summary>
    /// <remarks>Never throws. The current record gets half of the time; <see cref="ReadUntilAsync"/> has no such limit. A record that takes
    /// longer, or a final commit that fails, is reported as a warning, and the records are delivered again.</remarks>
    public ValueTask DisposeAsync()
    {
        lock (_disposeLock)
        {
            return new ValueTask(_disposed ??= CloseAsync());
        }
    }

    /// <summary>The blocking form of <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>
    /// Processes records until <paramref name="stop"/> is canceled. It then finishes the records that precede a started one, for about
    /// <paramref name="drainMs"/> at most. Only <paramref name="abort"/> cancels the running handlers. See also
    /// <see cref="RecordDispatcher{TKey, TValue}.DetachesFailures"/>.
    /// </summary>
    internal async Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed,
        bool detachesFailures,
        long drainMs,
        CancellationToken stop,
        CancellationToken abort
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(concurrency, 1);
        using var scheduler = new HandlerScheduler(_core, concurrency);
        using var aborting = CancellationTokenSource.CreateLinkedTokenSource(abort);
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(aborting.Token);
        using var stopping = stop.Register(() =>
        {
            scheduler.Drain(ClientPlatform.NowMs + drainMs);
            reading.Cancel();
        });
        try
        {
            var reader = CreateReader(reading.Token, ReadMode.Handlers, scheduler);
            await using var _ = reader.ConfigureAwait(false);
            await new RecordDispatcher<TKey, TValue>(_core, scheduler, handle, failed, concurrency) { DetachesFailures = detachesFailures }
                .RunAsync(reader, aborting)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (abort.IsCancellationRequested)
        {
            throw new OperationCanceledException(abort);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            foreach (var (run, repeated) in scheduler.FindUnfinished().Where(each => each.Repeated > 0))
            {
                _core.OnWarning(
                    $"{run.TopicPartition}: {repeated} handled records will be delivered again, because the record at offset "
                        + $"{run.ProcessedTo} is failing, or could not be handled within the drain timeout of {drainMs} ms"
                );
            }
        }
    }

    private static void Validate(TopicPartition topicPartition, string parameter)
    {
        if (string.IsNullOrEmpty(topicPartition.Topic) || topicPartition.Partition < 0)
        {
            throw new ArgumentException(
                $"'{topicPartition}' is not a partition. Pass a topic name and a partition number of 0 or more.",
                parameter
            );
        }
    }

    private Task<bool> CommitOnLoopAsync(Action<Action<CallFailure?>> commit, CancellationToken cancellationToken) =>
        CallAsync<bool>(
            (done, fail) =>
            {
                RequireGroup();
                commit(ToCommitCallback(done, fail));
            },
            cancellationToken
        );

    private static Action<CallFailure?> ToCommitCallback(Action<bool> done, Action<Exception> fail) =>
        failure =>
        {
            if (failure is null)
            {
                done(true);
            }
            else
            {
                fail(new BarnabasException(failure));
            }
        };

    private async Task CloseAsync()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Run(() => _core.Close(closed.SetResult));
        await closed
            .Task.WaitAsync(TimeSpan.FromMilliseconds(Math.Max(0, _core.Settings.CloseTimeoutMs)), ClientPlatform.Current.Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _client.DisposeAsync().ConfigureAwait(false);
    }

    private ReadLoop<TKey, TValue> CreateReader(
        CancellationToken cancellationToken,
        ReadMode mode = ReadMode.Records,
        HandlerScheduler? scheduler = null
    )
    {
        ObjectDisposedException.ThrowIf(_disposed is not null, this);
        return new ReadLoop<TKey, TValue>(_core, _keys, _values, mode, scheduler, cancellationToken);
    }

    private void Subscribe(string[] topics, string? pattern) =>
        Call(() =>
        {
            if (_core.Settings.Member is null)
            {
                throw new InvalidOperationException("Cannot subscribe without a group: set group.id, or use Assign.");
            }

            if (Array.Exists(topics, string.IsNullOrWhiteSpace))
            {
                throw new ArgumentException("A topic name is empty.", nameof(topics));
            }

            _core.Subscribe([.. topics], pattern);
            return true;
        });

    private GroupOffsetClient RequireGroup() =>
        _core.Commits.Committer ?? throw new InvalidOperationException("Committed offsets require a group: set group.id.");

    private Task<long> LookupAsync(TopicPartition partition, long time, CancellationToken cancellationToken) =>
        CallAsync<long>(
            (done, fail) =>
                OffsetLookup.Start(
                    _client,
                    new Dictionary<TopicPartition, long> { [partition] = time },
                    _core.Settings.ReadsCommitted,
                    _core.Settings.CallTimeoutMs,
                    (found, failure) =>
                    {
                        if (failure is null)
                        {
                            done(found[partition].Offset);
                        }
                        else
                        {
                            fail(new BarnabasException(failure));
                        }
                    }
                ),
            cancellationToken
        );

    /// <summary>Runs a function on the loop, and blocks for its result. The function must not wait for a broker.</summary>
    private T Call<T>(Func<T> action)
    {
        ObjectDisposedException.ThrowIf(_disposed is not null, this);
        return _client.CallAsync(action).GetAwaiter().GetResult();
    }

    private async Task<T> CallAsync<T>(Action<Action<T>, Action<Exception>> start, CancellationToken cancellationToken)
    {
        // Code that processes the current record, and the rebalance listener, may still commit while the consumer is being disposed.
        ObjectDisposedException.ThrowIf(_disposed is { IsCompleted: true }, this);
        cancellationToken.ThrowIfCancellationRequested();
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Run(() =>
        {
            try
            {
                start(result => completion.TrySetResult(result), error => completion.TrySetException(error));
            }
            catch (InvalidOperationException rejected)
            {
                completion.TrySetException(rejected);
            }
        });
        return await completion.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The former name of <see cref="GetBeginningOffsetAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<long> FindStartAsync(TopicPartition partition, CancellationToken cancel = default) =>
        GetBeginningOffsetAsync(partition, cancel);

    /// <summary>The former name of <see cref="GetEndOffsetAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<long> FindEndAsync(TopicPartition partition, CancellationToken cancel = default) => GetEndOffsetAsync(partition, cancel);

    /// <summary>The former name of <see cref="GetCommittedOffsetAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<long?> FindCommittedAsync(TopicPartition partition, CancellationToken cancel = default) =>
        GetCommittedOffsetAsync(partition, cancel);
}
