namespace Barnabas.Log.Producers;

/// <summary>
/// Determines which producers of a log are idle, by remembering where the log was at an earlier time. Record timestamps cannot show that,
/// because an active producer may send old records. Owned by the log's owner.
/// </summary>
internal sealed class IdleProducers(long highWatermark, long nowUs)
{
    private (long Offset, long TimeUs) _mark = (highWatermark, nowUs);

    /// <summary>The offset below which all batches are older than the idle time, or null if no eviction is due.</summary>
    internal long? EvictableEnd { get; set; }

    /// <summary>The number of evictions since the last one that asked for a snapshot.</summary>
    internal int UnsavedEvictions { get; set; }

    internal void Observe(long highWatermark, long nowUs, long minIdleUs)
    {
        if (nowUs - _mark.TimeUs >= minIdleUs)
        {
            EvictableEnd = _mark.Offset;
            _mark = (highWatermark, nowUs);
        }
    }
}
