using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Options;
using Barnabas.Client.Serialization;

namespace Barnabas.Client;

/// <summary>
/// Reads records of topics, alone or with the other members of a group. A record is done when the loop over <see cref="ReadAsync"/> asks for the
/// next one; only what is done is committed. Where a loop ends early, by an exception or a <c>break</c>, the next one begins with the same
/// record, unless <see cref="CommitAsync(CancellationToken)"/> was called behind it.
/// </summary>
[SuppressMessage("Naming", "CA1725", Justification = "Callers may pass the released parameter names.")]
public sealed class Consumer<TKey, TValue> : IConsumer<TKey, TValue>
{
    private readonly ClientCore _client;
    private readonly ConsumerCore _core;
    private readonly IDeserializer<TKey> _keys;
    private readonly IDeserializer<TValue> _values;
    private readonly Lock _disposing = new();
    private volatile Task? _disposed;

    /// <summary>Makes a consumer, which connects when it has something to do.</summary>
    /// <param name="options">Copied. Without <see cref="ClientOptions.OnWarning"/>, warnings go to standard error.</param>
    /// <param name="keys">Null for the one of <see cref="Serdes.For{T}"/>.</param>
    /// <param name="values">As <paramref name="keys"/>.</param>
    /// <exception cref="ArgumentException">The options contradict each other, or name no broker.</exception>
    /// <exception cref="NotSupportedException">There is no deserializer for the type.</exception>
    public Consumer(ConsumerOptions options, IDeserializer<TKey>? keys = null, IDeserializer<TValue>? values = null)
        : this(
            options.ToSettings(),
            options.OnWarning is null ? options.ToConnections() with { OnWarning = WarnOnConsole } : options.ToConnections(),
            options.RebalanceListener, keys ?? Serdes.For<TKey>(), values ?? Serdes.For<TValue>())
    {
    }

    private Consumer(
        ConsumerSettings settings, ConnectionSettings connections, IRebalanceListener? listener, IDeserializer<TKey> keys,
        IDeserializer<TValue> values)
        : this(new ClientCore(connections, settings.AllowAutoCreateTopics), settings, listener, keys, values)
    {
    }

    internal Consumer(
        ClientCore client, ConsumerSettings settings, IRebalanceListener? listener = null, IDeserializer<TKey>? keys = null,
        IDeserializer<TValue>? values = null)
    {
        _client = client;
        _core = new ConsumerCore(client, settings, listener);
        _keys = keys ?? Serdes.For<TKey>();
        _values = values ?? Serdes.For<TValue>();
    }

    /// <summary>For transactions that its offsets belong to.</summary>
    internal ConsumerCore Core => _core;

    /// <summary>The connections, for health checks.</summary>
    internal ClientCore Client => _client;

    /// <summary>What this consumer has now.</summary>
    public IReadOnlyCollection<TopicPartition> Assignment => Call(() => _core.Assigned.Keys.ToArray());

    /// <summary>Bytes that are fetched ahead, as they came.</summary>
    internal long BufferedBytes => Call(() => _core.BufferedBytes);

    /// <summary>True while a loop waits for records.</summary>
    internal bool IsWaitedFor => Call(() => _core.Parts.IsWaitedFor);

    /// <summary>Reads these topics as a member of the group, instead of those before. The group is joined when the first record is asked for.</summary>
    public void Subscribe(params string[] topics) => Subscribe(topics, null);

    /// <summary>
    /// Reads all topics whose whole names match a regular expression, also those that are made later. Names are matched by the brokers (RE2/J) with
    /// the consumer protocol, and here (.NET) with the classic one.
    /// </summary>
    /// <exception cref="ArgumentException">The pattern is none. With the consumer protocol reading says so.</exception>
    /// <exception cref="NotSupportedException">It looks around or back, which takes too long for some names.</exception>
    public void SubscribePattern(string pattern) => Subscribe([], pattern);

