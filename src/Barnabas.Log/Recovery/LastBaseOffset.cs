using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Corrects a raised base offset in the last batch of a cleanly closed log. No checksum covers it and no later batch contradicts it, so a
/// follower would skip the records in between. Stateless; blocks.
/// </summary>
internal static class LastBaseOffset
{
    /// <summary>
    /// Returns whether the last batch has followed a gap, and ends at <paramref name="closedEndOffset"/> without that gap. No log ever
    /// ends inside a legitimate gap, so this proves the original offset, which the file then has again.
    /// </summary>
    internal static bool TryCorrect(Segment last, long closedEndOffset)
    {
        Span<byte> buffer = stackalloc byte[4096];
        var scan = last.Scan(0, last.SizeBytes, buffer);
        var offset = last.BaseOffset;
        while (scan.MoveNext(out var batch))
        {
            if (scan.NextPosition == last.SizeBytes && batch.Magic == RecordBatchHeader.MagicV2)
            {
                return batch.BaseOffset > offset
                    && offset + batch.Header.LastOffsetDelta + 1 == closedEndOffset
                    && Write(last.Data, scan.Position, offset);
            }

            offset = batch.LastOffset + 1;
        }

        return false;
    }

    private static bool Write(IDiskFile data, int position, long baseOffset)
    {
        Span<byte> field = stackalloc byte[sizeof(long)];
        BatchStamp.SetBaseOffset(field, baseOffset);
        data.Write(field, position);
        data.Sync();
        return true;
    }
}
