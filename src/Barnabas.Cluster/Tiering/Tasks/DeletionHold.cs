using Barnabas.Base;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Times the period for which deleted segments keep their objects. It counts from the record that has started the deletion, so restarts and
/// elections neither shorten nor extend it. Owned by one task.
/// </summary>
public sealed class DeletionHold(TieringDependencies tier)
{
    // The times are monotonic, so that the period also ends if the record comes from a clock that was far ahead.
    private Dictionary<Uuid, double> _sinceMs = [];

    /// <summary>Returns the IDs of the segments that are within their period, and forgets the segments that are not passed.</summary>
    public HashSet<Uuid> SelectHeld(IEnumerable<RemoteSegment> segments)
    {
        var (nowMs, periodMs) = (tier.Clock.MonotonicUs / 1000, tier.GetDeletionDelayMs());
        Dictionary<Uuid, double> sinceMs = [];
        foreach (var segment in segments.Where(segment => segment.State == RemoteSegmentState.DeleteStarted))
        {
            sinceMs[segment.Id] = _sinceMs.TryGetValue(segment.Id, out var known)
                ? known
                : nowMs - Math.Max(0, (double)tier.GetTrustedTimeMs() - segment.ChangedMs);
        }

        _sinceMs = sinceMs;
        return [.. sinceMs.Where(each => nowMs - each.Value < periodMs).Select(each => each.Key)];
    }
}
