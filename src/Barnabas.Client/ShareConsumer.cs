using System.Runtime.CompilerServices;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Sharing;
using Barnabas.Client.Serialization;

namespace Barnabas.Client;

/// <summary>Consumes a topic as a work queue: the members of a share group receive different records of the same partitions.</summary>
/// <remarks>The broker locks each fetched record for this consumer until the record is acknowledged or the lock expires. Delivery is at
/// least once and unordered. The group's configuration, not the consumer's, sets where a new group starts: by default, at the end. Only one
/// loop may read at a time; all other members are safe on any thread.</remarks>
/// <typeparam name="TKey">The key type.</typeparam>
/// <typeparam name="TValue">The value type.</typeparam>
public sealed class ShareConsumer<TKey, TValue> : IShareConsumer<TKey, TValue>
{
    private readonly ShareConsumerCore _core;
    private readonly IDeserializer<TKey> _keys;
    private readonly IDeserializer<TValue> _values;
    private readonly Lock _disposeLock = new();
    private volatile Task? _disposed;

    /// <summary>Creates a share consumer, which connects on first use.</summary>
    /// <param name="options">The options, which are copied. Without <see cref="ClientOptions.OnWarning"/>, warnings go to standard
    /// error.</param>
    /// <param name="keys">The key deserializer, or null for <see cref="Serdes.For{T}"/>.</param>
    /// <param name="values">The value deserializer, or null for <see cref="Serdes.For{T}"/>.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the group or the bootstrap servers are missing.</exception>
    /// <exception cref="NotSupportedException">A type has no built-in deserializer.</exception>
    public ShareConsumer(ShareConsumerOptions options, IDeserializer<TKey>? keys = null, IDeserializer<TValue>? values = null)
    {
        _keys = keys ?? Serdes.For<TKey>();
        _values = values ?? Serdes.For<TValue>();
        var settings = options.ToSettings();
        _core = new ShareConsumerCore(new ClientCore(options.ToConsumerConnectionSettings()), settings);
    }

    /// <inheritdoc/>
    public TimeSpan? LockDuration => _core.LockMs > 0 ? TimeSpan.FromMilliseconds(_core.LockMs) : null;

    /// <summary>The connections, for health checks.</summary>
    internal ClientCore Client => _core.Client;

    internal ShareConsumerCore Core => _core;

    /// <inheritdoc cref="ShareConsumerCore.PreparationFailure"/>
    internal string? PreparationFailure => _core.PreparationFailure;

