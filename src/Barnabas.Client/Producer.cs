using System.Diagnostics.CodeAnalysis;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Producing.Transactions;
using Barnabas.Client.Serialization;
using Barnabas.Client.Telemetry;
using Barnabas.Protocol.Records;

namespace Barnabas.Client;

/// <summary>Writes records to topics. One for the whole program is enough: any thread may send, and connections are shared.</summary>
[SuppressMessage("Naming", "CA1725", Justification = "Callers may pass the released parameter names.")]
public sealed class Producer<TKey, TValue> : IProducer<TKey, TValue>
{
    private readonly ProducerCore _core;
    private readonly ISerializer<TKey> _keys;
    private readonly ISerializer<TValue> _values;

    /// <summary>Makes a producer, which connects when it has something to send.</summary>
    /// <param name="options">Copied.</param>
    /// <param name="keys">Null for the one of <see cref="Serdes.For{T}"/>.</param>
    /// <param name="values">As <paramref name="keys"/>.</param>
    /// <exception cref="ArgumentException">The options contradict each other, or name no broker.</exception>
    /// <exception cref="NotSupportedException">There is no serializer for the type.</exception>
    public Producer(ProducerOptions options, ISerializer<TKey>? keys = null, ISerializer<TValue>? values = null)
        : this(new ProducerCore(options.ToConnections(), options.ToSettings()), keys ?? Serdes.For<TKey>(), values ?? Serdes.For<TValue>())
    {
    }

    internal Producer(ProducerCore core, ISerializer<TKey> keys, ISerializer<TValue> values)
    {
        _core = core;
        _keys = keys;
        _values = values;
    }

    /// <summary>The connections, for health checks.</summary>
    internal ClientCore Client => _core.Client;

    /// <inheritdoc cref="SendAsync(ProduceRecord{TKey, TValue}, CancellationToken)"/>
    public ValueTask<RecordPlace> SendAsync(string topic, TKey key, TValue value, CancellationToken cancel = default) =>
        SendAsync(new ProduceRecord<TKey, TValue>(topic, key, value), cancel);

    /// <summary>
    /// Sends a record, and completes when it is written. Records of one partition are written in the order of the calls, awaited or not. The
    /// call itself blocks only when <see cref="ProducerOptions.BufferBytes"/> are used up.
    /// </summary>
    /// <param name="record">Copied: what it refers to may change when this returns.</param>
    /// <param name="cancel">Ends the waiting. A record that has its place among others is sent all the same.</param>
    /// <exception cref="BarnabasException">The record was not written, or perhaps not: the message says which.</exception>
    public ValueTask<RecordPlace> SendAsync(ProduceRecord<TKey, TValue> record, CancellationToken cancel = default)
    {
        cancel.ThrowIfCancellationRequested();
        var scratch = ProducerScratch.Take();
        SendSpan? span = null;
        try
        {
            var hasKey = _keys.Serialize(record.Key, scratch.Key);
            var hasValue = _values.Serialize(record.Value, scratch.Value);
            foreach (var (name, value) in record.Headers ?? [])
            {
                scratch.AddHeader(name, value);
            }

            var headerCount = record.Headers?.Count ?? 0;
            if (ClientTelemetry.Spans.HasListeners())
            {
                span = SendSpan.Begin(record, _core.Client.Settings.ClientId, scratch, ref headerCount);
            }

            var sent = _core.Send(
                record.Topic,
                record.Partition ?? -1,
                new OutgoingBytes
                {
                    Key = hasKey ? scratch.Key.Written : OptionalBytes.Null,
                    Value = hasValue ? scratch.Value.Written : OptionalBytes.Null,
                    Headers = scratch.Headers.Written,
                    HeaderCount = headerCount,
                    TimestampMs = (record.Timestamp ?? DateTimeOffset.UtcNow).ToUnixTimeMilliseconds(),
                },
                span,
                cancel);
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
    /// Begins a transaction, to which all records belong that are sent before its end. Needs <see cref="ProducerOptions.TransactionalId"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is an open one, or the producer has no transactions.</exception>
    /// <exception cref="BarnabasException">The coordinator refused it, or did not answer.</exception>
    public Task<Transaction> BeginTransactionAsync(CancellationToken cancel = default) => BeginAsync(null, cancel);

    /// <summary>
    /// Begins a transaction that belongs to what a consumer reads: a commit says that the records are done which the consumer has given out, and
    /// behind an abort it gives them out again. The consumer must commit nothing itself (<c>enable.auto.commit=false</c>).
    /// </summary>
    /// <inheritdoc cref="BeginTransactionAsync(CancellationToken)"/>
    public Task<Transaction> BeginTransactionAsync<TInKey, TInValue>(Consumer<TInKey, TInValue> input, CancellationToken cancel = default) =>
        BeginAsync(new TransactionInput(input.Core), cancel);

    /// <summary>Waits until all that was sent before is written or has failed; nothing lingers.</summary>
    /// <exception cref="BarnabasException">Records have failed that nobody awaited.</exception>
    public Task FlushAsync(CancellationToken cancel = default) => _core.FlushAsync(cancel);

    /// <summary>Sends what is left, for <see cref="ProducerOptions.DisposeTimeout"/> at most, and closes the connections.</summary>
    /// <exception cref="BarnabasException">Records were not written; the message says how many.</exception>
    public Task CloseAsync() => _core.CloseAsync();

    /// <summary>
    /// As <see cref="CloseAsync"/>, but never throws, so that it cannot replace an exception of the caller. Lost records are reported to
    /// <see cref="ClientOptions.OnWarning"/>, or to standard error when that is not set. To get an exception, flush or close first.
    /// </summary>
    public ValueTask DisposeAsync() => _core.DisposeAsync();

    /// <summary>As <see cref="DisposeAsync"/>, blocking.</summary>
    public void Dispose() => _core.DisposeAsync().AsTask().GetAwaiter().GetResult();

    async Task<ITransaction> IProducer<TKey, TValue>.BeginTransactionAsync(CancellationToken cancellationToken) =>
        await BeginTransactionAsync(cancellationToken).ConfigureAwait(false);

    async Task<ITransaction> IProducer<TKey, TValue>.BeginTransactionAsync<TInKey, TInValue>(
        IConsumer<TInKey, TInValue> input, CancellationToken cancellationToken) => input is Consumer<TInKey, TInValue> consumer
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
            // The caller never gets the transaction, which would stay open and block every later one.
            _ = beginning.ContinueWith(
                static begun => begun.Result.DisposeAsync().AsTask(), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion,
                TaskScheduler.Default);
            throw;
        }
    }

    private Task<Transaction> BeginAsync(TransactionInput? input, CancellationToken cancel) => _core.Sender.Transactions is { } transactions
        ? WaitOrAbortAsync(transactions.BeginAsync(input), cancel)
        : throw new InvalidOperationException($"Set {nameof(ProducerOptions)}.{nameof(ProducerOptions.TransactionalId)} to have transactions.");
}
