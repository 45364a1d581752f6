using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Tiering.Tasks;
using Barnabas.Log;

namespace Barnabas.Cluster.Tiering.Catalogs;

/// <summary>
/// Keeps the stored catalog equal to the leader's log, and begins a series of segments after each election or truncation. Owned by the
/// partition's shard.
/// </summary>
internal sealed class CatalogWriter(TieredReplica owner, Action onStored)
    : TieringTask(owner.Loop, owner.Tier, $"backing up the catalog of {owner.Partition}")
{
    // By default, this is an hour.
    private const int MaxIntervals = 120;

    private (int LeaderEpoch, LogGeneration? Generation) _source;
    private (RemoteSegments? Segments, long StartOffset, int Owner) _contents;
    private SegmentCatalog? _stored;
    private ulong _series;
    private long _sinceUs;
    private double _dueUs;

    /// <summary>The series of this log's uploads, or null unless this replica has begun one as the current leader.</summary>
    public ulong? Series => _source == owner.LogVersion ? _series : null;

    /// <summary>The stored catalog, which also lists this leader's future uploads, or null until it has been written.</summary>
    public SegmentCatalog? Stored => _source == owner.LogVersion ? _stored : null;

    protected override async Procedure RunRoundAsync()
    {
        if (!owner.IsLeader || owner.Replica.State.Config.Tiering is null)
        {
            _stored = null;
            return;
        }

        if (_source != owner.LogVersion)
        {
            (_source, _stored, _sinceUs) = (owner.LogVersion, null, owner.Loop.NowUs);
            _series = Tier.CreateRandomId().High;
        }

        var view = owner.Replica.View;
        var contents = (owner.Segments, view.LogStartOffset, Tier.GetOwnershipVersion());
        if (owner.IsRebuilding || (_stored is not null && contents == _contents && owner.Loop.NowUs < _dueUs))
        {
            return;
        }

        var stored = await GetAsync(TierWork.Catalog, () => Write(view, contents.Segments!));

        // A delayed write by the previous leader can replace the catalog, so the comparisons are most frequent after the election.
        _dueUs = owner.Loop.NowUs + Math.Min(owner.Loop.NowUs - _sinceUs, 1000.0 * MaxIntervals * Tier.TaskIntervalMs);
        (_stored, _contents) = (stored, contents);
        onStored();
    }

    // Runs on a worker. Returns null if another replica may lead.
    private SegmentCatalog? Write(LogView view, RemoteSegments segments)
    {
        var previous = Tier.Catalogs.ReadCatalog(owner.Partition.TopicId, owner.Partition.Index);
        var catalog = SegmentCatalog.Create(owner.Partition.Topic, _series, view, segments.All, previous);
        if (!catalog.IsSameAs(previous))
        {
            Tier.VerifyOwner();
            if (!Tier.HasValidSession() || owner.Replica.CheckLeader(_source.LeaderEpoch) != ErrorCode.None)
            {
                return null;
            }

            Tier.Catalogs.Write(owner.Partition, catalog);
        }

        return catalog;
    }
}
