using Barnabas.Base.Loops;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Advances the leader's log start offset through the records that are only remote. It needs no store, so retention also applies during an
/// outage. Ordinary retention continues from the first local segment. Owned by the partition's shard.
/// </summary>
internal sealed class RemoteRetention(TieredReplica owner) : TieringTask(owner.Loop, owner.Tier, $"applying retention to {owner.Partition}")
{
    /// <summary>Returns the offset before which all records have expired, or were deleted by an earlier leader.</summary>
    internal static long FindStart(LogView view, RemoteRanges ranges, long deletedEnd, LogConfig config, long nowMs)
    {
        var localStart = view.LocalLogStartOffset;
        var remote = ranges.Between(view.LogStartOffset, localStart);

        // A crash or an election can bring back an earlier log start offset, whose segments are gone.
        var start = Math.Max(view.LogStartOffset, Math.Min(deletedEnd, remote.IsEmpty ? localStart : remote[0].Start));
        var remainingBytes = view.SizeBytes;
        foreach (var range in remote)
        {
            remainingBytes += CountBytes(range);
        }

        foreach (var range in config.Cleanup.HasFlag(CleanupPolicy.Delete) ? remote : [])
        {
            remainingBytes -= CountBytes(range);
            var isOld = config.RetentionMs >= 0 && nowMs - range.Segment.MaxTimestampMs > config.RetentionMs;
            var isExcess = config.RetentionBytes >= 0 && remainingBytes >= config.RetentionBytes;
            if (range.Start > start || (!isOld && !isExcess))
            {
                break;
            }

            start = Math.Min(range.End, localStart);
        }

        return start;

        // The size of an overlap is unknown, and counting it twice would delete records early.
        long CountBytes(in RemoteRange range) => range.IsWhole && range.End <= localStart ? range.Segment.SizeBytes : 0;
    }

    protected override async Procedure RunRoundAsync()
    {
        var view = owner.Replica.View;
        if (!owner.IsLeader || !view.HasRemotePrefix)
        {
            return;
        }

        var ranges = owner.GetRanges(view)!;
        var start = FindStart(view, ranges, owner.Segments!.DeletedEnd, owner.Replica.State.Config, Tier.GetTrustedTimeMs());
        if (start > view.LogStartOffset)
        {
            owner.ChangeLog(log => log.AdvanceLogStart(start));
        }

        if (ranges.GetCoveredEnd(start) is var end && end < view.LocalLogStartOffset)
        {
            throw CreateFailure(ranges.DescribeHole(end, view));
        }
    }
}
