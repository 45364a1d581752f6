using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>Searches the store for the leader's offsets that are neither local nor listed. Owned by the partition's shard.</summary>
internal sealed class MetadataRebuild(TieredReplica owner) : StoreSearch(owner, $"rebuilding the metadata of {owner.Partition}")
{
    // An operator may still restore the missing objects.
    private const int RepeatIntervals = 10;

    private double _dueUs;

    /// <summary>Whether a search is running, which may find copies of local segments too.</summary>
    public bool IsSearching { get; private set; }

    protected override async Procedure RunRoundAsync()
    {
        var view = Owner.Replica.View;
        var hasHole = Owner.IsLeader && Owner.GetRanges(view)!.GetCoveredEnd(view.LogStartOffset) < view.LocalLogStartOffset;
        _dueUs = hasHole ? _dueUs : 0;
        if (!hasHole || Owner.Loop.NowUs < _dueUs)
        {
            return;
        }

        IsSearching = true;
        try
        {
            await SearchAsync();
            _dueUs = Owner.Loop.NowUs + (1000.0 * RepeatIntervals * Tier.TaskIntervalMs);
        }
        finally
        {
            IsSearching = false;
        }
    }
}
