using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Recovers the leader epochs of batches that precede the stored epoch history. When the log start offset advances, the trimmed history is
/// stored before the new log start offset is checkpointed. A power failure between the two writes brings back records whose epochs are
/// unknown, and a follower with different records at those offsets would not detect the divergence. Stateless; blocks.
/// </summary>
internal static class MissingEpochs
{
    /// <summary>
    /// Returns the history extended with the epochs of the batches that precede its first entry. Returns the same instance if no epoch is
    /// missing, or if a batch has no leader epoch. Reads nothing if the history is complete, and only one header if compaction removed the
    /// log's first batches.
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
