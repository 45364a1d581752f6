using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Producing.Transactions;
using Barnabas.Client.Scheduling;
using Barnabas.Client.Serialization;
using Barnabas.Client.Telemetry;
using Barnabas.Protocol.Records;

namespace Barnabas.Client;

/// <summary>Produces records. One instance is enough for an application: any thread may send, and sends share connections.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
[SuppressMessage("Naming", "CA1725", Justification = "Callers may pass the released parameter names.")]
public sealed class Producer<TKey, TValue> : IProducer<TKey, TValue>
{
    private readonly ProducerCore _core;
    private readonly ISerializer<TKey> _keys;
    private readonly ISerializer<TValue> _values;
    private readonly IContextualSerializer<TKey>? _contextualKeys;
    private readonly IContextualSerializer<TValue>? _contextualValues;
    private readonly bool _isContextual;

    /// <summary>Creates a producer, which connects on first use.</summary>
    /// <param name="options">The options, which are copied.</param>
    /// <param name="keys">The key serializer, or null for <see cref="Serdes.For{T}"/>.</param>
    /// <param name="values">The value serializer, or null for <see cref="Serdes.For{T}"/>.</param>
    /// <exception cref="ArgumentException">The options are inconsistent, or contain no bootstrap server.</exception>
    /// <exception cref="NotSupportedException">A type has no built-in serializer.</exception>
    public Producer(ProducerOptions options, ISerializer<TKey>? keys = null, ISerializer<TValue>? values = null)
        : this(
            new ProducerCore(options.ToConnectionSettings(), options.ToSettings()),
            keys ?? Serdes.For<TKey>(),
            values ?? Serdes.For<TValue>()
        ) { }

    internal Producer(ProducerCore core, ISerializer<TKey> keys, ISerializer<TValue> values)
    {
        _core = core;
        _keys = keys;
        _values = values;
        _contextualKeys = ContextualSerializers.Find(keys);
        _contextualValues = ContextualSerializers.Find(values);
        _isContextual = _contextualKeys is not null || _contextualValues is not null;
    }

    internal ProducerCore Core => _core;

    /// <summary>The connections, for health checks.</summary>
    internal ClientCore Client => _core.Client;

    /// <inheritdoc cref="SendAsync(ProduceRecord{TKey, TValue}, CancellationToken)"/>
    public ValueTask<RecordPlace> SendAsync(string topic, TKey key, TValue value, CancellationToken cancel = default) =>
        SendAsync(new ProduceRecord<TKey, TValue>(topic, key, value), cancel);

    /// <summary>
    /// Sends a record, and completes when the broker has acknowledged it. Records of one partition are written in the order of the calls,
    /// whether or not they are awaited. The call itself blocks only while <see cref="ProducerOptions.BufferBytes"/> is exhausted.
    /// </summary>
    /// <param name="record">The record, which is serialized before the call returns.</param>
    /// <param name="cancel">Cancels the wait. A record that is already in a batch is still sent.</param>
    /// <returns>The topic, partition and offset of the record.</returns>
    /// <exception cref="BarnabasException">The record was not written, or may not have been: the message states which.</exception>
    /// <exception cref="ArgumentException">The record's delay, delivery time, name and action are inconsistent.</exception>
    public ValueTask<RecordPlace> SendAsync(ProduceRecord<TKey, TValue> record, CancellationToken cancel = default)
    {
        cancel.ThrowIfCancellationRequested();
        var scratch = ProducerScratch.Take();
        SendSpan? span = null;
        try
        {
            var hasKey = _isContextual ? SerializeKeyInContext(ref record, scratch) : _keys.Serialize(record.Key, scratch.Key);
            var key = hasKey ? scratch.Key.Written : OptionalBytes.Null;
            var needsScheduleTopic = record.NeedsScheduleTopic;
            bool hasValue;
            int headerCount;
            if (needsScheduleTopic || record.Id is not null)
            {
                ScheduledRecordEncoder.Validate(record, key, _core.Sender.Settings);
                hasValue = record.HasValue && SerializeValue(record, scratch);
                headerCount = ScheduledRecordEncoder.WriteHeaders(record, scratch);
            }
            else
            {
                hasValue = SerializeValue(record, scratch);
                headerCount = record.Headers?.Count ?? 0;
                for (var i = 0; i < headerCount; i++)
                {
                    var (name, value) = record.Headers![i];
                    scratch.AddHeader(name, value);
                }
            }

            if (ClientTelemetry.Spans.HasListeners())
            {
                span = SendSpan.Begin(record, _core.Client.Settings.ClientId, scratch, ref headerCount);
            }

            var sent = _core.Send(
                record.Topic,
                record.Partition ?? -1,
                new SerializedRecord
                {
                    Key = key,
                    Value = hasValue ? scratch.Value.Written : OptionalBytes.Null,
                    Headers = scratch.Headers.Written,
                    HeaderCount = headerCount,
                    TimestampMs = record.Timestamp?.ToUnixTimeMilliseconds() ?? ClientPlatform.Current.WallMs,
                    Id = record.Id,
                    NeedsScheduleTopic = needsScheduleTopic,
                },
                span,
                cancel
            );
            return cancel.CanBeCanceled && !sent.IsCompleted ? new ValueTask<RecordPlace>(sent.AsTask().WaitAsync(cancel)) : sent;
        }
        catch (Exception error) when (span is not null)
        {
            span.Fail(error);
            throw;
        }
        finally
        {
            scratch.Return();
        }
    }

