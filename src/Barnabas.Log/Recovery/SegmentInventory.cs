using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Compares the segments of a partition directory with their <see cref="SealMarker"/> files. Owned by the thread that loads the log.
/// </summary>
internal sealed class SegmentInventory
{
    private readonly List<SealMarker> _markers;
    private readonly List<SealMarker> _damaged;
    private readonly Dictionary<long, long> _validEnds = [];

    internal SegmentInventory(string directory, IReadOnlyList<DiskEntry> listing)
    {
        _markers = [.. listing.Select(entry => SealMarker.Parse(directory, entry)).OfType<SealMarker>().OrderBy(each => each.BaseOffset)];
        var sizes = _markers.Count == 0 ? [] : listing.ToDictionary(entry => entry.Name, entry => entry.Length);
        _damaged = _markers.FindAll(marker =>
            sizes.GetValueOrDefault(SegmentNames.GetName(marker.BaseOffset, SegmentNames.Data)) < marker.SizeBytes
        );
    }

    /// <summary>Returns whether a segment is absent, or smaller than it was when it was flushed.</summary>
    internal bool IsDamaged(long baseOffset) => _damaged.Exists(marker => marker.BaseOffset == baseOffset);

    /// <summary>Returns the offset after the last damaged segment, or 0. No power failure explains a gap below that offset.</summary>
    internal long FindFlushedEnd(List<long> baseOffsets) =>
        _damaged.Select(marker => baseOffsets.Find(offset => offset > marker.BaseOffset)).DefaultIfEmpty().Max();

    /// <summary>Records the offset after the last complete batch of a shortened segment.</summary>
    internal void SetValidEnd(long baseOffset, long endOffset) => _validEnds[baseOffset] = endOffset;

    /// <summary>Deletes the markers of the segments that recovery is about to truncate or delete.</summary>
    internal void DeleteMarkersFrom(IDisk disk, long baseOffset) =>
        SealMarker.Delete(disk, _markers.FindAll(marker => marker.BaseOffset >= baseOffset));

    /// <summary>
    /// Attaches the markers and the missing ranges to the recovered segments, and deletes all other markers. Returns whether the log has
    /// lost flushed records at its end.
    /// </summary>
    internal bool Attach(IDisk disk, List<Segment> segments, long logStartOffset)
    {
        var unused = new List<SealMarker>();
        var next = 0;
        foreach (var marker in _markers)
        {
            while (next < segments.Count && segments[next].BaseOffset <= marker.BaseOffset)
            {
                next++;
            }

            if (next == segments.Count || segments[next].BaseOffset <= logStartOffset)
            {
                unused.Add(marker);
                continue;
            }

            if (next > 0 && segments[next - 1].BaseOffset == marker.BaseOffset)
            {
                segments[next - 1].SealMarker = marker;
            }

            if (_damaged.Contains(marker))
            {
                var firstOffset = _validEnds.GetValueOrDefault(marker.BaseOffset, marker.BaseOffset);
                (segments[next].MissingBefore ??= new MissingRange(firstOffset, segments[next].BaseOffset)).Markers.Add(marker);
            }
        }

        SealMarker.Delete(disk, unused);
        return _damaged is [.., var last] && (segments.Count == 0 || last.BaseOffset >= segments[^1].BaseOffset);
    }
}
