using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Recovery;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering.Tasks;

/// <summary>
/// Compares a listing of the partition's folder with the metadata, on the leader, so that a loss is reported before a consumer needs the
/// records. It changes nothing. Owned by the partition's shard.
/// </summary>
internal sealed class ObjectAudit(TieredReplica owner) : TieringTask(owner.Loop, owner.Tier, $"auditing the objects of {owner.Partition}")
{
    // By default, these are five minutes and a day.
    private const int SoonIntervals = 10,
        DailyIntervals = 2880;

    private double _dueUs = owner.Loop.NowUs + (1000.0 * SoonIntervals * owner.Tier.TaskIntervalMs);

    /// <summary>The objects that the last audit found without metadata, or -1 before the first. Any thread may read it.</summary>
    public int UnknownCount { get; private set; } = -1;

    public AbandonedUploads Abandoned { get; } = new(owner);

    protected override double MaxBackoffMs => base.MaxBackoffMs * SoonIntervals;

    protected override async Procedure RunRoundAsync()
    {
        if (!owner.IsLeader || owner.Loop.NowUs < _dueUs)
        {
            return;
        }

        // Segments come and go during the listing, so it is compared with the states before and after it.
        var before = owner.Segments!.All;
        var view = owner.Replica.View;
        var ranges = owner.GetRanges(view)!;
        var sizes = await GetAsync(TierWork.Audit, List);
        var after = await ReadMetadataAsync(owner.Partition);
        UnknownCount = await GetAsync(TierWork.Audit, () =>
        {
            List<string> unknown = [.. sizes.Keys.Except(before.Concat(after.All).SelectMany(Tier.Objects.GetKeys))];
            Abandoned.Update(view, unknown, sizes);
            ThrowIfLost(
                [.. ranges.Between(Math.Max(after.DeletedEnd, owner.Replica.View.LogStartOffset), view.LocalLogStartOffset)],
                sizes
            );

            // A lifecycle rule can apply to only some folders or sizes.
            if (after.All.MaxBy(segment => segment.SizeBytes) is { } largest)
            {
                Tier.Objects.VerifyPermanent(largest);
            }

            return unknown.Count;
        });
        _dueUs = owner.Loop.NowUs + (1000.0 * DailyIntervals * Tier.TaskIntervalMs);
    }

    // Runs on a worker. The check of the owner throws for a missing mount, which would look like an empty folder.
    private Dictionary<string, long> List()
    {
        _ = Tier.IsOwner();
        return Tier.Objects.List(owner.Partition);
    }

    // Runs on a worker.
    private void ThrowIfLost(List<RemoteRange> ranges, Dictionary<string, long> sizes)
    {
        var lost = ranges.FindAll(range =>
            sizes.GetValueOrDefault(Tier.Objects.GetKey(range.Segment, SegmentObjects.LogSuffix)) != range.Segment.SizeBytes
            || !Tier.Objects.GetKeys(range.Segment).All(sizes.ContainsKey)
        );
        TieredStorageException? damage = null;
        lost =
        [
            .. lost.SkipWhile(range =>
                (damage = Tier.Objects.FindFault(range.Segment, comparison: null, canReplace: false)?.Error) is null
            ),
        ];
        if (damage is not null)
        {
            // A missing mount must not look like lost records.
            Tier.VerifyStore();
            throw new TieredStorageException(
                $"{damage.Message}. Restore it, or delete the records before offset {lost[0].End}"
                    + (lost.Count > 1 ? $". {lost.Count} segments are affected, and the last ends before offset {lost[^1].End}" : "")
            );
        }
    }
}
