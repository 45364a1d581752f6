using System.Runtime.CompilerServices;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Handling;
using Barnabas.Client.Serialization;
using Barnabas.Client.Telemetry;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Consuming;

/// <summary>
/// One read loop over a consumer's records, singly or in batches. Owned by the application code that iterates; a consumer has one at a
/// time.
/// </summary>
internal sealed class ReadLoop<TKey, TValue> : IAsyncDisposable
{
    private readonly ConsumerCore _core;
    private readonly RecordPreparation<TKey, TValue>? _preparation;
    private readonly RecordCursor _cursor;
    private readonly CancellationToken _cancellationToken;
    private readonly CancellationTokenRegistration _registration;
    private readonly ReadMode _mode;
    private readonly HandlerScheduler? _scheduler;
    private IDeserializer<TKey> _keys;
    private IDeserializer<TValue> _values;
    private int _delivered;
    private long _batchBytes;
    private bool _isStopped,
        _isDisposed,
        _copiesHeaders;

    /// <summary>Claims the consumer's cursor.</summary>
    /// <param name="core">The consumer.</param>
    /// <param name="keys">The key deserializer.</param>
    /// <param name="values">The value deserializer.</param>
    /// <param name="mode">How records are marked as processed.</param>
    /// <param name="scheduler">Tracks the processed records for <see cref="ReadMode.Handlers"/>; otherwise null.</param>
    /// <param name="cancellationToken">Ends the loop.</param>
    public ReadLoop(
        ConsumerCore core,
        IDeserializer<TKey> keys,
        IDeserializer<TValue> values,
        ReadMode mode,
        HandlerScheduler? scheduler,
        CancellationToken cancellationToken
    )
    {
        _core = core;
        _keys = keys;
        _values = values;
        _preparation = RecordPreparation<TKey, TValue>.Create(keys, values, core.OnWarning, cancellationToken);
        _mode = mode;
        _scheduler = scheduler;
        _cancellationToken = cancellationToken;
        _cursor = core.BeginReading(mode);
        _copiesHeaders = mode != ReadMode.Records;
        core.Waiter.CancellationToken = cancellationToken;
        _registration = cancellationToken.UnsafeRegister(
            _ => core.Loop.Post(new ActionTask(() => core.Buffer.End(new OperationCanceledException(cancellationToken)))),
            null
        );
    }

    /// <summary>The current record, which is valid after a successful move.</summary>
    public ConsumeRecord<TKey, TValue> Current { get; private set; }

    /// <summary>The hash of the current key, or null if the record has no key or no handlers are used.</summary>
    public uint? KeyHash { get; private set; }

    /// <summary>The size of the current key and value.</summary>
    public int Bytes { get; private set; }

    /// <summary>The size of the current record in its batch, including its headers.</summary>
    public int EncodedBytes => _cursor.RecordBytes.Length;

    /// <summary>Marks the current record as processed, and moves to the next.</summary>
    public ValueTask<bool> MoveNextAsync()
    {
        if (_cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<bool>(_cancellationToken);
        }

        _core.LastReadMs = ClientPlatform.NowMs;
        MarkProcessed();
        return TryMove() ? new ValueTask<bool>(true) : MoveToNextFetchAsync();
    }

    /// <summary>
    /// Marks the previous records as processed, and fills the list with fetched records of one partition. Returns false at the end.
    /// </summary>
    public async ValueTask<bool> MoveNextAsync(List<ConsumeRecord<TKey, TValue>> records, int maxCount)
    {
        records.Clear();
        _copiesHeaders = true;
        if (!await MoveNextAsync().ConfigureAwait(false))
        {
            return false;
        }

        records.Add(Current);
        _batchBytes = Bytes;
        Fill(records, maxCount);
        return true;
    }

    /// <summary>Completes the previous batch, and collects the next from all partitions. Returns null at the end.</summary>
    /// <param name="maxCount">The maximum number of records.</param>
    /// <param name="maxWaitMs">How long the first record waits for others.</param>
    public async ValueTask<List<ConsumeRecord<TKey, TValue>>?> CollectAsync(int maxCount, long maxWaitMs)
    {
        List<ConsumeRecord<TKey, TValue>> records = [];
        var batch = _core.Batch;
        var dueMs = 0L;
        while (true)
        {
            if (records.Count == 0)
            {
                // Completes the delivered batch, or a range that held only markers and aborted records.
                batch.Complete();
                ReleaseBatch();
                _batchBytes = 0;
                dueMs = 0;
            }

            _cancellationToken.ThrowIfCancellationRequested();
            var isReady = _cursor.HasData && batch.TryHold(_cursor.Run) && FillBatch(records, maxCount);
            if (!isReady && records.Count == 0 && _cursor.HasData)
            {
                batch.Deliver();
                batch.Complete();
                ReleaseBatch();
            }

            if (!isReady)
            {
                if (_preparation is { IsWaiting: true })
                {
                    await _preparation.WaitAsync().ConfigureAwait(false);
                }

                var nowMs = _core.LastReadMs = ClientPlatform.NowMs;
                dueMs = dueMs == 0 && records.Count > 0 ? nowMs + maxWaitMs : dueMs;
                long? waitMs = records.Count == 0 ? null : Math.Max(0, dueMs - nowMs);
                if (await _core.Waiter.RequestAsync(_core.Loop, DetachFetch(), batchWaitMs: waitMs).ConfigureAwait(false) is { } fetched)
                {
                    _cursor.Begin(fetched);
                    continue;
                }

                if (records.Count == 0)
                {
                    return null;
                }
            }

            // A partition can be lost or repositioned while the batch fills.
            records.RemoveAll(record => record.Run.IsInvalid);
            batch.Deliver();
            if (records.Count > 0)
            {
                records.ForEach(record => record.Run.DeliveredTo = record.Offset + 1);
                _core.LastReadMs = ClientPlatform.NowMs;
                return records;
            }
        }
    }

