namespace Barnabas.Simulation.Seams;

/// <summary>Tracks which bytes of one file are in the page cache. Owned by the simulator's thread.</summary>
internal sealed class SimPageCache
{
    // Pages are as much smaller than real ones as the simulated segments need to have several.
    public const int PageBytes = 512;

    private readonly HashSet<long> _evicted = [];

    /// <summary>Evicts the first bytes of the file.</summary>
    public void Evict(long length) => _evicted.UnionWith(GetPages(0, length));

    /// <summary>Records a read or a write that goes through the page cache.</summary>
    public void Load(long position, long length)
    {
        if (_evicted.Count > 0)
        {
            _evicted.ExceptWith(GetPages(position, length));
        }
    }

    public bool IsResident(long position, long length) => _evicted.Count == 0 || !_evicted.Overlaps(GetPages(position, length));

    public static IEnumerable<long> GetPages(long position, long length)
    {
        for (var page = position / PageBytes; page * PageBytes < position + length; page++)
        {
            yield return page;
        }
    }
}
