using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// A corrupt range in a log: bytes that are not a valid batch, and are not a torn tail. The bytes stay in the file.
/// </summary>
/// <param name="SegmentBaseOffset">The base offset of the segment.</param>
/// <param name="Position">The first corrupt byte in the data file.</param>
/// <param name="EndPosition">The first byte of the next valid batch, or the end of the file.</param>
/// <param name="FirstOffset">The first unreadable offset.</param>
/// <param name="NextOffset">The first readable offset after the range.</param>
public sealed record CorruptRange(long SegmentBaseOffset, int Position, int EndPosition, long FirstOffset, long NextOffset)
{
    internal bool Overlaps(CorruptRange other) => Position < other.EndPosition && other.Position < EndPosition;

    internal CorruptRange Merge(CorruptRange other) =>
        new(
            SegmentBaseOffset,
            Math.Min(Position, other.Position),
            Math.Max(EndPosition, other.EndPosition),
            Math.Min(FirstOffset, other.FirstOffset),
            Math.Max(NextOffset, other.NextOffset)
        );

    /// <inheritdoc/>
    public override string ToString() =>
        $"bytes {Position} to {EndPosition - 1} of {SegmentNames.GetPath("", SegmentBaseOffset, SegmentNames.Data)}, with the records from "
        + $"{FirstOffset} "
        + (NextOffset == long.MaxValue ? "on" : $"to {NextOffset - 1}");
}
