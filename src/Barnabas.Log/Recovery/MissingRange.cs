using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>Flushed records that a log has lost, although neither retention, compaction nor a request deleted them. Immutable.</summary>
/// <param name="FirstOffset">The first missing offset.</param>
/// <param name="NextOffset">The base offset of the segment after the range.</param>
public sealed record MissingRange(long FirstOffset, long NextOffset)
{
    /// <summary>The original size of the affected segments.</summary>
    public long SizeBytes => Markers.Sum(marker => (long)marker.SizeBytes);

    /// <summary>Whether some of the range is only an unexplained gap, which may be legitimate, and has no known size.</summary>
    public bool IsInferred => Markers.Exists(marker => marker.IsInferred);

    /// <summary>The markers that prove the loss at each startup.</summary>
    internal List<SealMarker> Markers { get; init; } = [];

    /// <inheritdoc/>
    public override string ToString() => $"the records from {FirstOffset} to {NextOffset - 1}";
}
