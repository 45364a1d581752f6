using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Tiering.Catalogs;

/// <summary>The segments of one <see cref="RemoteSegment.Series"/> that start before an offset. Immutable.</summary>
public readonly record struct SeriesEnd(ulong Series, long EndOffset);

/// <summary>
/// Identifies the segments of one log for a restore. Offsets and epochs cannot do that alone, because a cluster reuses both when it starts
/// on an old copy of its log directories. The names are those in the stored JSON. Immutable.
/// </summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="StartOffset">The log start offset.</param>
/// <param name="Epochs">The epoch history, which selects among the listed segments as it does in a broker.</param>
/// <param name="Series">The listed segments, with the highest end first. The leader's own series has no end.</param>
/// <param name="InferredEnd">The offset before which the remote metadata had lost segments that an earlier catalog listed, or 0.</param>
public sealed record SegmentCatalog(string Topic, long StartOffset, EpochEntry[] Epochs, SeriesEnd[] Series, long InferredEnd)
{
    // One would link the manifests. The others bridge lost ones.
    private const int MaxSeriesPerManifest = 16;

    /// <summary>Whether another cluster with the same ID has written the catalog. A transfer of the store sets this.</summary>
    public bool IsForeign { get; init; }

    /// <summary>Describes the log of the leader that uploads <paramref name="series"/>.</summary>
    public static SegmentCatalog Create(string topic, ulong series, LogView view, RemoteSegment[] segments, SegmentCatalog? previous)
    {
        // Lost metadata is rebuilt from the catalog, so that loss must not spread to it.
        var inferredEnd =
            previous is not null && previous.Continues(segments)
                ? new RemoteRanges(segments, view.Epochs).ListHoles(view.LogStartOffset, view.LocalLogStartOffset).LastOrDefault().End
                : 0;
        var ends = segments
            .Select(segment => new SeriesEnd(segment.Series, segment.EndOffset))
            .Concat(inferredEnd > 0 ? previous!.ListBefore(inferredEnd) : [])
            .Append(new(series, long.MaxValue))
            .OrderByDescending(end => (end.EndOffset, end.Series))
            .DistinctBy(end => end.Series);
        return new(topic, view.LogStartOffset, [.. view.Epochs.Entries], [.. ends], inferredEnd);
    }

    /// <summary>Returns <see cref="Epochs"/> as a history.</summary>
    public LeaderEpochs GetHistory() => Epochs.Aggregate(LeaderEpochs.Empty, (all, next) => all.With(next.Epoch, next.StartOffset));

    /// <summary>Returns whether the catalog describes the history that the remote metadata lists, as far as that has segments.</summary>
    public bool Continues(RemoteSegment[] segments) => segments.TakeLast(1).All(Lists);

    /// <summary>Returns whether the catalog lists a segment.</summary>
    public bool Lists(RemoteSegment segment) =>
        Array.Exists(Series, end => end.Series == segment.Series && segment.StartOffset < end.EndOffset);

    /// <summary>Returns the latest series before a segment, which its manifest names.</summary>
    public SeriesEnd[] ListPredecessors(RemoteSegment segment) => [.. ListBefore(segment.StartOffset).Take(MaxSeriesPerManifest)];

    /// <summary>Compares the contents of two catalogs.</summary>
    public bool IsSameAs(SegmentCatalog? other) =>
        (StartOffset, InferredEnd, IsForeign) == (other?.StartOffset, other?.InferredEnd, other?.IsForeign)
        && Epochs.SequenceEqual(other!.Epochs)
        && Series.SequenceEqual(other.Series);

    private IEnumerable<SeriesEnd> ListBefore(long offset) =>
        Series.Select(end => end with { EndOffset = Math.Min(end.EndOffset, offset) });
}
