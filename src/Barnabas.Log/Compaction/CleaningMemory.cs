namespace Barnabas.Log.Compaction;

/// <summary>The memory limits of a compaction job. Immutable.</summary>
/// <param name="MapBytes"><c>log.cleaner.dedupe.buffer.size</c>: the size of the offset map.</param>
/// <param name="MapLoadFactor"><c>log.cleaner.io.buffer.load.factor</c>: the maximum load of the offset map, from 0 to 1.</param>
/// <param name="IoBytes"><c>log.cleaner.io.buffer.size</c>: the size of each read, unless a batch is larger.</param>
public sealed record CleaningMemory(long MapBytes, double MapLoadFactor, int IoBytes)
{
    /// <summary>Kafka's defaults.</summary>
    public static readonly CleaningMemory Default = new(128 << 20, 0.9, 512 << 10);
}

/// <summary>The parameters of one compaction. Immutable.</summary>
/// <param name="Config">The topic's configuration.</param>
/// <param name="NowMs">The wall-clock time by which tombstones and markers expire.</param>
/// <param name="Memory">The memory limits.</param>
/// <param name="Hash">The key hash, with a new secret.</param>
public sealed record CompactionOptions(LogConfig Config, long NowMs, CleaningMemory Memory, KeyHash Hash);
