using System.Collections.Concurrent;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>The offset trackers of all runs while records are handled concurrently. Safe on any thread.</summary>
internal sealed class OffsetTrackers
{
    private readonly ConcurrentDictionary<PartitionRun, OffsetTracker> _runs = new();

    /// <summary>The runs that have unprocessed records.</summary>
    public IEnumerable<PartitionRun> Unfinished => _runs.Values.Where(tracker => tracker.Count > 0).Select(tracker => tracker.Run);

    /// <summary>Returns the tracker of a run. Adding a run removes the trackers of invalidated runs.</summary>
    public OffsetTracker GetOrAdd(PartitionRun run)
    {
        if (_runs.TryGetValue(run, out var tracker))
        {
            return tracker;
        }

        foreach (var old in _runs.Keys.Where(old => old.IsInvalid))
        {
            _runs.TryRemove(old, out _);
        }

        return _runs.GetOrAdd(run, new OffsetTracker(run));
    }
}
