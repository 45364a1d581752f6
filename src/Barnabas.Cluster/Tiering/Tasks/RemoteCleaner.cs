using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>Deletes the remote segments that the leader's log no longer needs. Owned by the partition's shard.</summary>
internal sealed class RemoteCleaner(TieredReplica owner, SegmentUploader uploader)
    : TieringTask(owner.Loop, owner.Tier, $"deleting remote segments of {owner.Partition}")
{
    private const int MaxSegmentsPerRound = 100;

    private readonly DeletionHold _hold = new(owner.Tier);

    protected override async Procedure RunRoundAsync()
    {
        RemoteSegment[] segments = owner.IsLeader && Tier.HasValidSession() ? [.. FindUnneeded().Take(MaxSegmentsPerRound)] : [];
        if (segments.Length == 0 && owner.Replica.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact) && owner.PreventsCompaction)
        {
            throw CreateFailure(
                new TieredStorageException(
                    "compaction waits for the deletion of the remote copies, because a Kafka controller has ended the tiering. "
                        + "With a Barnabas controller, enable tiering and disable it again"
                )
            );
        }

        if (segments.Length == 0)
        {
            return;
        }

        var started = await SetStateAsync(segments, RemoteSegmentState.DeleteStarted);
        owner.Update(started);

        // A read that is outdated, or that follows a loss of metadata, does not show whether a segment's period has passed.
        var recorded = started.All.Where(segment => segment.State == RemoteSegmentState.DeleteStarted).Select(segment => segment.Id);
        RemoteSegment[] due = [.. segments.IntersectBy(recorded.Except(ListHeld()), segment => segment.Id)];
        if (due is not [])
        {
            owner.Update(await FinishDeletionAsync(due));
        }
    }

    // If this cluster is a copy, the original may need any segment that this leader has inherited, even an attempt that is unfinished here.
    // A damaged copy is not kept, because a restore could prefer it to its replacement.
    private HashSet<Uuid> ListHeld() =>
        _hold.SelectHeld(
            owner.Segments!.All.Where(segment =>
                segment.Series != owner.Catalog.Series && !owner.Abandoned.Contains(segment.Id) && !owner.Damaged.Contains(segment.Id)
            )
        );

    private IEnumerable<RemoteSegment> FindUnneeded()
    {
        var state = owner.Replica.State;
        var view = owner.Replica.View;
        var ranges = owner.GetIntactRanges();

        // A follower serves a segment to its consumers until it has learned the new log start offset.
        var start = state
            .Isr.Where(id => id != state.LeaderId)
            .Select(owner.Replica.Followers.GetStartOffset)
            .Append(view.LogStartOffset)
            .Min();

        var cleanup = state.Config.RemoteCleanup;
        var held = ListHeld();

        // A segment from a later epoch shows that this leader is deposed, and its offsets may belong to another history.
        return owner.Segments!.All.Where(segment =>
            segment.Id != uploader.Current?.Id
            && segment.LastEpoch <= state.LeaderEpoch
            && !held.Contains(segment.Id)
            && (
                segment.State == RemoteSegmentState.DeleteStarted
                || cleanup == RemoteCleanup.All
                || (cleanup == RemoteCleanup.Expired && segment.EndOffset <= start)
                || owner.Abandoned.Contains(segment.Id)
                || IsReplaced(segment)
            )
        );

        // An earlier leader may yet record the end of its attempt, and a replica may then rely on it. The deletion is safe only if other
        // copies have the same records.
        bool IsReplaced(RemoteSegment segment) =>
            (segment.State == RemoteSegmentState.CopyStarted || owner.Damaged.Contains(segment.Id))
            && segment.FindValidEnd(view.Epochs) is var end
            && (end == segment.EndOffset || segment.State == RemoteSegmentState.CopyFinished)
            && ranges.GetCoveredEnd(Math.Max(segment.StartOffset, view.LogStartOffset)) >= end;
    }
}
