using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;

namespace Barnabas.Cluster.Tiering.Catalogs;

/// <summary>The intact segments of one version of a partition's log. Immutable.</summary>
public sealed class LogHistory
{
    /// <summary>Selects the segments that a catalog lists, and those that their manifests name as predecessors.</summary>
    public LogHistory(SegmentCatalog catalog, List<InspectedSegment> copies)
    {
        var epochs = catalog.GetHistory();
        Dictionary<ulong, long> ends = [];
        Array.ForEach(catalog.Series, Extend);
        foreach (var copy in copies.OrderByDescending(copy => (copy.Segment.StartOffset, copy.Segment.Id)))
        {
            var segment = copy.Segment;
            if (segment.StartOffset < ends.GetValueOrDefault(segment.Series))
            {
                Listed.Add(segment);
                Array.ForEach(copy.Origin.Predecessors, Extend);
                if (segment.EndOffset <= catalog.StartOffset || segment.FindValidEnd(epochs) == segment.EndOffset)
                {
                    Members.Add(copy);
                }
            }
        }

        Listed.Reverse();
        Catalog = catalog with { Series = [.. ends.Select(end => new SeriesEnd(end.Key, end.Value))] };
        Ranges = new RemoteRanges(Listed, epochs);

        void Extend(SeriesEnd end) => ends[end.Series] = Math.Max(end.EndOffset, ends.GetValueOrDefault(end.Series));
    }

    /// <summary>A catalog that lists all selected segments.</summary>
    public SegmentCatalog Catalog { get; }

    /// <summary>Whether manifests describe the history, instead of the last leader's catalog.</summary>
    public bool IsFromManifests { get; private init; }

    /// <summary>The selected segments, by start offset.</summary>
    public List<RemoteSegment> Listed { get; } = [];

    /// <summary>The selected segments of which no election has discarded a part.</summary>
    public HashSet<InspectedSegment> Members { get; } = [];

    public RemoteRanges Ranges { get; }

    public long EndOffset => Math.Max(Catalog.StartOffset, Ranges.EndOffset);

    /// <summary>Returns the histories that the remaining segments form, with the longest first.</summary>
    public IEnumerable<LogHistory> ListOthers(List<InspectedSegment> copies)
    {
        HashSet<InspectedSegment> assigned = [.. Members];
        foreach (var (last, epochs, _) in copies.OrderByDescending(copy => copy.Segment.EndOffset).Where(assigned.Add))
        {
            SegmentCatalog catalog = new(
                Catalog.Topic,
                epochs.Entries[0].StartOffset,
                [.. epochs.Entries],
                [new(last.Series, last.EndOffset)],
                0
            );

            // A deletion of records applies to the other history only as far as both have the same segments.
            var sharedEnd = new LogHistory(catalog, copies).Members.Intersect(Members).Max(copy => (long?)copy.Segment.EndOffset) ?? 0;
            var other = new LogHistory(
                catalog with
                {
                    StartOffset = Math.Max(catalog.StartOffset, Math.Min(Catalog.StartOffset, sharedEnd)),
                },
                copies
            )
            {
                IsFromManifests = true,
            };
            assigned.UnionWith(other.Members);
            yield return other;
        }
    }
}
