using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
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
    /// Returns the position of an incomplete follower. Its start offset is that of the first record that it has. Thread-safe.
    /// </summary>
    public static FollowerPosition GetPosition(int leaderEpoch, LogView view, MissingRange missing) =>
        missing.FirstOffset <= view.LogStartOffset
            ? new(leaderEpoch, view.LogStartOffset, LastEpoch: -1, missing.NextOffset)
            : new(leaderEpoch, missing.FirstOffset, LastEpoch: -1, view.LogStartOffset);

    /// <summary>Applies the batches that the leader has returned for that position.</summary>
    public static void OnBatches(Replica follower, BytePiece batches)
    {
        if (batches.Length > 0)
        {
            // The leader's cleaner may have removed a tombstone from the range, whose older records this log still has.
            var isCompacted = follower.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact) || follower.View.FirstDirtyOffset > 0;
            var isGap = RecordBatchHeader.TryRead(batches.Span, out var first) && first.BaseOffset >= follower.Log.Missing!.NextOffset;
            Decide(follower, isShared: isGap && !isCompacted);
        }
    }

    /// <summary>Applies the response of a leader whose local log does not contain that position.</summary>
    public static void OnOutOfRange(Replica follower, long leaderStartOffset, RemotePrefix? remote)
    {
        var nextOffset = follower.Log.Missing!.NextOffset;
        var isUploaded = remote?.EndOffset >= nextOffset && nextOffset == follower.View.FirstSegmentOffset;
        follower.Log.AdvanceLogStart(Math.Min(leaderStartOffset, follower.View.HighWatermark));
        Decide(follower, isShared: isUploaded || leaderStartOffset >= nextOffset);
    }

    /// <summary>
    /// Gives up a leader's first missing range if it was deleted since, or if every follower has requested it and therefore lacks it too.
    /// </summary>
    public static void AcceptIfShared(Replica leader, int[] followerIds)
    {
        var (view, nextOffset) = (leader.View, leader.Log.Missing!.NextOffset);
        var positions = followerIds
            .Select(id => (Start: leader.Followers.GetStartOffset(id), End: leader.Followers.GetEndOffset(id)))
            .ToList();

        // Compaction can leave a gap at the end of the previous segment, where a follower then waits.
        var previous = view.ListSealedSegments().LastOrDefault(segment => segment.BaseOffset < nextOffset && segment.SizeBytes > 0);
        var firstOffset = Math.Max(view.LogStartOffset, previous.BaseOffset);
        if (firstOffset < nextOffset && positions.Exists(position => position.End < firstOffset || position.End >= nextOffset))
        {
            return;
        }

        // A follower that has lost fewer of the oldest segments is complete once the log starts at its first record.
        var keptOffset = positions.Where(each => each.Start > each.End).Select(each => each.Start).Append(nextOffset).Min();
        if (
            keptOffset < nextOffset
            && firstOffset < keptOffset
            && leader.Log.Missing.FirstOffset <= view.LogStartOffset
            && !view.HasRemotePrefix
        )
        {
            leader.Log.AdvanceLogStart(keptOffset);
        }
        else
        {
            leader.Log.AcceptMissing();
        }

        leader.Touch();
    }

    private static void Decide(Replica follower, bool isShared)
    {
        follower.Following.NeedsNewCopy = !isShared;
        if (isShared)
        {
            follower.Log.AcceptMissing();
        }
    }
}
