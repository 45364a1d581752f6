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
    /// Invalid snapshots are deleted and reported to <paramref name="onInvalid"/>. Replayed abort markers are reported to
    /// <paramref name="onAborted"/>. No producer expires here: the wall clock may have jumped while the log was closed, and a producer that
    /// received no response retries with its old sequence.
    /// </summary>
    internal static ProducerStates Load(
        IDisk disk,
        ReadOnlySpan<Segment> segments,
        long maxSnapshotOffset,
        long endOffset,
        Action<Segment, AbortedTransaction>? onAborted = null,
        Action<string>? onInvalid = null)
    {
        var states = new ProducerStates();
        var from = LoadSnapshot(disk, segments[0], maxSnapshotOffset, states, onInvalid);
        for (var i = 0; i < segments.Length && segments[i].BaseOffset < endOffset; i++)
        {
            var segmentEnd = i + 1 < segments.Length ? segments[i + 1].BaseOffset : long.MaxValue;
            if (segmentEnd > from)
            {
                Replay(segments[i], from, endOffset, states, onAborted);
            }
        }

        return states;
    }

    /// <summary>Deletes all snapshots except the latest and those at segment base offsets.</summary>
    internal static void DeleteStaleSnapshots(IDisk disk, string directory, Segment[] segments)
    {
        var snapshots = ListSnapshots(disk, directory);
        for (var i = 0; i < snapshots.Count - 1; i++)
        {
            if (!Array.Exists(segments, s => s.BaseOffset == snapshots[i]))
            {
                disk.Delete(SegmentNames.GetPath(directory, snapshots[i], SegmentNames.ProducerSnapshot));
            }
        }
    }

    /// <summary>
    /// Loads the latest usable snapshot, and returns its offset or 0. A snapshot older than the first segment is unusable: the batches
    /// between the snapshot and that segment are deleted, so valid sequence numbers would be rejected as out of order.
    /// </summary>
    private static long LoadSnapshot(IDisk disk, Segment first, long maxSnapshotOffset, ProducerStates states, Action<string>? onInvalid)
    {
        var snapshots = ListSnapshots(disk, first.Directory);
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
        }

        return 0;
    }

    private static List<long> ListSnapshots(IDisk disk, string directory)
    {
        var offsets = new List<long>();
        foreach (var entry in disk.List(directory))
        {
            if (!entry.IsDirectory && SegmentNames.TryParse(entry.Name, SegmentNames.ProducerSnapshot, out var offset))
            {
                offsets.Add(offset);
            }
        }

        return offsets;
    }

    private static void Replay(
        Segment segment, long from, long endOffset, ProducerStates states, Action<Segment, AbortedTransaction>? onAborted)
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
