using System.Text;
using Barnabas.Base.Bytes;

namespace Barnabas.Log.Segments;

/// <summary>
/// The projected state of the active segment after all staged batches are written, used to decide when to roll. Owned by the log's owner.
/// </summary>
internal struct RollPlan(long baseOffset, long createdMs, string directory)
{
    private long _firstTimestampMs = -1;

    internal readonly long BaseOffset => baseOffset;

    internal readonly bool IsEmpty => SizeBytes == 0;

    /// <summary>Whether the next batch needs a new segment regardless of the limits.</summary>
    internal bool IsRollRequested { get; set; }

    /// <summary>The segment size, including staged batches.</summary>
    private int SizeBytes { get; set; }

    internal static RollPlan FromSegment(Segment segment) =>
        new(segment.BaseOffset, segment.ModifiedMs, segment.Directory)
        {
            SizeBytes = segment.SizeBytes,
            _firstTimestampMs = segment.FirstTimestampMs,
        };

    /// <summary>
    /// Returns whether a batch needs a new segment, because the active segment is too large or too old, or the relative offset would
    /// overflow.
    /// </summary>
    internal readonly bool MustRoll(LogConfig config, int sizeBytes, long lastOffset, long maxTimestampMs, long nowMs) =>
        IsRollRequested
        || lastOffset - baseOffset > int.MaxValue
        || (
            SizeBytes > 0
            && ((long)SizeBytes + sizeBytes > config.SegmentBytes || AgeMs(maxTimestampMs, nowMs) > config.RollMs - JitterMs(config))
        );

    internal void Add(int sizeBytes, long maxTimestampMs)
    {
        if (SizeBytes == 0)
        {
            _firstTimestampMs = maxTimestampMs;
        }

        SizeBytes += sizeBytes;
    }

    /// <summary>
    /// Returns the segment's age. The age is measured by record timestamps if available, so that replaying old records does not cause
    /// rolls, and otherwise by the wall clock.
    /// </summary>
    private readonly long AgeMs(long maxTimestampMs, long nowMs) =>
        _firstTimestampMs >= 0 ? maxTimestampMs - _firstTimestampMs : nowMs - createdMs;

    /// <summary>Returns a fixed jitter for this segment, which spreads out the rolls of many partitions.</summary>
    private readonly long JitterMs(LogConfig config)
    {
        var max = Math.Min(config.SegmentJitterMs, config.RollMs);
        return max <= 0 ? 0 : (Crc32C.Compute(Encoding.UTF8.GetBytes(directory)) + baseOffset) % max;
    }
}
