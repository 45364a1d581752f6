using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Recovery;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Segments;
using Barnabas.Log.Tiering;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>What the store can supply of one tiered partition. Immutable.</summary>
/// <param name="Stored">The partition's objects.</param>
/// <param name="Histories">The restored history, and then the others.</param>
/// <param name="Prefix">The restored offsets, with their epoch history and producers.</param>
/// <param name="Unusable">The segments after the restored end that have a corrupt producer snapshot.</param>
internal sealed record RestoredPartition(
    StoredPartition Stored,
    List<LogHistory> Histories,
    RemotePrefix Prefix,
    List<RemoteSegment> Unusable
)
{
    public RemotePartition Name => Stored.Name;

    /// <summary>The restored history. The brokers delete its listed segments when they expire, even those that it does not use.</summary>
    public LogHistory History => Histories[0];

    /// <summary>The offsets below the restored end that no segment has.</summary>
    public IEnumerable<OffsetHole> Holes => History.Ranges.ListHoles(History.Catalog.StartOffset, Prefix.EndOffset);

    /// <summary>The parts of segments that supply the restored offsets.</summary>
    public RemoteRange[] Ranges => [.. History.Ranges.Between(Prefix.StartOffset, Prefix.EndOffset)];

    /// <summary>Selects a history, and ends it in its last segment with an intact producer snapshot. Blocks.</summary>
    public static RestoredPartition Create(StoredPartition stored, long? historyMs, SegmentObjects objects, LogConfig config)
    {
        var histories = stored.ListHistories(historyMs);
        var history = histories[0];
        var start = history.Catalog.StartOffset;
        var firstOffset = history.Ranges.Between(start, long.MaxValue) is [var first, ..] ? Math.Max(start, first.Start) : start;
        List<RemoteSegment> unusable = [];
        var epochs = history.Catalog.GetHistory();
        foreach (
            var (last, end) in history
                .Listed.Select(segment => (Segment: segment, End: segment.FindValidEnd(epochs)))
                .Where(each => each.End > Math.Max(firstOffset, each.Segment.StartOffset))
                .OrderByDescending(each => (each.End, -each.Segment.EndOffset))
        )
        {
            if (objects.TryReadPrefix(last, firstOffset) is { } whole)
            {
                return new(stored, histories, PrefixLoader.Shorten(objects, history.Listed, whole, end, config, workers: null), unusable);
            }

            unusable.Add(last);
        }

        return new(stored, histories, RemotePrefix.CreateEmpty(start), unusable);
    }
}
