using Barnabas.Base.Failures;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Serialization;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Obtains the deserializers for a read loop's next record, and retries until that succeeds. The loop polls it, so that the loop can still
/// react to rebalances, seeks and disposal. Owned by the read loop.
/// </summary>
internal sealed class RecordPreparation<TKey, TValue>
{
    private const int PollMs = 100,
        FailuresPerWarning = 30;

    private static readonly RetryBackoff Backoff = new(100, 1000);

    private readonly Part<TKey> _key;
    private readonly Part<TValue> _value;
    private readonly Action<string> _onWarning;
    private readonly CancellationToken _cancellationToken;
    private (PartitionRun? Run, long Offset) _record;
    private Task? _awaited;
    private long _retryAtMs;
    private int _failures;

    private RecordPreparation(
        IDeserializer<TKey> keys,
        IDeserializer<TValue> values,
        Action<string> onWarning,
        CancellationToken cancellationToken
    )
    {
        _key = new(keys, isKey: true);
        _value = new(values, isKey: false);
        _onWarning = onWarning;
        _cancellationToken = cancellationToken;
    }

    /// <summary>The key deserializer of the record for which <see cref="TryPrepare"/> last succeeded.</summary>
    public IDeserializer<TKey> Keys => _key.Prepared!;

    /// <summary>The value deserializer of that record.</summary>
    public IDeserializer<TValue> Values => _value.Prepared!;

    /// <summary>Whether <see cref="TryPrepare"/> returned false, and <see cref="WaitAsync"/> was not called since.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>Describes the last failure of the current record's preparation, or is null.</summary>
    public string? Failure { get; private set; }

    /// <summary>Returns null if neither deserializer needs preparation.</summary>
    public static RecordPreparation<TKey, TValue>? Create(
        IDeserializer<TKey> keys,
        IDeserializer<TValue> values,
        Action<string> onWarning,
        CancellationToken cancellationToken
    ) =>
        keys is IPreparingDeserializer<TKey> || values is IPreparingDeserializer<TValue>
            ? new(keys, values, onWarning, cancellationToken)
            : null;

    /// <summary>Starts or continues the preparation of a record. Returns false if the record must stay undelivered for now.</summary>
    public bool TryPrepare(PartitionRun run, long offset, in Record record, ConsumeHeaders headers)
    {
        if (_record != (run, offset))
        {
            _record = (run, offset);
            _key.Reset();
            _value.Reset();
            (_failures, Failure) = (0, null);
        }

        _awaited = null;
        IsWaiting =
            (_failures > 0 && ClientPlatform.NowMs < _retryAtMs)
            || !TryPrepare(_key, record.Key, headers)
            || !TryPrepare(_value, record.Value, headers);
        return !IsWaiting;
    }

    /// <summary>Waits until another call of <see cref="TryPrepare"/> is useful, but for at most 100 ms. Never throws.</summary>
    public async Task WaitAsync()
    {
        IsWaiting = false;
        var wait = _awaited?.WaitAsync(TimeSpan.FromMilliseconds(PollMs), ClientPlatform.Current.Time, _cancellationToken)
            ?? ClientPlatform.DelayAsync(PollMs, _cancellationToken);
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private bool TryPrepare<T>(Part<T> part, OptionalBytes bytes, ConsumeHeaders headers)
    {
        var partition = _record.Run!.TopicPartition;
        try
        {
            _awaited = part.Advance(partition.Topic, bytes, headers, _cancellationToken);
            return _awaited is null;
        }
        catch (Exception error)
        {
            Failure = $"{partition} at offset {_record.Offset} cannot be deserialized yet, and the consumer retries: {error.Message}";
            if (_failures % FailuresPerWarning == 0 && !_cancellationToken.IsCancellationRequested)
            {
                _onWarning(Failure);
            }

            _retryAtMs = ClientPlatform.NowMs + Backoff.GetDelayMs(_failures++);
            return false;
        }
    }

    /// <summary>The preparation of the key or of the value.</summary>
    private sealed class Part<T>(IDeserializer<T> deserializer, bool isKey)
    {
        private readonly IPreparingDeserializer<T>? _preparing = deserializer as IPreparingDeserializer<T>;
        private Task<IDeserializer<T>>? _running;

        public IDeserializer<T>? Prepared { get; private set; }

        public void Reset() => (Prepared, _running) = (null, null);

        /// <summary>Returns null if the deserializer is ready, or the task to wait for. After an exception, it starts again.</summary>
        public Task? Advance(string topic, OptionalBytes bytes, ConsumeHeaders headers, CancellationToken cancellationToken)
        {
            if (Prepared is not null || _preparing is null || !bytes.HasValue)
            {
                Prepared ??= deserializer;
                return null;
            }

            if (_running is null)
            {
                var started = _preparing.PrepareAsync(bytes.Span, new(topic, isKey, headers), cancellationToken);
                if (started.IsCompletedSuccessfully)
                {
                    Prepared = started.Result;
                    return null;
                }

                _running = started.AsTask();
            }

            if (_running is { IsCompleted: true } completed)
            {
                _running = null;
                Prepared = completed.GetAwaiter().GetResult();
            }

            return _running;
        }
    }
}
