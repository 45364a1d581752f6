using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>Flushed records that a log has lost, although neither retention, compaction nor a request deleted them.</summary>
/// <param name="FirstOffset">The first missing offset.</param>
/// <param name="NextOffset">The base offset of the segment after the range.</param>
public sealed record MissingRange(long FirstOffset, long NextOffset)
{
    /// <summary>The original size of the affected segments.</summary>
    public long SizeBytes => Markers.Sum(marker => (long)marker.SizeBytes);

    /// <summary>Whether some of the range is only an unexplained gap, which may be legitimate, and has no known size.</summary>
    public bool IsInferred => Markers.Exists(marker => marker.IsInferred);

    /// <summary>Whether the records are corrupt instead of absent, and the log is to be replaced by a new copy.</summary>
    public bool IsCorrupt { get; internal init; }

    /// <summary>Whether a repair has restored the range or its start. Any thread may read it.</summary>
    public bool IsRestored { get; internal set; }

    /// <summary>The markers that prove the loss at each startup.</summary>
    internal List<SealMarker> Markers { get; init; } = [];

    /// <summary>
    /// Returns the disk space that the range needs again. The offsets of a compacted range say nothing about its size, and a tiered range
    /// includes remote records.
    /// </summary>
    public long EstimateSize(LogView view, LogConfig config)
    {
        var bytesPerOffset = view.SizeBytes / Math.Max(1, view.LogEndOffset - view.FirstSegmentOffset);
        return IsInferred && config.Tiering is null && !config.Cleanup.HasFlag(CleanupPolicy.Compact)
            ? bytesPerOffset * Math.Max(0, NextOffset - Math.Max(FirstOffset, view.LogStartOffset))
            : Markers.Where(marker => marker.NextOffset > view.LogStartOffset).Sum(marker => (long)marker.SizeBytes);
    }

    /// <inheritdoc/>
    public override string ToString() => $"the records from {FirstOffset} to {NextOffset - 1}";
}
