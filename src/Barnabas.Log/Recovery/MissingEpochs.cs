using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Recovers the epochs of batches that precede the stored epoch history. The history is trimmed to the log start offset, and is stored
/// before that offset is. A power failure in between restores records whose epochs are unknown, and a follower with different records there
/// would not detect the divergence. Stateless; blocks.
/// </summary>
internal static class MissingEpochs
{
    /// <summary>
    /// Returns the history extended with the epochs in those batch headers. Returns the same instance if none is missing, or a batch
    /// predates leader epochs. Reads one header if compaction removed the log's first batches, and nothing if the history is complete.
    /// </summary>
    internal static LeaderEpochs Fill(LeaderEpochs known, ReadOnlySpan<Segment> segments, long logStart)
    {
        var end = known.Entries.Count > 0 ? known.Entries[0].StartOffset : long.MaxValue;
        var found = LeaderEpochs.Empty;
        Span<byte> buffer = stackalloc byte[4096];
        for (var i = 0; i < segments.Length && segments[i].BaseOffset < end && logStart < end; i++)
        {
            if (i + 1 < segments.Length && segments[i + 1].BaseOffset <= logStart)
            {
                continue;
            }

            var segment = segments[i];
            var scan = segment.Scan(segment.FindPosition(logStart, segment.SizeBytes, mayRead: true), segment.SizeBytes, buffer);
            while (scan.MoveNext(out var batch) && batch.BaseOffset < end)
            {
                if (batch.LeaderEpoch < 0)
                {
                    return known;
                }

                found = found.WithBatch(batch.LeaderEpoch, Math.Max(batch.BaseOffset, logStart));
            }
        }

        return found.Entries.Count == 0 ? known : known.Entries.Aggregate(found, (all, entry) => all.With(entry.Epoch, entry.StartOffset));
    }
}
