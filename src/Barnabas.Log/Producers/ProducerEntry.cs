namespace Barnabas.Log.Producers;

/// <summary>The metadata of an appended batch, kept to detect retries.</summary>
internal readonly record struct ProducerBatch(int LastSequence, int OffsetDelta, long LastOffset, long TimestampMs)
{
    internal long BaseOffset => LastOffset - OffsetDelta;

    internal int BaseSequence => OffsetDelta > LastSequence ? LastSequence - OffsetDelta + int.MaxValue + 1 : LastSequence - OffsetDelta;
}

/// <summary>The state of one producer ID in a log: its epoch, last five batches and open transaction. Owned by the log's owner.</summary>
internal sealed class ProducerEntry(long producerId)
{
    private const int MaxEarlierBatches = 4;

    // Most short-lived producers write only one batch, so the ring of earlier batches is allocated on demand.
    private ProducerBatch _last;
    private ProducerBatch[]? _earlier;
    private byte _count,
        _next;

    internal long ProducerId { get; } = producerId;

    /// <summary>The producer epoch, or -1 before the first batch.</summary>
    internal short Epoch { get; private set; } = -1;

    internal int CoordinatorEpoch { get; set; } = -1;

    internal long LastTimestampMs { get; set; } = -1;

    /// <summary>The first offset of the open transaction, or -1.</summary>
    internal long TransactionFirstOffset { get; set; } = -1;

    /// <summary>
    /// The offset of the latest marker appended or replayed since the log was opened, or -1. Snapshots omit this offset, because only
    /// operations that started after the log was opened use it.
    /// </summary>
    internal long MarkerOffset { get; set; } = -1;

    /// <summary>The number of cached batches, from 0 to 5.</summary>
    internal int Count => _count;

    /// <summary>The latest batch. Valid only if <see cref="Count"/> is not 0.</summary>
    internal ProducerBatch Last => _last;

    /// <summary>The offset of the latest batch or marker, or -1 if it is unknown.</summary>
    internal long LastOffset => Math.Max(Count == 0 ? -1 : _last.LastOffset, MarkerOffset);

    /// <summary>The last sequence number, or -1.</summary>
    internal int LastSequence => Count == 0 ? -1 : Last.LastSequence;

    /// <summary>Sets the epoch. If it changed, the cached batches are cleared.</summary>
    internal void SetEpoch(short epoch)
    {
        if (epoch != Epoch)
        {
            Epoch = epoch;
            _count = 0;
            _next = 0;
        }
    }

    internal void Add(in ProducerBatch batch)
    {
        if (_count > 0)
        {
            _earlier ??= new ProducerBatch[MaxEarlierBatches];
            _earlier[_next] = _last;
            _next = (byte)((_next + 1) % MaxEarlierBatches);
        }

        _last = batch;
        _count = (byte)Math.Min(_count + 1, MaxEarlierBatches + 1);
    }

    /// <summary>Takes the batches that precede the latest one from the producer's entry before a close or a truncation.</summary>
    internal void TakeEarlierBatches(ProducerEntry before)
    {
        if (_count == 0 || before._count <= _count || before.Epoch != Epoch)
        {
            return;
        }

        var earlier = before.GetBatches().TakeWhile(batch => batch.LastOffset < _last.LastOffset).ToList();
        if (earlier.Count >= _count)
        {
            earlier.Add(_last);
            _count = 0;
            _next = 0;
            earlier.ForEach(batch => Add(batch));
        }
    }

    /// <summary>Finds a cached batch with exactly these sequence numbers.</summary>
    internal bool TryFind(int baseSequence, int lastSequence, out ProducerBatch found)
    {
        found = _last;
        if (_count > 0 && Matches(found, baseSequence, lastSequence))
        {
            return true;
        }

        for (var i = 0; i < _count - 1; i++)
        {
            found = _earlier![i];
            if (Matches(found, baseSequence, lastSequence))
            {
                return true;
            }
        }

        found = default;
        return false;
    }

    // The oldest batch is first.
    private IEnumerable<ProducerBatch> GetBatches()
    {
        for (var age = _count - 1; age >= 0; age--)
        {
            yield return age == 0 ? _last : _earlier![(_next - age + MaxEarlierBatches) % MaxEarlierBatches];
        }
    }

    private static bool Matches(in ProducerBatch batch, int baseSequence, int lastSequence) =>
        batch.LastSequence == lastSequence && batch.BaseSequence == baseSequence;
}
