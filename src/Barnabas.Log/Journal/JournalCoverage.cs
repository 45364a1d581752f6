namespace Barnabas.Log.Journal;

/// <summary>
/// The part of a log that the shared journal makes durable. It is a struct, because every append uses it, and another object would cost
/// a cache miss. Owned by its log.
/// </summary>
internal struct JournalCoverage()
{
    // Every batch from this offset on is a durable entry of the journal.
    private long _entriesStart = long.MaxValue;

    /// <summary>The offset below which a sync of the journal has made the records durable.</summary>
    public long SyncedEndOffset { get; private set; }

    /// <summary>Returns whether all batches from this offset on are durable entries of the journal.</summary>
    public readonly bool Covers(long offset) => _entriesStart <= offset;

    /// <summary>Records a write of the batches from this offset on, either as a durable entry or in any other way.</summary>
    public void OnWritten(long baseOffset, bool isDurableEntry) =>
        _entriesStart = isDurableEntry ? Math.Min(_entriesStart, baseOffset) : long.MaxValue;

    public void OnSynced(long endOffset) => SyncedEndOffset = Math.Max(SyncedEndOffset, endOffset);

    public void OnTruncated(long logEndOffset)
    {
        _entriesStart = long.MaxValue;
        SyncedEndOffset = Math.Min(SyncedEndOffset, logEndOffset);
    }
}
