using System.Collections.Concurrent;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>The offset trackers of all runs while records are handled concurrently. Safe on any thread.</summary>
internal sealed class OpenRuns
{
    private readonly ConcurrentDictionary<PartitionRun, OpenOffsets> _runs = new();

    /// <summary>The runs that have unprocessed records.</summary>
    public IEnumerable<PartitionRun> Unfinished => _runs.Values.Where(open => open.Count > 0).Select(open => open.Run);

    /// <summary>Returns the tracker of a run. Adding a run removes the trackers of invalidated runs.</summary>
    public OpenOffsets Find(PartitionRun run)
    {
        if (_runs.TryGetValue(run, out var open))
        {
            return open;
        }

        foreach (var old in _runs.Keys.Where(old => old.IsVoid))
        {
            _runs.TryRemove(old, out _);
        }

        return _runs.GetOrAdd(run, new OpenOffsets(run));
    }
}
