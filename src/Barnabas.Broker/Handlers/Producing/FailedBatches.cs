using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Handlers.Producing;

/// <summary>A partition as one connection produces to it. Immutable.</summary>
/// <param name="ConnectionId">The connection.</param>
/// <param name="TopicId">The topic's ID, or the default if only its name is known.</param>
/// <param name="TopicName">The topic's name, or null.</param>
/// <param name="Partition">The partition.</param>
internal readonly record struct ProduceTarget(long ConnectionId, Uuid TopicId, string? TopicName, int Partition);

/// <summary>
/// The idempotent batches that producers are about to retry, which the later batches of the same connection must not overtake. Thread-safe;
/// only errors, and the batches of a producer that a log does not know, take its lock.
/// </summary>
internal sealed class FailedBatches(IClock clock)
{
    /// <summary>The number of remembered producers and partitions. When it is reached, the oldest half is forgotten.</summary>
    internal const int MaxRemembered = 20_000;

    /// <summary>
    /// Exceeds the time that a request usually waits in its connection. It also limits the delay of a producer whose retry has gone to
    /// another leader, and whose topic is then recreated here.
    /// </summary>
    internal const long RetentionUs = 20_000_000;

    private const int MaxTopicNameLength = 249;

    private readonly Lock _lock = new();
    private Dictionary<Key, Failure> _newer = [],
        _older = [];

    /// <summary>Records the error of a batch, if producers retry it.</summary>
    public void Add(in ProduceTarget target, in RecordBatchHeader batch, ErrorCode error)
    {
        if (
            !batch.HasProducerId
            || !error.IsRetriable()
            || error == ErrorCode.CorruptMessage
            || target.TopicName?.Length > MaxTopicNameLength
        )
        {
            return;
        }

        var key = new Key(target.TopicId == default ? target : target with { TopicName = null }, batch.ProducerId, batch.ProducerEpoch);
        lock (_lock)
        {
            if (FindPredecessor(target, batch))
            {
                return;
            }

            if (_newer.Count == MaxRemembered / 2)
            {
                (_older, _newer) = (_newer, []);
            }

            _newer[key] = new Failure(batch.BaseSequence, clock.MonotonicUs + RetentionUs);
        }
    }

    /// <summary>Returns false if a batch follows one that has failed. The retry of that one ends the wait.</summary>
    public bool TryAdmit(in ProduceTarget target, in RecordBatchHeader batch)
    {
        lock (_lock)
        {
            return !FindPredecessor(target, batch);
        }
    }

    // Removes the entries that do not precede the batch. A batch that has arrived before its topic is known only by that topic's name.
    private bool FindPredecessor(in ProduceTarget target, in RecordBatchHeader batch)
    {
        foreach (var alias in (ReadOnlySpan<ProduceTarget>)[target with { TopicName = null }, target with { TopicId = default }])
        {
            var key = new Key(alias, batch.ProducerId, batch.ProducerEpoch);
            if (_newer.TryGetValue(key, out var failure) || _older.TryGetValue(key, out failure))
            {
                if (failure.Sequence < batch.BaseSequence && clock.MonotonicUs < failure.ExpiresUs)
                {
                    return true;
                }

                _newer.Remove(key);
                _older.Remove(key);
            }
        }

        return false;
    }

    private readonly record struct Key(ProduceTarget Target, long ProducerId, short ProducerEpoch);

    private readonly record struct Failure(int Sequence, long ExpiresUs);
}
