using Barnabas.Log.Batches;
using Barnabas.Log.Producers;

namespace Barnabas.Log.Tiering;

/// <summary>Computes the producer state at an offset within a remote segment. Owned by the calling thread.</summary>
/// <param name="start">The state before the first batch.</param>
/// <param name="config">The log's configuration.</param>
/// <param name="partition">The partition's index.</param>
public sealed class PrefixReplay(RemotePrefix start, LogConfig config, int partition)
{
    private readonly ProducerStates _producers = start.LoadProducers();
    private readonly long _resetOffset = ProducerReset.GetOffset(config, partition);
    private long _nextOffset = start.EndOffset;

    /// <summary>Applies the new batches of a chunk that precede an offset.</summary>
    public void Add(RemoteChunk chunk, long endOffset)
    {
        for (
            var bytes = chunk.Bytes;
            StoredBatch.TryRead(bytes, out var batch) && batch.LastOffset < endOffset;
            bytes = bytes[(int)batch.SizeBytes..]
        )
        {
            if (batch.BaseOffset < _nextOffset)
            {
                continue;
            }

            if (_nextOffset <= _resetOffset && _resetOffset <= batch.BaseOffset)
            {
                _producers.ForgetAll();
            }

            if (batch.HasProducerId)
            {
                _producers.Update(batch.Header, bytes[..(int)batch.SizeBytes], batch.BaseOffset, batch.MaxTimestamp);
            }

            _nextOffset = batch.LastOffset + 1;
        }
    }

    /// <summary>Returns a prefix that ends at the replayed offset.</summary>
    public RemotePrefix Truncate(RemotePrefix longer, long endOffset) =>
        RemotePrefix.Parse(longer.StartOffset, endOffset, longer.Epochs.ToBytes(), ProducerSnapshot.ToBytes(_producers));
}
