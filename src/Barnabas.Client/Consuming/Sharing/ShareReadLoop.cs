using Barnabas.Client.Connections;
using Barnabas.Client.Serialization;
using Barnabas.Client.Telemetry;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// One read loop over a share consumer's records. Owned by the application code that iterates; a consumer has one at a time.
/// </summary>
internal sealed class ShareReadLoop<TKey, TValue> : IDisposable
{
    private readonly ShareConsumerCore _core;
    private readonly RecordPreparation<TKey, TValue>? _preparation;
    private readonly CancellationToken _cancellationToken;
    private readonly FetchPacer _pacer = new();

    /// <summary>The records that the loop body has, or null if the application acknowledges them itself.</summary>
    private readonly List<(Acquisition Acquisition, int Index)>? _inProgress;

    private IDeserializer<TKey> _keys;
    private IDeserializer<TValue> _values;
    private Acquisition? _acquisition;
    private long _takenMs;
    private int _delivered;

    /// <summary>Claims the consumer.</summary>
    /// <inheritdoc cref="ShareConsumerCore.BeginReading" path="/exception"/>
    public ShareReadLoop(
        ShareConsumerCore core,
        IDeserializer<TKey> keys,
        IDeserializer<TValue> values,
        ShareAcknowledgementMode mode,
        CancellationToken cancellationToken
    )
    {
        core.BeginReading();
        _core = core;
        _keys = keys;
        _values = values;
        _preparation = RecordPreparation<TKey, TValue>.Create(keys, values, core.Client.Settings.OnWarning, cancellationToken);
        _cancellationToken = cancellationToken;
        _inProgress = mode == ShareAcknowledgementMode.Implicit ? [] : null;
    }

    /// <summary>The current record, which is valid after a successful move.</summary>
    public ConsumeRecord<TKey, TValue> Current { get; private set; }

    /// <summary>Accepts the records in progress, and moves to the next record. Returns false when the consumer is disposed.</summary>
    /// <param name="maxCount">The maximum number of records to fetch, or 0 to end the loop.</param>
    /// <param name="isPaced">Whether to fetch fewer records while the loop is slow.</param>
    public async ValueTask<bool> MoveNextAsync(int maxCount, bool isPaced)
    {
        // Cancellation comes first, because it may have cut the processing of the records short.
        _cancellationToken.ThrowIfCancellationRequested();
        Acknowledge(AcknowledgeType.Accept);
        while (maxCount > 0)
        {
            if (TryMove())
            {
                return true;
            }

            if (_preparation is { IsWaiting: true })
            {
                await WaitForPreparationAsync(_preparation, _acquisition!).ConfigureAwait(false);
                continue;
            }

            _pacer.OnProcessed(_delivered, ClientPlatform.NowMs - _takenMs);
            Detach();
            _acquisition = await _core
                .TakeAsync(isPaced ? Math.Min(maxCount, _pacer.Limit) : maxCount)
                .WaitAsync(_cancellationToken)
                .ConfigureAwait(false);
            _takenMs = ClientPlatform.NowMs;
            maxCount = _acquisition is null ? 0 : maxCount;
        }

        return false;
    }

    /// <summary>Moves to the next record of the same fetch and partition, without accepting or waiting.</summary>
    public bool TryMove()
    {
        while (!_core.IsClosing && _acquisition is { } acquisition && IsPrepared(acquisition) && acquisition.TryDeliver(out var index))
        {
            _delivered++;
            if (TryDeserialize(acquisition, index))
            {
                _inProgress?.Add((acquisition, index));
                return true;
            }
        }

        return false;
    }

    /// <summary>Ends the loop, and releases the records in progress.</summary>
    public void Dispose()
    {
        Acknowledge(AcknowledgeType.Release);
        Detach();
        _core.EndReading();
    }

    private void Acknowledge(AcknowledgeType type)
    {
        for (var i = 0; i < _inProgress?.Count; i++)
        {
            _inProgress[i].Acquisition.TryAcknowledge(_inProgress[i].Index, type);
        }

        _inProgress?.Clear();
    }

    private void Detach()
    {
        if (_delivered > 0)
        {
            ClientTelemetry.RecordConsumed(_acquisition!.Run.TopicPartition.Topic, _core.Settings.GroupId, _delivered);
        }

        _acquisition = null;
        _delivered = 0;
    }

    /// <summary>
    /// Keeps the locks and fetches nothing until the next record is prepared, even if its lock is lost meanwhile. Each new acquisition
    /// would use up a delivery attempt, until the broker archived the record.
    /// </summary>
    private async Task WaitForPreparationAsync(RecordPreparation<TKey, TValue> preparation, Acquisition acquisition)
    {
        try
        {
            do
            {
                _core.SetPreparing(true);
                _core.PreparationFailure = preparation.Failure;
                await preparation.WaitAsync().ConfigureAwait(false);
                _cancellationToken.ThrowIfCancellationRequested();
            } while (!_core.IsClosing && !TryPrepare(preparation, acquisition));
        }
        finally
        {
            _core.SetPreparing(false);
            _core.PreparationFailure = null;
        }
    }

    private bool IsPrepared(Acquisition acquisition) =>
        _preparation is null
        || acquisition.Failure is not null
        || acquisition.NextToDeliver == acquisition.Records.Records.Count
        || TryPrepare(_preparation, acquisition);

    private bool TryPrepare(RecordPreparation<TKey, TValue> preparation, Acquisition acquisition)
    {
        var acquired = acquisition.Records.Records[acquisition.NextToDeliver];
        var bytes = acquisition.Records.GetBytes(acquired);
        new RecordReader(bytes.Span, 1).TryRead(out var record);
        if (!preparation.TryPrepare(acquisition.Run, acquired.Offset, record, ConsumeHeaders.FromRecord(bytes, record.HeaderCount)))
        {
            return false;
        }

        (_keys, _values) = (preparation.Keys, preparation.Values);
        return true;
    }

    private bool TryDeserialize(Acquisition acquisition, int index)
    {
        var acquired = acquisition.Records.Records[index];
        var bytes = acquisition.Records.GetBytes(acquired);
        new RecordReader(bytes.Span, 1).TryRead(out var record);
        var type = typeof(TKey);
        try
        {
            var key = _keys.Deserialize(record.Key.Span, !record.Key.HasValue);
            type = typeof(TValue);
            Current = new ConsumeRecord<TKey, TValue>(
                acquisition.Run,
                acquired.Offset,
                acquired.LeaderEpoch,
                acquired.TimestampMs,
                key,
                _values.Deserialize(record.Value.Span, !record.Value.HasValue),
                ConsumeHeaders.FromRecord(bytes, record.HeaderCount)
            )
            {
                DeliveryCount = acquired.DeliveryCount,
            };
            return true;
        }
        catch (Exception error)
        {
            var unreadable = RecordException.FromDeserializer(acquisition.Run.TopicPartition, acquired.Offset, record, type, error);
            OnUnreadable(acquisition, index, unreadable);
            return false;
        }
    }

    private void OnUnreadable(Acquisition acquisition, int index, RecordException error)
    {
        var type = AcknowledgeType.Release;
        try
        {
            if (_core.Settings.OnUnreadableRecord is not { } decide)
            {
                _core.Client.Settings.OnWarning($"{error.Message.TrimEnd('.')}. The record is released");
            }
            else if (decide(error) is var decided && decided is AcknowledgeType.Accept or AcknowledgeType.Reject)
            {
                type = decided;
            }
        }
        finally
        {
            acquisition.TryAcknowledge(index, type);
        }
    }
}
