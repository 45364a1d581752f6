namespace Barnabas.Log;

/// <summary>
/// The life of a log between two truncations. Within one generation, the bytes of a segment never change. A generation ends before the
/// truncation touches a file, so a reader that finds its generation intact after a read has read the bytes of its view. The log's owner
/// ends it; any thread may read it.
/// </summary>
public sealed class LogGeneration
{
    private LogGeneration? _next;
    private long _truncatedTo;

    /// <summary>Whether a truncation has begun.</summary>
    public bool HasEnded => Volatile.Read(ref _next) is not null;

    /// <summary>
    /// Returns the lowest offset to which the log was truncated between this generation and a later one: -1 if all data was deleted, and
    /// <see cref="long.MaxValue"/> if the generations are the same.
    /// </summary>
    internal long FindLowestTruncation(LogGeneration later)
    {
        var lowest = long.MaxValue;
        for (var generation = this; generation != later; generation = generation._next!)
        {
            lowest = Math.Min(lowest, generation._truncatedTo);
        }

        return lowest;
    }

    /// <summary>Ends this generation with a truncation to an offset, and returns the next one.</summary>
    internal LogGeneration End(long truncatedTo)
    {
        _truncatedTo = truncatedTo;
        Volatile.Write(ref _next, new LogGeneration());
        return _next;
    }
}
