using Barnabas.Base.Loops;
using Barnabas.Cluster.Tiering.Tasks;
using Barnabas.Log;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>Loads what a leader needs to truncate its log below its local segments. Owned by the partition's shard.</summary>
internal sealed class TruncationPrefix(TieredReplica owner) : TieringTask(owner.Loop, owner.Tier, $"truncating {owner.Partition}")
{
    private (long EndOffset, (int, LogGeneration?) Version) _wanted,
        _loaded;
    private RemotePrefix? _prefix;

    /// <inheritdoc cref="TieredReplica.FindPrefix"/>
    public RemotePrefix? Find(long endOffset)
    {
        _wanted = (endOffset, owner.LogVersion);
        Request();
        return _loaded == _wanted ? _prefix : null;
    }

    protected override async Procedure RunRoundAsync()
    {
        var (wanted, view) = (_wanted, owner.Replica.View);
        if (wanted == _loaded || !owner.IsLeader || !owner.Replica.Extensions.MustTruncate || owner.GetRanges(view) is not { } ranges)
        {
            return;
        }

        if (ranges.Between(wanted.EndOffset - 1, wanted.EndOffset) is not [var last])
        {
            throw CreateFailure(ranges.DescribeHole(wanted.EndOffset - 1, view));
        }

        _prefix = await GetAsync(TierWork.Maintenance, () => PrefixLoader.Load(owner, last.Segment, view.LogStartOffset, wanted.EndOffset));
        _loaded = wanted;
    }
}