    /// <summary>Reads these partitions, and no others, without a group's say. Those that stay go on where they are.</summary>
    public void Assign(params TopicPartition[] partitions) => Call(() =>
    {
        if (_core.Group is not null)
        {
            throw new InvalidOperationException("This consumer has subscribed: the group says what it reads.");
        }

        Array.ForEach(partitions, at => Validate(at, nameof(partitions)));
        _core.AssignByHand([.. partitions]);
        return true;
    });

    /// <summary>
    /// The records, one at a time; waits for further ones without end. Cancelling ends the loop with an <see cref="OperationCanceledException"/>,
    /// <see cref="DisposeAsync"/> without.
    /// </summary>
    /// <exception cref="RecordException">A record cannot be read.</exception>
    /// <exception cref="BarnabasException">
    /// A retry does not help: authentication, authorization, an unsupported broker, or no valid offset under <see
    /// cref="OffsetReset.None"/>.
    /// </exception>
    public async IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync([EnumeratorCancellation] CancellationToken cancel = default)
    {
        await using var reading = Read(cancel);
        while (await reading.MoveNextAsync().ConfigureAwait(false))
        {
            yield return reading.Current;
        }
    }

    /// <summary>
    /// Reads batches of one partition's records that are already fetched, up to <paramref name="countMax"/>, without waiting for more. The
    /// list
    /// is reused for the next batch.
    /// </summary>
    /// <inheritdoc cref="ReadAsync"/>
    public async IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int countMax = int.MaxValue, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(countMax, 1);
        var records = new List<ConsumeRecord<TKey, TValue>>();
        await using var reading = Read(cancel);
        while (await reading.MoveNextAsync(records, countMax).ConfigureAwait(false))
        {
            yield return records;
        }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount, TimeSpan maxWait, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        var maxWaitMs = Durations.ToMs(maxWait, 0);
        var reading = Read(cancellationToken, ReadMode.Batches);
        await using var _ = reading.ConfigureAwait(false);
        while (await reading.CollectAsync(maxCount, maxWaitMs).ConfigureAwait(false) is { } records)
        {
            yield return records;
        }
    }

    /// <summary>
    /// Has many records handled at once, but those of one key one behind the other, in their order. What is committed never passes a record that is
    /// not done. Ends with the consumer, or by the first handler that throws, with what it threw: others get to their end first, and whoever reads
    /// next begins with the first record that is not done.
    /// </summary>
    /// <param name="handle">
    /// Called in the thread pool. Its token fires when another handler has thrown, or <paramref name="cancel"/>. It fires too when the partition is
    /// lost and, in a group, after <see cref="ConsumerOptions.MaxPollIntervalMs"/>: to throw is no failure then, and the record comes again.
    /// </param>
    /// <param name="concurrency">Handlers at once.</param>
    /// <param name="cancel">Ends the reading with an <see cref="OperationCanceledException"/>.</param>
    public Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle, int concurrency, CancellationToken cancel = default) =>
        HandleAsync(handle, concurrency, (_, error, _) => ValueTask.FromException<TimeSpan?>(error), cancel);

    /// <summary>
    /// As the other one, but a handler that throws need not end it: the record's key can rest, and with it all later records of that key in the
    /// partition, while others go on. While partitions go to other members, nothing rests any more.
    /// </summary>
    /// <param name="handle">As above.</param>
    /// <param name="concurrency">As above.</param>
    /// <param name="failed">
    /// Says what becomes of a record, by what its handler threw and how often it has, from 1: how long it rests before it is handled again, or null
    /// when it is done with. What this throws ends the reading.
    /// </param>
    /// <param name="cancel">As above.</param>
    public async Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle, int concurrency,
        Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed, CancellationToken cancel = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(concurrency, 1);
        var open = new OpenRuns();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            await using var reading = Read(stop.Token, ReadMode.Handlers, open);
            await new RecordHandling<TKey, TValue>(_core, open, handle, failed, concurrency).RunAsync(reading, stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancel);
        }
    }

    /// <summary>Goes on at another offset. What was read of the partition before does not count any more.</summary>
    /// <exception cref="InvalidOperationException">The partition is not this consumer's now.</exception>
    public void Seek(TopicPartition partition, long offset)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        Call(() =>
        {
            _core.Seek(partition, offset);
            return true;
        });
    }

    /// <summary>Goes on at the first record that is not older than this, or at the end.</summary>
    /// <inheritdoc cref="Seek"/>
    public async Task SeekAsync(TopicPartition partition, DateTimeOffset time, CancellationToken cancel = default)
    {
        var found = await LookupAsync(partition, time.ToUnixTimeMilliseconds(), cancel).ConfigureAwait(false);
        Seek(partition, found >= 0 ? found : await LookupAsync(partition, OffsetLookup.Latest, cancel).ConfigureAwait(false));
    }

    /// <summary>The first offset that the partition has.</summary>
    public Task<long> GetBeginningOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default) =>
        LookupAsync(partition, OffsetLookup.Earliest, cancellationToken);

    /// <summary>The offset behind the last record that this consumer may read.</summary>
    public Task<long> GetEndOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default) =>
        LookupAsync(partition, OffsetLookup.Latest, cancellationToken);

    /// <summary>Reads no further records of the partition, as long as this consumer has it, until <see cref="Resume"/>.</summary>
    /// <inheritdoc cref="Seek"/>
    public void Pause(TopicPartition partition) => Call(() =>
    {
        _core.Pause(partition);
        return true;
    });

    /// <summary>Reads a paused partition on where it stopped; one that is not paused is left alone.</summary>
    /// <inheritdoc cref="Seek"/>
    public void Resume(TopicPartition partition) => Call(() =>
    {
        _core.Resume(partition);
        return true;
    });

    /// <summary>The next offset that counts as not done, or null while that is not known.</summary>
    public long? GetPosition(TopicPartition partition) => Call(() => _core.Assigned.GetValueOrDefault(partition)?.Run?.DoneTo);

    /// <summary>
    /// Commits all that was given out, the record in hand too: to be called from the loop over the records, behind the work. What others wait
    /// for is in the next one's hands then.
    /// </summary>
    /// <remarks>During <c>HandleAsync</c>, it commits only records whose handlers have returned.</remarks>
    /// <exception cref="BarnabasException">
    /// It is not known to be committed; some of it may be. <see cref="ErrorCode.IllegalGeneration"/> means that the partition of the
    /// current
    /// record was revoked or lost.
    /// </exception>
    /// <exception cref="InvalidOperationException">The consumer has no <c>group.id</c>.</exception>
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
        foreach (var (at, offset) in offsets)
        {
            Validate(at, nameof(offsets));
            if (offset < 0 || !copy.TryAdd(at, offset))
            {
                throw new ArgumentException(
                    $"Cannot commit offset {offset} for {at}. Pass one offset of 0 or more per partition.", nameof(offsets));
            }
        }

        return CommitOnLoopAsync(done => _core.Commit(copy, done), cancellationToken);
    }

    /// <summary>What the group has committed for a partition; null for nothing.</summary>
    public Task<long?> GetCommittedOffsetAsync(TopicPartition partition, CancellationToken cancellationToken = default) => CallAsync<long?>(
        (done, fail) => RequireGroup().Fetch([partition], _core.Settings.CallTimeoutMs, (found, fault) =>
        {
            if (fault is null)
            {
                done(found.TryGetValue(partition, out var committed) ? committed.Offset : null);
            }
            else
            {
                fail(new BarnabasException(fault));
            }
        }),
        cancellationToken);

    /// <summary>
    /// Ends a loop that waits for records, lets one that works end its record, commits what is done, and leaves the group: all that within a limit,
    /// also when no broker answers.
    /// </summary>
    /// <remarks>Never throws. A final commit that fails is reported as a warning, and its records are delivered again.</remarks>
    public ValueTask DisposeAsync()
    {
        lock (_disposing)
        {
            return new ValueTask(_disposed ??= EndAsync());
        }
    }

    /// <summary>Does what <see cref="DisposeAsync"/> does, and blocks until that is finished.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>A console can block, and the client's loop must not.</summary>
    private static void WarnOnConsole(string warning) =>
        ThreadPool.UnsafeQueueUserWorkItem(static text => Console.Error.WriteLine($"Barnabas.Client: {text}"), warning, preferLocal: false);

    private static void Validate(TopicPartition at, string parameter)
    {
        if (string.IsNullOrEmpty(at.Topic) || at.Partition < 0)
        {
            throw new ArgumentException($"'{at}' is not a partition. Pass a topic name and a partition number of 0 or more.", parameter);
        }
    }

    private Task<bool> CommitOnLoopAsync(Action<Action<CallFault?>> commit, CancellationToken cancellationToken) => CallAsync<bool>(
        (done, fail) =>
        {
            RequireGroup();
            commit(Ended(done, fail));
        },
        cancellationToken);

    private static Action<CallFault?> Ended(Action<bool> done, Action<Exception> fail) => fault =>
    {
        if (fault is null)
        {
            done(true);
        }
        else
        {
            fail(new BarnabasException(fault));
        }
    };

    private async Task EndAsync()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Run(() => _core.Close(closed.SetResult));
        await closed.Task.WaitAsync(TimeSpan.FromMilliseconds(Math.Max(0, _core.Settings.CloseTimeoutMs)))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _client.DisposeAsync().ConfigureAwait(false);
    }

    private RecordReading<TKey, TValue> Read(CancellationToken cancel, ReadMode mode = ReadMode.Records, OpenRuns? open = null)
    {
        ObjectDisposedException.ThrowIf(_disposed is not null, this);
        return new RecordReading<TKey, TValue>(_core, _keys, _values, mode, open, cancel);
    }

    private void Subscribe(string[] topics, string? pattern) => Call(() =>
    {
        if (_core.Settings.Member is null)
        {
            throw new InvalidOperationException("Only members of a group subscribe: set group.id, or use Assign.");
        }

        if (Array.Exists(topics, string.IsNullOrWhiteSpace))
        {
            throw new ArgumentException("A topic name is empty.", nameof(topics));
        }

        _core.Subscribe([.. topics], pattern);
        return true;
    });

    private Committer RequireGroup() => _core.Commits.Committer ?? throw new InvalidOperationException("Without group.id nothing is committed.");

    private Task<long> LookupAsync(TopicPartition partition, long time, CancellationToken cancel) => CallAsync<long>(
        (done, fail) => OffsetLookup.Start(
            _client, new Dictionary<TopicPartition, long> { [partition] = time }, _core.Settings.ReadsCommitted, _core.Settings.CallTimeoutMs,
            (found, fault) =>
            {
                if (fault is null)
                {
                    done(found[partition].Offset);
                }
                else
                {
                    fail(new BarnabasException(fault));
                }
            }),
        cancel);

    /// <summary>Runs on the loop, and waits: it never waits for a broker.</summary>
    private T Call<T>(Func<T> action)
    {
        ObjectDisposedException.ThrowIf(_disposed is not null, this);
        return _client.CallAsync(action).GetAwaiter().GetResult();
    }

    private async Task<T> CallAsync<T>(Action<Action<T>, Action<Exception>> start, CancellationToken cancel)
    {
        // The current record and the rebalance listener may still commit while the consumer is being disposed.
        ObjectDisposedException.ThrowIf(_disposed is { IsCompleted: true }, this);
        cancel.ThrowIfCancellationRequested();
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _client.Run(() =>
        {
            try
            {
                start(result => answer.TrySetResult(result), error => answer.TrySetException(error));
            }
            catch (InvalidOperationException refused)
            {
                answer.TrySetException(refused);
            }
        });
        return await answer.Task.WaitAsync(cancel).ConfigureAwait(false);
    }

    /// <summary>The former name of <see cref="GetBeginningOffsetAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<long> FindStartAsync(TopicPartition partition, CancellationToken cancel = default) =>
        GetBeginningOffsetAsync(partition, cancel);

    /// <summary>The former name of <see cref="GetEndOffsetAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<long> FindEndAsync(TopicPartition partition, CancellationToken cancel = default) =>
        GetEndOffsetAsync(partition, cancel);

    /// <summary>The former name of <see cref="GetCommittedOffsetAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<long?> FindCommittedAsync(TopicPartition partition, CancellationToken cancel = default) =>
        GetCommittedOffsetAsync(partition, cancel);
}
