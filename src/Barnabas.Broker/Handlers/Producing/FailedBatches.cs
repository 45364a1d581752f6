using Barnabas.Base;
using Barnabas.Cluster.Topics;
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
internal sealed class FailedBatches
{
    /// <summary>The number of remembered producers and partitions. When it is reached, the oldest half is forgotten.</summary>
    internal const int MaxRemembered = 20_000;

    private readonly Lock _lock = new();

    // The base sequence of the failed batch.
    private Dictionary<Key, int> _newer = [],
        _older = [];

    /// <summary>Records the error of a batch, if producers retry it.</summary>
    public void Add(in ProduceTarget target, in RecordBatchHeader batch, ErrorCode error)
    {
        if (
            !batch.HasProducerId
            || !error.IsRetriable()
            || error == ErrorCode.CorruptMessage
            || target.TopicName?.Length > TopicNames.MaxLength
        )
        {
            return;
        }

        lock (_lock)
        {
            Set(target, batch, TakeLowest(target, batch));
        }
    }

    /// <summary>
    /// Returns false if a batch follows one that has failed. It then counts as the failed one, so that an outdated entry costs one retry.
    /// Call it in the order of the batches.
    /// </summary>
    public bool TryAdmit(in ProduceTarget target, in RecordBatchHeader batch)
    {
        lock (_lock)
        {
            var follows = TakeLowest(target, batch) < batch.BaseSequence;
            if (follows)
            {
                Set(target, batch, batch.BaseSequence);
            }

            return !follows;
        }
    }

    private void Set(in ProduceTarget target, in RecordBatchHeader batch, int sequence)
    {
        if (_newer.Count == MaxRemembered / 2)
        {
            (_older, _newer) = (_newer, []);
        }

        _newer[new(target.TopicId == default ? target : target with { TopicName = null }, batch.ProducerId, batch.ProducerEpoch)] =
            sequence;
    }

    // Removes the producer's entries, and returns the lowest of their sequences and the batch's. A batch that has arrived before its topic
    // is known only by that topic's name.
    private int TakeLowest(in ProduceTarget target, in RecordBatchHeader batch)
    {
        var sequence = batch.BaseSequence;
        foreach (var alias in (ReadOnlySpan<ProduceTarget>)[target with { TopicName = null }, target with { TopicId = default }])
        {
            var key = new Key(alias, batch.ProducerId, batch.ProducerEpoch);
            if (_newer.Remove(key, out var failed) || _older.Remove(key, out failed))
            {
                sequence = Math.Min(sequence, failed);
            }
        }

        return sequence;
    }

    private readonly record struct Key(ProduceTarget Target, long ProducerId, short ProducerEpoch);
}
