using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>Rebuilds the producer state from the latest valid snapshot and the batch headers after it. Stateless; blocks.</summary>
internal static class ProducerReplay
{
    /// <summary>
    /// Returns the state as of <paramref name="endOffset"/>, starting from a snapshot at or below <paramref name="maxSnapshotOffset"/>.
    /// Invalid snapshots are deleted, removed from <paramref name="snapshots"/> and reported to <paramref name="onInvalid"/>. Without that
    /// list, the directory is read. Replayed abort markers are reported to <paramref name="onAborted"/>. No producer expires here: the wall
    /// clock may have jumped while the log was closed, and a producer that received no response retries with its old sequence.
    /// All producers are forgotten at <paramref name="resetOffset"/>, unless it is -1. An <paramref name="unwritten"/> snapshot counts as a
    /// file: after retention, it can be the only trace of a producer. <paramref name="onSegmentStart"/> receives the state at the base
    /// offset of each segment that the replay reaches, and must not keep it.
    /// </summary>
    internal static ProducerStates Load(
        IDisk disk,
        ReadOnlySpan<Segment> segments,
        long maxSnapshotOffset,
        long endOffset,
        long resetOffset,
        List<long>? snapshots = null,
        Action<Segment, AbortedTransaction>? onAborted = null,
        Action<string>? onInvalid = null,
        (long Offset, byte[] Bytes)? unwritten = null,
        Action<Segment, ProducerStates>? onSegmentStart = null
    )
    {
        var states = new ProducerStates();
        snapshots ??= FindSnapshots(disk.List(segments[0].Directory));
        var from = LoadSnapshot(disk, segments[0], snapshots, maxSnapshotOffset, states, onInvalid);
        if (unwritten is var (offset, bytes) && offset >= Math.Max(from, segments[0].BaseOffset))
        {
            Check.That(offset <= maxSnapshotOffset);
            var restored = new ProducerStates();
            (states, from) = ProducerSnapshot.TryLoad(bytes, offset, restored) ? (restored, offset) : (states, from);
        }

        if (from <= resetOffset && resetOffset <= endOffset)
        {
            Replay(segments, from, resetOffset, states, onAborted, onSegmentStart);
            states.ForgetAll();
            from = resetOffset;
        }

        Replay(segments, from, endOffset, states, onAborted, onSegmentStart);
        if (segments[^1].BaseOffset == endOffset)
        {
            onSegmentStart?.Invoke(segments[^1], states);
        }

        return states;
    }

    /// <summary>Returns the offsets of the snapshots in a directory listing, in ascending order.</summary>
    internal static List<long> FindSnapshots(IReadOnlyList<DiskEntry> listing)
    {
        var offsets = new List<long>();
        foreach (var entry in listing)
        {
            if (!entry.IsDirectory && SegmentNames.TryParse(entry.Name, SegmentNames.ProducerSnapshot, out var offset))
            {
                offsets.Add(offset);
            }
        }

        return offsets;
    }

    /// <summary>
    /// Deletes all snapshots except the latest one within the log and those at segment base offsets, and removes them from the list.
    /// </summary>
    internal static void DeleteStaleSnapshots(IDisk disk, Segment[] segments, List<long> snapshots, long logEnd)
    {
        var latest = snapshots.LastOrDefault(offset => offset <= logEnd, -1);
        foreach (var stale in snapshots.FindAll(offset => offset != latest && !Array.Exists(segments, s => s.BaseOffset == offset)))
        {
            disk.Delete(SegmentNames.GetPath(segments[0].Directory, stale, SegmentNames.ProducerSnapshot));
            snapshots.Remove(stale);
        }
    }

    /// <summary>
    /// Loads the latest usable snapshot, and returns its offset or 0. A snapshot older than the first segment is unusable: the batches
    /// between the snapshot and that segment are deleted, so valid sequence numbers would be rejected as out of order.
    /// </summary>
    private static long LoadSnapshot(
        IDisk disk,
        Segment first,
        List<long> snapshots,
        long maxSnapshotOffset,
        ProducerStates states,
        Action<string>? onInvalid
    )
    {
        for (var i = snapshots.Count - 1; i >= 0 && snapshots[i] >= first.BaseOffset; i--)
        {
            if (snapshots[i] > maxSnapshotOffset)
            {
                continue;
            }

            var path = SegmentNames.GetPath(first.Directory, snapshots[i], SegmentNames.ProducerSnapshot);
            if (ProducerSnapshot.TryLoad(SmallFile.Read(disk, path), snapshots[i], states))
            {
                return snapshots[i];
            }

            onInvalid?.Invoke(path);
            disk.Delete(path);
            snapshots.RemoveAt(i);
        }

        return 0;
    }

    private static void Replay(
        ReadOnlySpan<Segment> segments,
        long from,
        long endOffset,
        ProducerStates states,
        Action<Segment, AbortedTransaction>? onAborted,
        Action<Segment, ProducerStates>? onSegmentStart
    )
    {
        for (var i = 0; i < segments.Length && segments[i].BaseOffset < endOffset; i++)
        {
            if (segments[i].BaseOffset >= from)
            {
                onSegmentStart?.Invoke(segments[i], states);
            }

            var segmentEnd = i + 1 < segments.Length ? segments[i + 1].BaseOffset : long.MaxValue;
            if (segmentEnd > from && from < endOffset)
            {
                Replay(segments[i], from, endOffset, states, onAborted);
            }
        }
    }

    private static void Replay(
        Segment segment,
        long from,
        long endOffset,
        ProducerStates states,
        Action<Segment, AbortedTransaction>? onAborted
    )
    {
        Span<byte> buffer = stackalloc byte[4096];
        Span<byte> marker = stackalloc byte[256];
        var start = segment.FindPosition(from, segment.SizeBytes, mayRead: true);
        var scan = segment.Scan(start, segment.SizeBytes, buffer);
        while (scan.MoveNext(out var batch) && batch.BaseOffset < endOffset)
        {
            scoped ReadOnlySpan<byte> bytes = default;
            if (batch.IsControl && batch.HasProducerId)
            {
                var length = (int)Math.Min(marker.Length, batch.SizeBytes);
                bytes = marker[..segment.Data.Read(marker[..length], scan.Position)];
            }

            if (batch.HasProducerId && states.Update(batch.Header, bytes, batch.BaseOffset, batch.MaxTimestamp) is { } aborted)
            {
                onAborted?.Invoke(segment, aborted);
            }
        }
    }
}