    /// <summary>
    /// Begins a transaction, which includes every record that is sent until it ends. Requires
    /// <see cref="ProducerOptions.TransactionalId"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">A transaction is open, or the producer has no transactional ID.</exception>
    /// <exception cref="BarnabasException">The coordinator rejected the producer, or did not respond.</exception>
    public Task<Transaction> BeginTransactionAsync(CancellationToken cancel = default) => BeginAsync(null, cancel);

    /// <summary>
    /// Begins a transaction that also commits the offsets of the records that a consumer has delivered. After an abort, the consumer
    /// delivers them again. The consumer needs a group and <c>enable.auto.commit=false</c>.
    /// </summary>
    /// <inheritdoc cref="BeginTransactionAsync(CancellationToken)"/>
    public Task<Transaction> BeginTransactionAsync<TInKey, TInValue>(
        Consumer<TInKey, TInValue> input,
        CancellationToken cancel = default
    ) => BeginAsync(new TransactionInput(input.Core), cancel);

    /// <summary>
    /// Sends buffered records without lingering, and waits until all previously sent records are acknowledged or have failed.
    /// </summary>
    /// <exception cref="BarnabasException">Records failed whose tasks were not awaited.</exception>
    public Task FlushAsync(CancellationToken cancel = default) => _core.FlushAsync(cancel);

    /// <summary>Sends buffered records for at most <see cref="ProducerOptions.DisposeTimeout"/>, then closes the connections.</summary>
    /// <exception cref="BarnabasException">Records were not written; the message states how many.</exception>
    public Task CloseAsync() => _core.CloseAsync();

    /// <summary>
    /// Closes the producer like <see cref="CloseAsync"/>, but never throws, so that it cannot replace an exception of the caller. Lost
    /// records are reported to <see cref="ClientOptions.OnWarning"/>, or to standard error if that is not set. To get an exception, flush
    /// or close first.
    /// </summary>
    public ValueTask DisposeAsync() => _core.DisposeAsync();

    /// <summary>The blocking form of <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => _core.DisposeAsync().AsTask().GetAwaiter().GetResult();

    async Task<ITransaction> IProducer<TKey, TValue>.BeginTransactionAsync(CancellationToken cancellationToken) =>
        await BeginTransactionAsync(cancellationToken).ConfigureAwait(false);

    async Task<ITransaction> IProducer<TKey, TValue>.BeginTransactionAsync<TInKey, TInValue>(
        IConsumer<TInKey, TInValue> input,
        CancellationToken cancellationToken
    ) =>
        input is Consumer<TInKey, TInValue> consumer
            ? await BeginTransactionAsync(consumer, cancellationToken).ConfigureAwait(false)
            : throw new ArgumentException("A transaction cannot read the offsets of this IConsumer. Pass a Consumer.", nameof(input));

    private static async Task<Transaction> WaitOrAbortAsync(Task<Transaction> beginning, CancellationToken cancellationToken)
    {
        try
        {
            return await beginning.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The caller never receives the transaction, so abort it. Otherwise, it would stay open and block every later transaction.
            _ = beginning.ContinueWith(
                static begun => begun.Result.DisposeAsync().AsTask(),
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnRanToCompletion,
                TaskScheduler.Default
            );
            throw;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool SerializeValue(in ProduceRecord<TKey, TValue> record, ProducerScratch scratch) =>
        _isContextual ? SerializeValueInContext(record, scratch) : _values.Serialize(record.Value, scratch.Value);

    // Inlined, the copy of the record and the context would enlarge the frame that every plain record must clear.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool SerializeKeyInContext(ref ProduceRecord<TKey, TValue> record, ProducerScratch scratch)
    {
        record = record with { Headers = scratch.CopyHeaders(record.Headers) };
        return _contextualKeys?.Serialize(record.Key, scratch.Key, new(record.Topic, isKey: true, scratch.EditableHeaders))
            ?? _keys.Serialize(record.Key, scratch.Key);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool SerializeValueInContext(in ProduceRecord<TKey, TValue> record, ProducerScratch scratch) =>
        _contextualValues?.Serialize(record.Value, scratch.Value, new(record.Topic, isKey: false, scratch.EditableHeaders))
        ?? _values.Serialize(record.Value, scratch.Value);

    private Task<Transaction> BeginAsync(TransactionInput? input, CancellationToken cancellationToken) =>
        _core.Sender.Transactions is { } transactions
            ? WaitOrAbortAsync(transactions.BeginAsync(input), cancellationToken)
            : throw new InvalidOperationException(
                $"Set {nameof(ProducerOptions)}.{nameof(ProducerOptions.TransactionalId)} to use transactions."
            );
}
