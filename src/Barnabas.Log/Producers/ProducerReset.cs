namespace Barnabas.Log.Producers;

/// <summary>
/// The offset at which a log forgets all producers, because the batches before it come from another cluster. Both clusters number their
/// producers from zero, so a local producer's first batch would otherwise be dropped as a duplicate. Owned by its log.
/// </summary>
internal struct ProducerReset()
{
    /// <summary>The offset, or -1 if the log has no reset.</summary>
    public long Offset { get; private set; } = -1;

    /// <summary>Whether the producer state may still contain producers from before the offset.</summary>
    public bool IsPending { get; private set; }

    /// <summary>Returns the offset that a configuration sets for a partition, or -1.</summary>
    public static long GetOffset(LogConfig config, int partition) =>
        partition < config.ProducerResetOffsets.Count ? config.ProducerResetOffsets[partition] : -1;

    public void Configure(LogConfig config, int partition)
    {
        var offset = GetOffset(config, partition);
        if (offset != Offset)
        {
            Offset = offset;
            IsPending = offset >= 0;
        }
    }

    /// <summary>Records that the producer state was rebuilt for a log with this end offset.</summary>
    public void OnProducersLoaded(long logEndOffset) => IsPending = logEndOffset <= Offset;

    /// <summary>Returns true, once, if the log must forget its producers before it appends a batch with this base offset.</summary>
    public bool TryPass(long logEndOffset, long baseOffset)
    {
        if (!IsPending || logEndOffset > Offset || baseOffset < Offset)
        {
            return false;
        }

        IsPending = false;
        return true;
    }
}
