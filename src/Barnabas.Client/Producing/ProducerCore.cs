using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing.Transactions;
using Barnabas.Client.Scheduling;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Producing;

/// <summary>
/// The untyped producer that <see cref="Producer{TKey,TValue}"/> calls after serialization. Any thread may send; all other state is owned
/// by the client's loop.
/// </summary>
internal sealed class ProducerCore : IAsyncDisposable
{
    private readonly ProducerSettings _settings;
    private readonly ClientCore _core;
    private readonly BatchSender _sender;
    private readonly ProducerTopics _topics;
    private readonly UnroutedRecords _unrouted;
    private readonly DeliveryTimeoutMonitor _deliveryTimeouts;
    private int _isDisposed;

    public ProducerCore(ConnectionSettings connections, ProducerSettings settings, bool allowAutoCreateTopics = true)
    {
        _settings = settings;
        _core = new ClientCore(connections, allowAutoCreateTopics);
        _sender = new BatchSender(_core, settings);
        _topics = new ProducerTopics(topic => new TopicQueues(topic, _sender, settings));
        ScheduleTopics = new VerifiedScheduleTopics(_core, settings);
        _unrouted = new UnroutedRecords(_sender, _topics, ScheduleTopics);
        _deliveryTimeouts = new DeliveryTimeoutMonitor(_sender, () => _topics.Queues);
        _sender.OnBatchPending = _deliveryTimeouts.Start;
        if (settings.TransactionalId is not null)
        {
            _sender.Transactions = new TransactionManager(_sender, Flush, Drop);

            // InitProducerId aborts the open transaction of an earlier producer with this transactional ID. Send it now, because that
            // transaction blocks read_committed consumers.
            _core.Run(() => _sender.Identity.WhenKnown(_ => { }));
        }

        _core.Metadata.Changed = OnMetadataChanged;
    }

    public ClientCore Client => _core;

    public BatchSender Sender => _sender;

    public VerifiedScheduleTopics ScheduleTopics { get; }

