using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>What the store has of one partition. Immutable once <see cref="StoreScanner"/> has returned it.</summary>
/// <param name="Name">The partition.</param>
/// <param name="Catalog">The last leader's catalog, or null if it is missing or corrupt.</param>
internal sealed record StoredPartition(RemotePartition Name, SegmentCatalog? Catalog)
{
    // Each takes a pass over all segments.
    private const int MaxOtherHistories = 100;

    /// <summary>The intact segments from the lost cluster and its ancestors.</summary>
    public List<InspectedSegment> Copies { get; } = [];

    /// <summary>Returns the last segment that was uploaded up to a time, or null.</summary>
    public InspectedSegment? FindLastUpload(long? timeMs) =>
        Copies.Where(copy => copy.Origin.UploadedMs <= timeMs).MaxBy(copy => (copy.Origin.UploadedMs, copy.Segment.EndOffset));

    /// <summary>Returns the history that was in use at a time, or the latest one for null, and then the longest others.</summary>
    public List<LogHistory> ListHistories(long? timeMs)
    {
        var latest = new LogHistory(Catalog ?? new(Name.Topic, 0, [], [], 0), Copies);
        var upload = FindLastUpload(timeMs) ?? (Catalog is null ? FindLastUpload(long.MaxValue) : null);
        List<LogHistory> histories = [];
        foreach (var history in latest.ListOthers(Copies).Prepend(latest))
        {
            if (upload is not null && history.Members.Contains(upload))
            {
                histories.Insert(0, history);
                upload = null;
            }
            else if (histories.Count <= MaxOtherHistories)
            {
                histories.Add(history);
            }
            else if (upload is null)
            {
                break;
            }
        }

        return histories;
    }
}
