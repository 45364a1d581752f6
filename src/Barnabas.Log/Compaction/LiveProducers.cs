using Barnabas.Log.Producers;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>
/// Identifies the last batch of each active producer. Compaction retains these batches, even if empty, so that recovery can restore
/// sequences and epochs. Immutable: a copy of the producer state at one moment.
/// </summary>
internal sealed class LiveProducers
{
    private readonly Dictionary<long, (long LastDataOffset, short Epoch)> _last = [];

    internal LiveProducers(ProducerStates states)
    {
        foreach (var entry in states.Entries)
        {
            _last[entry.ProducerId] = (entry.Count > 0 ? entry.Last.LastOffset : -1, entry.Epoch);
        }
    }

    /// <summary>
    /// Returns whether this is a producer's last data batch or, if its epoch has no data yet, the marker that started the epoch.
    /// </summary>
    internal bool IsLastBatch(in RecordBatchHeader batch) =>
        batch.HasProducerId
        && _last.TryGetValue(batch.ProducerId, out var last)
        && (last.LastDataOffset >= 0 ? batch.LastOffset == last.LastDataOffset : batch.IsControl && batch.ProducerEpoch == last.Epoch);
}
