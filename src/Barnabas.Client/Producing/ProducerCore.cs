using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing.Transactions;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Producing;

/// <summary>
/// A producer of bytes: what <see cref="Producer{TKey,TValue}"/> does behind the serializers. Any thread sends; the rest belongs to the client's loop.
/// </summary>
internal sealed class ProducerCore : IAsyncDisposable
{
    private readonly ProducerSettings _settings;
    private readonly ClientCore _core;
    private readonly Sender _sender;
    private readonly TopicTable _topics;
    private readonly LateRecords _late;
    private readonly DeliveryWatch _watch;
    private int _isDisposed;

    public ProducerCore(ConnectionSettings connections, ProducerSettings settings)
    {
        _settings = settings;
        _core = new ClientCore(connections, makesTopics: true);
        _sender = new Sender(_core, settings);
        _topics = new TopicTable(topic => new TopicQueues(topic, _sender, settings));
        _late = new LateRecords(_sender, _topics);
        _watch = new DeliveryWatch(_sender, () => _topics.Queues);
        _sender.Began = _watch.Begin;
        if (settings.TransactionalId is not null)
        {
            _sender.Transactions = new TransactionManager(_sender, Flush, Drop);

            // That ends what a killed producer of this name has left open, before anybody waits for it to read on.
            _core.Run(() => _sender.Identity.WhenKnown(_ => { }));
        }

        _core.Metadata.Changed = Learn;
    }

    public ClientCore Client => _core;

    public Sender Sender => _sender;

    /// <summary>
    /// Puts a record into its batch, whose result tells what becomes of it. Blocks while there is no memory, for as long as the settings say.
    /// </summary>
    /// <param name="topic">Where to.</param>
    /// <param name="partition">-1 to have it chosen.</param>
    /// <param name="record">Copied.</param>
    /// <param name="span">Ends with the record; null for none.</param>
    /// <param name="cancel">Ends waiting for memory.</param>
    public ValueTask<RecordPlace> Send(string topic, int partition, in OutgoingBytes record, SendSpan? span, CancellationToken cancel)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed) != 0, typeof(Producer<,>));
        _sender.Transactions?.CheckOpen();
        if (record.SizeMax > _settings.MaxRecordBytes)
        {
            throw new BarnabasException(
                ErrorCode.MessageTooLarge,
                $"a record of {record.SizeMax} bytes exceeds max.request.size, which is {_settings.MaxRecordBytes}");
        }

        while (true)
        {
            if (_topics.Find(topic) is { } queues && partition < queues.Partitions.Length)
            {
                var queue = partition < 0 ? queues.Choose(record) : queues.Partitions[partition];
                if (queue.TryAppend(record, isLetIn: false, out var results, out var index))
                {
                    return results.Of(index, span);
                }
            }
            else if (_sender.Memory.TryTake(record.SizeMax))
            {
                var late = new LateRecord(record, partition, _core.Loop.MeasureUs(), _sender.Unseen);
                if (_late.TryAdd(topic, late))
                {
                    return late.Results.Of(0, span);
                }

                _sender.Memory.Give(record.SizeMax);
                continue;
            }

            WaitForMemory(record.SizeMax, cancel);
        }
    }

    /// <summary>Sends all that was there when it was called, without linger, and waits for the answers.</summary>
    /// <exception cref="BarnabasException">Records were lost that nobody awaited.</exception>
    public async Task FlushAsync(CancellationToken cancel)
    {
        await FlushAll().WaitAsync(cancel).ConfigureAwait(false);
        _sender.Unseen.Throw();
    }

    /// <summary>
    /// As <see cref="CloseAsync"/>, but warns of lost records: an exception would replace one that the caller is unwinding.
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

    /// <summary>Sends what is left, within its limit, and closes the connections.</summary>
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

        var left = 0;
        try
        {
            await FlushAll().WaitAsync(TimeSpan.FromMilliseconds(_settings.DisposeTimeoutMs)).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            left = await GiveUp().ConfigureAwait(false);
        }

        await _core.DisposeAsync().ConfigureAwait(false);
        if (left > 0)
        {
            throw new BarnabasException(ErrorCode.RequestTimedOut, $"{left} records were not written when the producer was disposed, which may take "
                + $"{_settings.DisposeTimeoutMs} ms: {_core.Metadata.LastFault?.Text ?? "the brokers are too slow"}");
        }

        _sender.Unseen.Throw();
    }

    private Task FlushAll()
    {
        var flushed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _core.Run(() => Flush(flushed.SetResult));
        return flushed.Task;
    }

    /// <summary>Hurries all that there is, and calls back when it is over. On the loop.</summary>
    private void Flush(Action then) => _late.WhenNone(() =>
    {
        var flush = new Flush(then);
        foreach (var queue in _topics.Queues)
        {
            foreach (var batch in queue.Unfinished())
            {
                flush.Add(batch);
            }

            queue.Hurry();
        }

        flush.End();
    });

    private Task<int> GiveUp() => _core.CallAsync(() =>
    {
        var fault = new CallFault(ErrorCode.RequestTimedOut, "the producer was disposed before the record was written");
        return _watch.GiveUp(long.MaxValue, _ => fault) + _late.GiveUpAll(fault);
    });

    /// <summary>Ends what no broker was asked to write, or all, for a transaction that is aborted. On the loop.</summary>
    private void Drop(CallFault fault, bool alsoOut)
    {
        _late.GiveUpAll(fault);
        _watch.GiveUp(long.MaxValue, _ => fault, alsoOut);
    }

    /// <summary>Batches that wait for company go at once, since memory is short.</summary>
    private void WaitForMemory(int bytes, CancellationToken cancel)
    {
        var wanted = FrameBlocks.SizeFor(bytes);
        if (wanted > _settings.MemoryBytes)
        {
            throw new BarnabasException(
                ErrorCode.MessageTooLarge, $"a record of {bytes} bytes where this producer may hold {_settings.MemoryBytes} in all");
        }

        _core.Run(() =>
        {
            foreach (var queue in _topics.Queues)
            {
                queue.Hurry();
            }
        });
        if (!_sender.Memory.Wait(wanted, _settings.MaxBlockMs, cancel))
        {
            throw new BarnabasException(ErrorCode.RequestTimedOut, $"no room for a record in {_settings.MaxBlockMs} ms: "
                + $"{_settings.MemoryBytes} bytes wait to be written, and the brokers take none of them");
        }
    }

    /// <summary>The cluster told of topics and leaders.</summary>
    private void Learn()
    {
        var view = _core.Metadata.View;
        foreach (var topic in _topics.Topics)
        {
            if (view.Topics.TryGetValue(topic.Name, out var found) && found.Partitions.Length > 0)
            {
                topic.Learn(found);
            }
        }

        _late.Look();
        _sender.MetadataChanged();
    }
}
