namespace Barnabas.Cluster.Journal;

/// <summary>
/// Decides for one shard whether the journal saves unsynced writes. The journal writes every byte twice, so it pays only if it replaces
/// several small writes, and if each partition then collects several of them. Owned by the shard's loop.
/// </summary>
internal struct JournalPolicy
{
    /// <summary>The largest write that counts as small. Above it, the second copy costs more than the system call that it saves.</summary>
    public const int SmallBytes = 4 << 10;

    /// <summary>The largest write that the journal ever takes. Above it, the second copy costs as much as a sync of the segment.</summary>
    public const int MaxBytes = 64 << 10;

    /// <summary>The number of small writes in one turn from which one journal write is cheaper.</summary>
    public const int MinWritesPerTurn = 3;

    private const int MinWritesPerSecond = 32,
        MinSampleEntries = 256,
        MinEntriesPerWriteBack = 2;
    private const long WindowUs = 1_000_000,
        PauseUs = 30_000_000;
    private long _windowEndUs,
        _pauseEndUs;
    private int _writes;

    /// <summary>Counts the small writes of a turn. Returns true once in each second that has enough of them to justify a journal.</summary>
    public bool CountWrites(int count, long nowUs)
    {
        if (nowUs >= _windowEndUs)
        {
            _windowEndUs = nowUs + WindowUs;
            _writes = 0;
        }

        _writes += count;
        return _writes >= MinWritesPerSecond && _writes - count < MinWritesPerSecond;
    }

    /// <summary>Whether the shard has stopped using the journal for small writes, because the cache did not combine them.</summary>
    public readonly bool IsPaused(long nowUs) => nowUs < _pauseEndUs;

    /// <summary>Pauses the shard if the cache combined too few entries per write-back since it was last emptied.</summary>
    public void OnCacheEmptied((int Entries, int WriteBacks) counts, long nowUs)
    {
        if (counts.Entries >= MinSampleEntries && counts.Entries < counts.WriteBacks * MinEntriesPerWriteBack)
        {
            _pauseEndUs = nowUs + PauseUs;
        }
    }
}
