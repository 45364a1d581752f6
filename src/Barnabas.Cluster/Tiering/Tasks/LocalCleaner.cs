using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Applies local retention on the leader and on each follower. A replica deletes a segment only directly after it has found the remote copy
/// through its own store. Owned by the partition's shard.
/// </summary>
internal sealed class LocalCleaner(TieredReplica owner)
    : TieringTask(owner.Loop, owner.Tier, $"deleting local segments of {owner.Partition}")
{
    // A comparison reads the local segments, so a large backlog would otherwise free no space for a long time.
    private const long ChunksPerRound = 1024;

    private Replica Replica => owner.Replica;

    protected override async Procedure RunRoundAsync()
    {
        // The view of a suspended replica may precede an interrupted truncation.
        var view = Replica.View;
        if (Replica is not { Failure: null, State.Config.Tiering: { } config } || view.LocalLogStartOffset == view.LogEndOffset)
        {
            return;
        }

        var ranges = owner.GetRanges(view)!;
        var uploadedEnd = Math.Min(ranges.GetCoveredEnd(view.LocalLogStartOffset), Replica.Log.RecoveryPoint);

        // The repair of a conflict removes the whole copy, so no record may depend on a copy until all of it has been compared.
        if (ranges.Between(view.HighWatermark, view.HighWatermark + 1) is [var unfinished])
        {
            uploadedEnd = Math.Min(uploadedEnd, unfinished.Start);
        }

        var maxBytes = ChunksPerRound * Tier.Objects.ChunkMemory.BlockBytes;
        var retention = await GetAsync(TierWork.LocalDisk, () =>
            LocalRetention.Create(Replica.Log, view, config, uploadedEnd, Tier.GetTrustedTimeMs(), maxBytes)
        );
        if (!IsCurrent(view, config))
        {
            return;
        }

        if (retention is { Plan: { } plan, MissingSnapshot: null })
        {
            var verifiedEnd = await VerifyAsync(view, ranges, plan.EndOffset);
            Check.That(plan.EndOffset <= verifiedEnd);
            Delete(retention, view, config);
        }
        else if (retention.MissingSnapshot is { } snapshot)
        {
            owner.ChangeLog(log => log.AddProducerSnapshot(retention.Plan!.EndOffset, snapshot));
        }
        else if (owner.IsLeader && ranges.EndOffset > view.LogEndOffset)
        {
            // Only a leader that has lost records has copies after its log. It uploads nothing, so no other task compares them.
            await VerifyAsync(view, ranges, view.HighWatermark);
        }
    }

    private bool IsCurrent(LogView view, TieringConfig config) =>
        Replica.View.Generation == view.Generation && Replica.State.Config.Tiering == config;

    private void Delete(LocalRetention retention, LogView view, TieringConfig config)
    {
        if (IsCurrent(view, config) && retention.Plan is { } plan)
        {
            Replica.Shard.Maintenance.Delete(Replica, plan);
            if (retention.HasMore && Replica.View.LocalLogStartOffset >= plan.EndOffset)
            {
                Request();
            }
        }
    }

    // Fails the round unless the copies of the local records before an offset are intact and equal. Returns the offset up to which the
    // verified copies cover the local log.
    private async Procedure<long> VerifyAsync(LogView view, RemoteRanges ranges, long endOffset)
    {
        var copies = ranges.Between(view.LocalLogStartOffset, view.HighWatermark).ToArray();
        var (series, isLeader) = (owner.Catalog.Series, owner.IsLeader);
        var faults = await GetAsync(TierWork.Maintenance, () =>
        {
            Tier.VerifyStore();
            Tier.MarkDirectories();
            List<CopyFault?> found = [.. copies.TakeWhile(copy => copy.Start < endOffset).Select(FindFault)];

            // After a damaged copy, later ones may be damaged too, or may conflict with its replacement.
            if (found.Exists(fault => fault is { IsConflict: false }))
            {
                found.AddRange(copies[found.Count..].Select(FindFault));
            }

            return found;
        });

        // A new copy between conflicting ones would join two histories.
        if (faults.Find(fault => fault is { IsConflict: true }) is { } conflict)
        {
            throw CreateFailure(conflict.Error);
        }

        foreach (var (copy, fault) in copies.Zip(faults))
        {
            _ = fault is null ? owner.Damaged.Remove(copy.Segment.Id) : owner.Damaged.Add(copy.Segment.Id);
        }

        if (faults.Find(fault => fault is not null) is var (error, _))
        {
            throw CreateFailure(
                new TieredStorageException($"{error.Message}. This replica keeps its records, and uploads them again as the leader")
            );
        }

        return copies[..faults.Count].Aggregate(view.LocalLogStartOffset, (end, copy) => copy.Start <= end ? copy.End : end);

        CopyFault? FindFault(RemoteRange copy) =>
            Tier.Objects.FindFault(
                copy.Segment,
                copy.Segment.Series == series ? null : owner.Comparisons.Create(copy, view.HighWatermark),
                canReplace: isLeader
            );
    }
}