    /// <summary>
    /// Appends a record to a batch, and returns its result. Blocks for at most <c>max.block.ms</c> while memory is exhausted.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition, or -1 to let the partitioner choose.</param>
    /// <param name="record">The record, which is copied.</param>
    /// <param name="span">The span that ends with the record, or null.</param>
    /// <param name="cancellationToken">Cancels the wait for memory.</param>
    public ValueTask<RecordPlace> Send(
        string topic,
        int partition,
        in SerializedRecord record,
        SendSpan? span,
        CancellationToken cancellationToken
    )
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, typeof(Producer<,>));
        _sender.Transactions?.ThrowIfNotOpen();
        if (record.MaxSize > _settings.MaxRecordBytes)
        {
            throw new BarnabasException(
                ErrorCode.MessageTooLarge,
                $"a record of {record.MaxSize} bytes exceeds max.request.size, which is {_settings.MaxRecordBytes}"
            );
        }

        while (true)
        {
            if (
                _topics.Find(topic) is { IsPaused: false } queues
                && partition < queues.Partitions.Length
                && (!record.NeedsScheduleTopic || ScheduleTopics.Contains(topic))
            )
            {
                CallFailure? failure = null;
                if ((partition < 0 ? queues.Choose(record, out failure) : queues.Partitions[partition]) is not { } queue)
                {
                    return Fail(failure!, span);
                }

                if (queue.TryAppend(record, isAdmitted: false, out var results, out var index))
                {
                    return results.GetTask(index, span);
                }
            }
            else if (_sender.Memory.TryReserve(record.MaxSize))
            {
                var unrouted = new UnroutedRecord(record, partition, _core.Loop.MeasureUs(), _sender.Unobserved);
                if (_unrouted.TryAdd(topic, unrouted))
                {
                    return unrouted.Results.GetTask(0, span);
                }

                _sender.Memory.Release(record.MaxSize);
                continue;
            }

            WaitForMemory(record.MaxSize, cancellationToken);
        }
    }

    /// <summary>Sends all buffered records without lingering, and waits for their results.</summary>
    /// <exception cref="BarnabasException">Records failed whose tasks were not awaited.</exception>
    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        await FlushAll().WaitAsync(cancellationToken).ConfigureAwait(false);
        _sender.Unobserved.ThrowIfAny();
    }

    /// <summary>
    /// Closes the producer, and reports lost records as a warning. Throwing could replace an exception that the caller is propagating.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await CloseAsync().ConfigureAwait(false);
        }
        catch (BarnabasException lost)
        {
            _core.Settings.OnDataLoss(lost.Message);
        }
    }

    /// <summary>Sends buffered records within the dispose timeout, then closes the connections.</summary>
    /// <exception cref="BarnabasException">Records were not written.</exception>
    public async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
        {
            return;
        }

        if (_sender.Transactions is { } transactions)
        {
            await transactions.DisposeAsync().ConfigureAwait(false);
        }

        var unwritten = 0;
        try
        {
            await FlushAll().WaitAsync(TimeSpan.FromMilliseconds(_settings.DisposeTimeoutMs)).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            unwritten = await FailRemaining().ConfigureAwait(false);
        }

        await _core.DisposeAsync().ConfigureAwait(false);
        if (unwritten > 0)
        {
            throw new BarnabasException(
                ErrorCode.RequestTimedOut,
                $"{unwritten} records were not written when the producer was disposed, after waiting "
                    + $"{_settings.DisposeTimeoutMs} ms: {_core.Metadata.LastFailure?.Message ?? "the brokers are too slow"}"
            );
        }

        _sender.Unobserved.ThrowIfAny();
    }

    /// <summary>Fails a record in the same way as one that had waited for metadata: through its task, and with its transaction.</summary>
    private ValueTask<RecordPlace> Fail(CallFailure failure, SendSpan? span)
    {
        var results = new BatchResults(_sender.Unobserved);
        _core.Run(() =>
        {
            _sender.Transactions?.Fail(failure);
            results.Complete(0, 1, -1, failure);
        });
        return results.GetTask(0, span);
    }

    private Task FlushAll()
    {
        var flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _core.Run(() => Flush(flushed.SetResult));
        return flushed.Task;
    }

    /// <summary>Sends all buffered records now, and calls back when they have completed. Call it on the loop.</summary>
    private void Flush(Action onCompleted) =>
        _unrouted.WhenEmpty(() =>
        {
            var flush = new FlushTracker(onCompleted);
            foreach (var queue in _topics.Queues)
            {
                foreach (var batch in queue.GetIncomplete())
                {
                    flush.Add(batch);
                }

                queue.SendNow();
            }

            flush.Signal();
        });

    private Task<int> FailRemaining() =>
        _core.CallAsync(() =>
        {
            var failure = new CallFailure(ErrorCode.RequestTimedOut, "the producer was disposed before the record was written");
            return _deliveryTimeouts.Expire(long.MaxValue, _ => failure) + _unrouted.FailAll(failure);
        });

    /// <summary>Fails the unsent records of an aborted transaction, and optionally those in flight. Call it on the loop.</summary>
    private void Drop(CallFailure failure, bool includeInFlight)
    {
        _unrouted.FailAll(failure);
        _deliveryTimeouts.Expire(long.MaxValue, _ => failure, includeInFlight);
    }

    /// <summary>Sends lingering batches to free memory, then waits for it.</summary>
    private void WaitForMemory(int bytes, CancellationToken cancellationToken)
    {
        var wanted = FrameBlocks.GetBlockSize(bytes);
        if (wanted > _settings.MemoryBytes && !_settings.BuffersOversizedRecords)
        {
            throw new BarnabasException(
                ErrorCode.MessageTooLarge,
                $"a record of {bytes} bytes does not fit in buffer.memory, which is {_settings.MemoryBytes}"
            );
        }

        _core.Run(() =>
        {
            foreach (var queue in _topics.Queues)
            {
                queue.SendNow();
            }
        });
        if (!_sender.Memory.Wait(wanted, _settings.MaxBlockMs, cancellationToken))
        {
            throw new BarnabasException(
                ErrorCode.RequestTimedOut,
                $"no buffer space for a record in {_settings.MaxBlockMs} ms (max.block.ms): "
                    + $"buffer.memory ({_settings.MemoryBytes} bytes) is full of records that the brokers have not acknowledged"
            );
        }
    }

    /// <summary>Applies new metadata.</summary>
    private void OnMetadataChanged()
    {
        var view = _core.Metadata.View;
        foreach (var topic in _topics.Topics)
        {
            if (view.Topics.TryGetValue(topic.Name, out var found) && found.Partitions.Length > 0)
            {
                topic.ApplyMetadata(found);
            }
        }

        _unrouted.CheckDeadlines();
        _sender.OnMetadataChanged();
    }
}
