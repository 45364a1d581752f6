using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Text;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Tiering.Tasks;

namespace Barnabas.Cluster.Tiering.Recovery;

/// <summary>A task that adds the segments that the metadata has lost, from their manifests. Owned by the partition's shard.</summary>
internal abstract class StoreSearch(TieredReplica owner, string subject) : TieringTask(owner.Loop, owner.Tier, subject)
{
    private const int MaxSegmentsPerWrite = 500;

    protected TieredReplica Owner => owner;

    /// <summary>Returns whether this cluster may continue the history in a catalog.</summary>
    protected virtual bool Accepts(SegmentCatalog catalog) => !catalog.IsForeign;

    /// <summary>Called before lost segments are added to the metadata.</summary>
    protected virtual void OnSegmentsFound() { }

    /// <summary>
    /// Rebuilds the metadata, and returns the stored catalog. Its log start offset and epoch history keep deleted and discarded
    /// records hidden. If the store has no catalog of this history, returns null and the segments that it has not added.
    /// </summary>
    protected async Procedure<(SegmentCatalog? Catalog, List<RemoteSegment> Unverified)> SearchAsync()
    {
        var before = owner.Segments!;
        var (catalog, copies) = await GetAsync(TierWork.Maintenance, () => (ReadCatalog(before), InspectUndecided(before)));
        var after = await ReadMetadataAsync(owner.Partition);
        owner.Update(after);
        if (catalog is null || !Accepts(catalog))
        {
            return (null, SelectUnknown(copies.Select(copy => copy.Segment), before, after));
        }

        var fork = FindFork(catalog);
        var lost = SelectLost(catalog, copies, before, after);

        // Retention would delete the abandoned uploads if the metadata listed them.
        var neededEnd = Math.Min(fork, owner.Replica.View.LocalLogStartOffset);
        lost.RemoveAll(segment => segment.EndOffset > fork && segment.StartOffset >= neededEnd);
        if (lost is not [])
        {
            Tier.Warn($"adding {Plural.Format(lost.Count, "segment")} of {owner.Partition} from the store to the metadata");
            OnSegmentsFound();
        }

        foreach (var chunk in lost.Chunk(MaxSegmentsPerWrite))
        {
            RemoteSegment[] states =
            [
                .. chunk.SelectMany(segment => new[] { segment with { State = RemoteSegmentState.CopyStarted }, segment }),
            ];
            await CallAsync(done => Tier.Metadata.Write(states, done));
            owner.Update(await ReadMetadataAsync(owner.Partition));
        }

        return (catalog with { StartOffset = Math.Min(catalog.StartOffset, fork) }, []);
    }

    private static List<RemoteSegment> SelectUnknown(IEnumerable<RemoteSegment> stored, RemoteSegments before, RemoteSegments after) =>
        [.. stored.ExceptBy(before.All.Concat(after.All).Select(segment => segment.Id), segment => segment.Id)];

    // Returns the offset from which a later leader than the catalog's has written this log. That leader may have started without the store,
    // on an old log, so neither the catalog's segments nor its deletions apply from there.
    private long FindFork(SegmentCatalog catalog)
    {
        var (view, epoch) = (owner.Replica.View, catalog.GetHistory().Latest);
        var later = view.Epochs.Entries.ToArray().Where(entry => entry.Epoch > epoch);
        return later.Min(entry => (long?)entry.StartOffset) is { } start && (start < view.LogEndOffset || !owner.Replica.IsRecovering)
            ? start
            : long.MaxValue;
    }

    // Runs on a worker. The check of the owner also throws for a missing mount, which would look like an empty store.
    private SegmentCatalog? ReadCatalog(RemoteSegments known)
    {
        var isOwner = Tier.IsOwner();
        return
            Tier.Catalogs.ReadCatalog(owner.Partition.TopicId, owner.Partition.Index) is { } catalog
            && catalog.Continues(
                Array.FindAll(known.All, segment =>
                    segment.State == RemoteSegmentState.CopyFinished && segment.EndOffset > catalog.StartOffset
                )
            )
            ? catalog with
            {
                IsForeign = catalog.IsForeign || !isOwner,
            }
            : null;
    }

    // Runs on a worker.
    private List<InspectedSegment> InspectUndecided(RemoteSegments known)
    {
        var partition = owner.Partition;
        var lengths = Tier.Objects.ListExcept(partition, known.All.Where(segment => segment.State != RemoteSegmentState.CopyStarted));
        List<InspectedSegment> copies = [];
        foreach (var key in lengths.Keys.Where(key => key.EndsWith(SegmentObjects.ManifestSuffix, StringComparison.Ordinal)))
        {
            Tier.Workers.RenewDeadline(0);
            try
            {
                copies.Add(Tier.Objects.Inspect(partition, key, lengths));
            }
            catch (MalformedException e)
            {
                Tier.Warn($"cannot rebuild the metadata of {key}: {e.Message}");
            }
        }

        return copies;
    }

    private List<RemoteSegment> SelectLost(
        SegmentCatalog catalog,
        List<InspectedSegment> copies,
        RemoteSegments before,
        RemoteSegments after
    )
    {
        var listed = new LogHistory(catalog, copies).Listed;
        var ranges = new RemoteRanges(after.All, catalog.GetHistory());
        var unknown = SelectUnknown(listed, before, after);

        // A former leader deletes its unfinished attempt. Only a later upload or a local deletion shows that an attempt had finished.
        var finishedEnd = unknown.Select(segment => segment.StartOffset).Append(owner.Replica.View.LocalLogStartOffset).Max();
        var finished = listed.Where(segment =>
            segment.StartOffset < finishedEnd && after.FindState(segment) == RemoteSegmentState.CopyStarted
        );
        return
        [
            .. unknown
                .Concat(finished)
                .Where(segment => ranges.GetCoveredEnd(segment.StartOffset) < segment.EndOffset)
                .OrderBy(segment => segment.StartOffset),
        ];
    }
}
