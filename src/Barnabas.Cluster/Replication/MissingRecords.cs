using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log;
using Barnabas.Log.Recovery;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Replication;

/// <summary>
/// Determines whether other replicas have the records that a log has lost. An incomplete follower fetches at its first missing offset
/// instead of its log end offset, which also keeps it out of the ISR. Stateless; call it on the replica's shard.
/// </summary>
internal static class MissingRecords
{
    /// <summary>
    /// Returns the position of an incomplete follower. Its start offset is the end of the missing range. Thread-safe.
    /// </summary>
    public static FollowerPosition GetPosition(int leaderEpoch, LogView view, MissingRange missing) =>
        new(leaderEpoch, Math.Max(missing.FirstOffset, view.LogStartOffset), LastEpoch: -1, missing.NextOffset);

    /// <summary>Applies the batches that the leader has returned for that position.</summary>
    public static void OnBatches(Replica follower, BytePiece batches)
    {
        if (follower.View.LogStartOffset >= follower.Log.Missing!.NextOffset)
        {
            Decide(follower, isShared: true);
        }
        else if (batches.Length > 0)
        {
            // The leader's cleaner may have removed a tombstone from the range, whose older records this log still has.
            var isCompacted = follower.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact) || follower.View.FirstDirtyOffset > 0;
            var isGap = RecordBatchHeader.TryRead(batches.Span, out var first) && first.BaseOffset >= follower.Log.Missing.NextOffset;
            Decide(follower, isShared: isGap && !isCompacted);
        }
    }

    /// <summary>Applies the response of a leader whose local log does not contain that position.</summary>
    public static void OnOutOfRange(Replica follower, long leaderStartOffset, RemotePrefix? remote)
    {
        var nextOffset = follower.Log.Missing!.NextOffset;
        var isUploaded = remote?.EndOffset >= nextOffset && CanBeRemote(follower.View, nextOffset);
        follower.Log.AdvanceLogStart(Math.Min(leaderStartOffset, follower.View.HighWatermark));
        Decide(follower, isShared: isUploaded || leaderStartOffset >= nextOffset);
    }

    /// <summary>
    /// Gives up a leader's first missing range if it was deleted or uploaded, or if every follower lacks all of it. A leader keeps a
    /// corrupt log. Calls <paramref name="onConflict"/> if no replica is complete and their gaps differ.
    /// </summary>
    public static void AcceptIfShared(Replica leader, int[] followerIds, Action onConflict)
    {
        var (view, missing) = (leader.View, leader.Log.Missing!);
        var (first, next) = (Math.Max(missing.FirstOffset, view.LogStartOffset), missing.NextOffset);
        var gaps = Array.ConvertAll(followerIds, id => GetGap(leader, id));
        var sharedEnd = gaps.Select(gap => gap.First >= 0 && gap.First <= first ? gap.Next : first).Append(next).Min();
        var isUploaded =
            view.HasRemotePrefix && CanBeRemote(view, next) && PartitionReader.FindRemote(leader)?.FindUploadedEnd(view) >= next;
        if (missing.IsCorrupt || first >= next || sharedEnd == next || isUploaded)
        {
            leader.Log.AcceptMissing();
        }
        else if (sharedEnd > first && first == view.LogStartOffset && !view.HasRemotePrefix)
        {
            // The follower that has lost the fewest old segments is complete once the log starts at its first record.
            leader.Log.AdvanceLogStart(sharedEnd);
        }
        else if (Array.TrueForAll(gaps, gap => gap.First >= view.LogStartOffset && (gap.First < next || gap.Next < long.MaxValue)))
        {
            onConflict();
        }

        leader.Touch();
    }

    // Without the epochs of its remote records, a log would start at its first segment, and delete those records as a leader.
    private static bool CanBeRemote(LogView view, long nextOffset) =>
        nextOffset == view.FirstSegmentOffset && view.Epochs.GetEpochAt(nextOffset - 1) >= 0;

    // Returns the first offsets that a follower lacks. They begin at -1 until it has fetched.
    private static (long First, long Next) GetGap(Replica leader, int followerId)
    {
        var (start, end) = (leader.Followers.GetStartOffset(followerId), leader.Followers.GetEndOffset(followerId));
        return (end, start > end ? start : long.MaxValue);
    }

    private static void Decide(Replica follower, bool isShared)
    {
        follower.Following.LeaderHasMissing = !isShared;
        if (isShared)
        {
            follower.Log.AcceptMissing();
            follower.Touch();
        }
    }
}
