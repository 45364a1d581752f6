using Barnabas.Base;
using Barnabas.Cluster.Mirroring;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Releasing;

/// <summary>
/// Knows what the source of a promoted schedule topic has released. The target is mirrored independently, so it can have records that the
/// schedule topic still lists as waiting. Owned by the replica's shard.
/// </summary>
internal sealed class SourceReleases(ScheduleLeader leader)
{
    /// <summary>The source's clock may be ahead of the clock that has recorded the promotion.</summary>
    private const long MaxClockSkewMs = 3_600_000;

    private static readonly HashSet<ScheduleKey> None = [];

    private IReadOnlySet<ScheduleKey> _found = None;
    private Uuid _targetId;
    private long _sinceMs;

    private long PromotedEnd => leader.Replica.State.Config.ProducerResetOffsets.ElementAtOrDefault(leader.Replica.Partition.Partition);

    /// <summary>Returns whether the source has opened a release, so that a local producer may have the same producer ID.</summary>
    public bool HasOpened(ScheduleRelease release) => release.Offset < PromotedEnd;

    /// <summary>Returns the keys that a release must omit, which never change; or null if <see cref="Search"/> must find them.</summary>
    public IReadOnlySet<ScheduleKey>? FindOmitted(ScheduleRelease release, ScheduleDestination destination)
    {
        if (FindFirstDueMs(release, destination) is not { } dueMs)
        {
            _found = None;
            _targetId = Uuid.Zero;
            return None;
        }

        return destination.Topic.Id == _targetId && dueMs >= _sinceMs ? _found : null;
    }

    /// <summary>Searches the target. <paramref name="done"/> runs on the shard, with false if the target is unavailable.</summary>
    public void Search(ScheduleRelease release, ScheduleDestination target, Action<bool> done)
    {
        var sinceMs = FindFirstDueMs(release, target)!.Value;
        leader.Dependencies.FindMirroredReleases(target, release.Identity.Partition, sinceMs, found => leader.Post(() =>
            {
                if (found is not null)
                {
                    _found = found;
                    _targetId = target.Topic.Id;
                    _sinceMs = sinceMs;
                }

                done(found is not null);
            }));
    }

    // Returns the earliest due time of the records that the source may have released, or null if there are none.
    private long? FindFirstDueMs(ScheduleRelease release, ScheduleDestination destination)
    {
        // A released record does not name its schedule topic, so a match in a shared target could be another record.
        if (release.Identity.IsCheck || destination.IsShared || destination.Config.Mirror is not { PromotedMs: var promotedMs })
        {
            return null;
        }

        long? firstMs = null;
        foreach (var entry in release)
        {
            if (entry.OriginalOffset < PromotedEnd && entry.DueMs - MaxClockSkewMs <= promotedMs)
            {
                firstMs = Math.Min(entry.DueMs, firstMs ?? long.MaxValue);
            }
        }

        return firstMs;
    }
}
