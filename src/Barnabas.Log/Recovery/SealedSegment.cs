using Barnabas.Log.Batches;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>Checks a sealed segment for consistency without scanning the whole file.</summary>
internal static class SealedSegment
{
    /// <summary>
    /// Returns whether the first batch and the batches from the last index entry on are within the segment's offset range, and end exactly
    /// at the end of the file. This detects a file that was truncated, extended or replaced. <paramref name="next"/> receives the
    /// offset after the last batch.
    /// </summary>
    internal static bool IsConsistent(Segment segment, long nextBase, LogConfig config, out long next)
    {
        next = segment.BaseOffset;
        Span<byte> buffer = stackalloc byte[4096];
        var scan = new BatchScan(segment.Data, 0, segment.SizeBytes, buffer);
        if (!scan.MoveNext(out var first) || first.BaseOffset < segment.BaseOffset || first.LastOffset >= nextBase)
        {
            return segment.SizeBytes == 0 && (config.Cleanup & CleanupPolicy.Compact) != 0;
        }

        var (relative, position) = segment.ReadLastIndexEntry();
        scan = new BatchScan(segment.Data, position, segment.SizeBytes, buffer);
        next = position == 0 ? segment.BaseOffset : segment.BaseOffset + relative;
        while (scan.MoveNext(out var batch))
        {
            var isIndexed = position > 0 && scan.Position == position;
            if (isIndexed ? batch.LastOffset != next : batch.BaseOffset < next)
            {
                return false;
            }

            next = batch.LastOffset + 1;
        }

        return !scan.HasInvalidBatch && position < segment.SizeBytes && next <= nextBase;
    }
}