    /// <summary>Returns the unprocessed records to the buffer, so that the next loop starts with them. No move may follow.</summary>
    public async ValueTask StopAsync()
    {
        if (!_isStopped)
        {
            _isStopped = true;
            await _registration.DisposeAsync().ConfigureAwait(false);
            await _core.Waiter.RequestAsync(_core.Loop, DetachFetch(), isLast: true).ConfigureAwait(false);
        }
    }

    /// <summary>Stops the loop, and lets another one begin.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            await StopAsync().ConfigureAwait(false);
            _core.EndReading();
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> MoveToNextFetchAsync()
    {
        while (true)
        {
            // Transaction markers after the last record are processed together with it.
            MarkProcessed();
            if (_preparation is { IsWaiting: true })
            {
                // The request below returns the same data, unless the partition was revoked, paused or repositioned meanwhile.
                await _preparation.WaitAsync().ConfigureAwait(false);
            }

            if (await _core.Waiter.RequestAsync(_core.Loop, DetachFetch()).ConfigureAwait(false) is not { } fetched)
            {
                return false;
            }

            _core.LastReadMs = ClientPlatform.NowMs;
            _cursor.Begin(fetched);
            if (TryMove())
            {
                return true;
            }
        }
    }

    private void ReleaseBatch()
    {
        if (_core.Batch.Release())
        {
            _core.OnHandlerFinished();
        }
    }

    private bool FillBatch(List<ConsumeRecord<TKey, TValue>> records, int maxCount)
    {
        try
        {
            return Fill(records, maxCount);
        }
        finally
        {
            _core.Batch.Advance(_cursor.Run, _cursor.ReadTo, _cursor.ReadEpoch);
        }
    }

    /// <summary>Adds records from the current fetched data. Returns true if the batch must be delivered now.</summary>
    private bool Fill(List<ConsumeRecord<TKey, TValue>> records, int maxCount)
    {
        try
        {
            while (records.Count < Math.Min(maxCount, _core.Settings.MaxPollRecords) && _batchBytes <= _core.Settings.MaxBufferedBytes / 4)
            {
                if (!TryMove())
                {
                    // The collected records do not wait for the preparation of the next one.
                    return records.Count > 0 && _preparation is { IsWaiting: true };
                }

                records.Add(Current);
                _batchBytes += Bytes;
            }
        }
        catch (RecordException) when (records.Count > 0)
        {
            // The earlier records are delivered first. The next move reaches the same record and throws.
        }

        return true;
    }

    private void MarkProcessed()
    {
        if (_mode == ReadMode.Records)
        {
            _cursor.MarkProcessed();
        }
    }

    private CompletedFetch? DetachFetch()
    {
        if (_delivered > 0)
        {
            ClientTelemetry.RecordConsumed(_cursor.Run.TopicPartition.Topic, _core.Settings.Member?.GroupId, _delivered);
            _delivered = 0;
        }

        if (_scheduler is not null && _cursor.HasData)
        {
            _scheduler.AdvanceTo(_cursor.Run, _cursor.ReadTo, _cursor.ReadEpoch);
        }

        return _cursor.End(advanceAll: _mode != ReadMode.Records);
    }

    private bool TryMove()
    {
        if (_scheduler is not null && _cursor is { HasData: true, Run.IsThrottled: true })
        {
            return false;
        }

        if (!_cursor.TryNext(out var record) || (_preparation is not null && !TryPrepare(_preparation, record)))
        {
            return false;
        }

        var cursor = _cursor;
        KeyHash = _scheduler is not null && record.Key.HasValue ? Murmur2.Hash(record.Key.Span) : null;
        Bytes = record.Key.Span.Length + record.Value.Span.Length;
        Current = new ConsumeRecord<TKey, TValue>(
            cursor.Run,
            cursor.Offset,
            cursor.Batch.PartitionLeaderEpoch,
            cursor.GetTimestamp(record),
            Deserialize(_keys, record.Key, record),
            Deserialize(_values, record.Value, record),
            GetHeaders(record)
        );
        _delivered++;
        if (_mode != ReadMode.Batches)
        {
            cursor.Run.DeliveredTo = cursor.Offset + 1;
        }

        return true;
    }

    private bool TryPrepare(RecordPreparation<TKey, TValue> preparation, in Record record)
    {
        var headers = new ConsumeHeaders(_cursor, _cursor.BatchNumber, _cursor.RecordPosition, record.HeaderCount);
        if (!preparation.TryPrepare(_cursor.Run, _cursor.Offset, record, headers))
        {
            _cursor.Unread();
            return false;
        }

        (_keys, _values) = (preparation.Keys, preparation.Values);
        return true;
    }

    private ConsumeHeaders GetHeaders(in Record record) =>
        record.HeaderCount == 0 ? default
        : _copiesHeaders ? new ConsumeHeaders(record.HeaderBytes, record.HeaderCount)
        : new ConsumeHeaders(_cursor, _cursor.BatchNumber, _cursor.RecordPosition, record.HeaderCount);

    private T Deserialize<T>(IDeserializer<T> deserializer, OptionalBytes bytes, in Record record)
    {
        try
        {
            return deserializer.Deserialize(bytes.Span, !bytes.HasValue);
        }
        catch (Exception error)
        {
            _cursor.Unread();
            _cursor.Run.UnreadableTo = _cursor.Offset + 1;
            throw RecordException.FromDeserializer(_cursor.Run.TopicPartition, _cursor.Offset, record, typeof(T), error);
        }
    }
}
