using Barnabas.Base.Seams;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Finds the records that a partition directory has lost, from its <see cref="SealMarker"/> files and from the gaps that nothing explains.
/// Owned by the thread that loads the log.
/// </summary>
internal sealed class SegmentInventory
{
    private readonly List<SealMarker> _markers;
    private readonly List<SealMarker> _damaged;
    private readonly Dictionary<long, long> _validEnds = [];

    internal SegmentInventory(string directory, IReadOnlyList<DiskEntry> listing, List<long> baseOffsets)
    {
        _markers = [.. listing.Select(entry => SealMarker.Parse(directory, entry)).OfType<SealMarker>()];
        var sizes = _markers.Count == 0 ? [] : listing.ToDictionary(entry => entry.Name, entry => entry.Length);
        _damaged = _markers.FindAll(marker =>
            sizes.GetValueOrDefault(SegmentNames.GetName(marker.BaseOffset, SegmentNames.Data)) < marker.SizeBytes
        );

        // A marker also proves that the next segment existed, because compaction keeps the base offset of a group. It stands in for
        // that segment's marker.
        var known = baseOffsets.Concat(_markers.Select(marker => marker.BaseOffset)).ToHashSet();
        foreach (var marker in _markers.FindAll(each => !known.Contains(each.NextOffset) && !each.IsInferred && !_damaged.Contains(each)))
        {
            if (baseOffsets.Find(offset => offset > marker.BaseOffset) is var next && next > marker.NextOffset)
            {
                AddDamaged(new SealMarker(marker.Path, marker.NextOffset, next, SealMarker.UnknownSize));
            }
        }
    }

    /// <summary>Returns whether a segment is absent, or smaller than it was when it was flushed.</summary>
    internal bool IsDamaged(long baseOffset) => _damaged.Exists(marker => marker.BaseOffset == baseOffset);

    /// <summary>Returns the offset after the last damaged segment, or 0. No power failure explains a gap below that offset.</summary>
    internal long FindFlushedEnd(List<long> baseOffsets) =>
        _damaged.Select(marker => baseOffsets.Find(offset => offset > marker.BaseOffset)).DefaultIfEmpty().Max();

    /// <summary>Records the offset after the last complete batch of a flushed, sealed segment.</summary>
    internal void SetValidEnd(long baseOffset, long endOffset)
    {
        _validEnds[baseOffset] = endOffset;

        // A suspicion can begin inside a segment, so the name of a restored file does not refute it.
        _damaged.RemoveAll(marker => marker.IsInferred && marker.BaseOffset > baseOffset && marker.BaseOffset < endOffset);
    }

    /// <summary>Deletes the markers of the intact segments that recovery is about to truncate or delete.</summary>
    internal void DeleteMarkersFrom(IDisk disk, long baseOffset) =>
        SealMarker.Delete(disk, _markers.FindAll(marker => marker.BaseOffset >= baseOffset && !_damaged.Contains(marker)));

    /// <summary>Marks the gap between the offset at which the log is known to start and its first segment.</summary>
    internal void InferLostStart(Segment first, long startOffset) => Infer(previousOffset: 0, startOffset, first);

    /// <summary>Marks the gaps that follow flushed, unmarked segments and end above an offset, unless compaction explains them.</summary>
    internal void InferGaps(List<Segment> segments, long startOffset)
    {
        foreach (var (segment, next) in segments.Zip(segments.Skip(1)).Reverse())
        {
            if (
                _validEnds.TryGetValue(segment.BaseOffset, out var end)
                && Math.Max(end, startOffset) < next.BaseOffset
                && !_markers.Exists(each => each.BaseOffset == segment.BaseOffset && !each.IsInferred)
            )
            {
                if (IsSparse(segment) || IsSparse(next))
                {
                    // A copy of a compacted log has no cleaner checkpoint. Compaction has also covered all earlier segments.
                    return;
                }

                Infer(segment.BaseOffset, end, next);
            }
        }
    }

    /// <summary>
    /// Attaches the markers and the missing ranges to the recovered segments. Returns the markers of the flushed records that the log has
    /// lost at its end, or null, and deletes all others.
    /// </summary>
    internal List<SealMarker>? Attach(IDisk disk, List<Segment> segments, long logStartOffset)
    {
        var lostEnd = _damaged.FindAll(marker => segments.Count == 0 || marker.BaseOffset >= segments[^1].BaseOffset);
        var unused = new List<SealMarker>();
        var next = 0;
        foreach (var marker in _markers.Except(lostEnd).OrderBy(each => each.BaseOffset))
        {
            while (next < segments.Count && segments[next].BaseOffset <= marker.BaseOffset)
            {
                next++;
            }

            // A crash can leave the marker of a shortened segment whose rest a repair has restored.
            var firstOffset = _validEnds.GetValueOrDefault(marker.BaseOffset, marker.BaseOffset);
            var isDamaged = _damaged.Contains(marker);
            if (
                next == segments.Count
                || segments[next].BaseOffset <= logStartOffset
                || (isDamaged ? segments[next].BaseOffset <= firstOffset : marker.IsInferred)
            )
            {
                unused.Add(marker);
                continue;
            }

            if (next > 0 && segments[next - 1].BaseOffset == marker.BaseOffset)
            {
                segments[next - 1].SealMarker = marker;
            }

            if (isDamaged)
            {
                (segments[next].MissingBefore ??= new MissingRange(firstOffset, segments[next].BaseOffset)).Markers.Add(marker);
            }
        }

        SealMarker.Delete(disk, unused);
        return lostEnd.Count > 0 ? lostEnd : null;
    }

    // Returns whether offsets are unused inside a segment, which the loss of a file cannot cause. Magic 0 and 1 have no record count.
    private static bool IsSparse(Segment segment)
    {
        Span<byte> buffer = stackalloc byte[4096];
        var scan = segment.Scan(0, segment.SizeBytes, buffer);
        for (var offset = segment.BaseOffset; scan.MoveNext(out var batch); offset = batch.LastOffset + 1)
        {
            if (batch.Magic == RecordBatchHeader.MagicV2 && offset + batch.Header.RecordCount <= batch.LastOffset)
            {
                return true;
            }
        }

        return false;
    }

    // A new marker keeps the suspicion until the other replicas have settled it, even if the topic's configuration changes.
    private void Infer(long previousOffset, long firstOffset, Segment next)
    {
        if (firstOffset < next.BaseOffset && !_damaged.Exists(each => each.BaseOffset >= previousOffset && each.BaseOffset <= firstOffset))
        {
            AddDamaged(SealMarker.CreateInferred(firstOffset, next));
        }
    }

    private void AddDamaged(SealMarker marker)
    {
        _markers.Add(marker);
        _damaged.Add(marker);
    }
}
