namespace Barnabas.Log.Flushing;

/// <summary>
/// The offsets of a log that wait for one kind of sync. It is a struct, because every append uses it, and another object would cost a cache
/// miss. Owned by its log.
/// </summary>
internal struct UnsyncedRange()
{
    private long _endOffset;

    /// <summary>A lower bound of the offsets, or <see cref="long.MaxValue"/> if none is waiting.</summary>
    public long StartOffset { get; private set; } = long.MaxValue;

    /// <summary>Whether no offset is waiting.</summary>
    public readonly bool IsEmpty => StartOffset == long.MaxValue;

    /// <summary>Adds the offsets from <paramref name="startOffset"/> up to the log's end.</summary>
    public void Add(long startOffset, long endOffset)
    {
        if (startOffset < endOffset)
        {
            (StartOffset, _endOffset) = (Math.Min(StartOffset, startOffset), endOffset);
        }
    }

    /// <summary>Removes the offsets below this one.</summary>
    public void OnSynced(long endOffset) => StartOffset = endOffset >= _endOffset ? long.MaxValue : Math.Max(StartOffset, endOffset);

    /// <summary>Removes the offsets from this one on.</summary>
    public void OnTruncated(long logEndOffset)
    {
        _endOffset = Math.Min(_endOffset, logEndOffset);
        StartOffset = StartOffset >= logEndOffset ? long.MaxValue : StartOffset;
    }
}
