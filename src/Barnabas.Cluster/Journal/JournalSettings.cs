namespace Barnabas.Cluster.Journal;

/// <summary>The values of <c>barnabas.log.journal</c>.</summary>
public enum JournalMode
{
    /// <summary>Every batch is written to its segment.</summary>
    Off,

    /// <summary>The journal takes the small writes of topics that sync, and those of other topics while it saves writes.</summary>
    Auto,

    /// <summary>The journal is used for every batch that it can take.</summary>
    On,
}

/// <summary>The settings of one log directory's shared journal. Immutable.</summary>
public sealed record JournalSettings
{
    /// <summary>Returns the current <c>barnabas.log.journal</c>. Called on any thread.</summary>
    public required Func<JournalMode> GetMode { get; init; }

    /// <summary><c>barnabas.log.journal.cache.bytes</c>: the memory of all shards together.</summary>
    public int CacheBytes { get; init; } = 64 << 20;

    /// <summary><c>barnabas.log.journal.checkpoint.ms</c>: the age at which a journal file is replaced.</summary>
    public long CheckpointMs { get; init; } = 10_000;

    /// <summary>
    /// The size at which a journal file is replaced. If that is delayed, the file takes no more batches at twice this size.
    /// </summary>
    public long FileBytes => CacheBytes * 4L;
}