    /// <inheritdoc/>
    public void Subscribe(params string[] topics)
    {
        ObjectDisposedException.ThrowIf(_disposed is not null, this);
        if (topics.Length == 0 || Array.Exists(topics, string.IsNullOrWhiteSpace))
        {
            throw new ArgumentException(topics.Length == 0 ? "Pass at least one topic." : "A topic name is empty.", nameof(topics));
        }

        _core.Subscribe([.. topics.Distinct()]);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync(CancellationToken cancellationToken = default) =>
        ReadAsync(long.MaxValue, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<IReadOnlyList<ConsumeRecord<TKey, TValue>>> ReadBatchesAsync(
        int maxCount = int.MaxValue,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        maxCount = Math.Min(maxCount, _core.Settings.Consumer.MaxPollRecords);
        using var reader = CreateReader(_core.Settings.AcknowledgementMode, cancellationToken);
        while (await reader.MoveNextAsync(maxCount, isPaced: false).ConfigureAwait(false))
        {
            List<ConsumeRecord<TKey, TValue>> records = [reader.Current];
            while (records.Count < maxCount && reader.TryMove())
            {
                records.Add(reader.Current);
            }

            yield return records;
        }
    }

    /// <inheritdoc/>
    public Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        CancellationToken cancellationToken = default
    ) => HandleAsync(handle, concurrency, WarnAboutHandler, stop: cancellationToken, abort: cancellationToken);

    /// <inheritdoc/>
    public void Acknowledge(ConsumeRecord<TKey, TValue> record, AcknowledgeType type = AcknowledgeType.Accept)
    {
        if (record.Run?.Acquisition is not { } acquisition || acquisition.Owner != _core)
        {
            throw new ArgumentException("The record was not read from this consumer.", nameof(record));
        }

        if (type is < AcknowledgeType.Accept or > AcknowledgeType.Renew)
        {
            throw new ArgumentOutOfRangeException(nameof(type), type, "Pass Accept, Release, Reject or Renew.");
        }

        var index = acquisition.Records.IndexOf(record.Offset);
        if (type == AcknowledgeType.Renew ? !acquisition.IsUnacknowledged(index) : !acquisition.TryAcknowledge(index, type))
        {
            throw new InvalidOperationException(
                $"{record.Partition} at offset {record.Offset} already has an acknowledgement. Disposal releases the records that have "
                    + "none. With implicit acknowledgement, the loop acknowledges a record when it continues or ends."
            );
        }

        if (type == AcknowledgeType.Renew)
        {
            _core.Renew(acquisition);
        }
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyDictionary<TopicPartition, BarnabasException?>> CommitAsync(CancellationToken cancellationToken = default)
    {
        // Code that processes the current record may still commit while the consumer is being disposed.
        ObjectDisposedException.ThrowIf(_disposed is { IsCompleted: true }, this);
        cancellationToken.ThrowIfCancellationRequested();
        return await _core.CommitAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Ends the read loop, waits for the records in progress, sends the pending acknowledgements, releases all other records and leaves the
    /// group. It returns within <see cref="ShareConsumerOptions.DisposeTimeout"/>, even if no broker responds.
    /// </summary>
    /// <remarks>Never throws. Failures are reported to <see cref="ShareConsumerOptions.OnAcknowledgementFailed"/>.</remarks>
    public ValueTask DisposeAsync()
    {
        lock (_disposeLock)
        {
            return new ValueTask(_disposed ??= _core.CloseAsync());
        }
    }

    /// <summary>The blocking form of <see cref="DisposeAsync"/>.</summary>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>Reads a number of records, and acquires no more than that.</summary>
    internal async IAsyncEnumerable<ConsumeRecord<TKey, TValue>> ReadAsync(
        long count,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var reader = CreateReader(_core.Settings.AcknowledgementMode, cancellationToken);
        while (await reader.MoveNextAsync(int.CreateSaturating(count--), isPaced: true).ConfigureAwait(false))
        {
            yield return reader.Current;
        }
    }

    /// <summary>Processes records concurrently, with separate tokens to stop reading and to cancel the running handlers.</summary>
    internal async Task HandleAsync(
        Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
        int concurrency,
        Action<ConsumeRecord<TKey, TValue>, Exception, AcknowledgeType> onFailure,
        CancellationToken stop,
        CancellationToken abort
    )
    {
        ArgumentNullException.ThrowIfNull(handle);
        ArgumentOutOfRangeException.ThrowIfLessThan(concurrency, 1);
        using var reader = CreateReader(ShareAcknowledgementMode.Explicit, stop);
        await new ShareDispatcher<TKey, TValue>(_core, handle, onFailure, abort).RunAsync(reader, concurrency, stop).ConfigureAwait(false);
    }

    private void WarnAboutHandler(ConsumeRecord<TKey, TValue> record, Exception error, AcknowledgeType type) =>
        Client.Settings.OnWarning(
            $"{record.Partition} at offset {record.Offset} failed in delivery {record.DeliveryCount}, and is "
                + $"{(type == AcknowledgeType.Reject ? "rejected" : "released")}: {error.GetType().Name}: {error.Message}"
        );

    private ShareReadLoop<TKey, TValue> CreateReader(ShareAcknowledgementMode mode, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposed is not null, this);
        return new ShareReadLoop<TKey, TValue>(_core, _keys, _values, mode, cancellationToken);
    }
}
