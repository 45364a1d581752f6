namespace Barnabas.Log.Segments;

/// <summary>The segment that a slice comes from, for caching the bytes around the slice. Immutable.</summary>
/// <param name="identity">Identifies the segment's contents. A truncation keeps the file and its lease, but changes the identity.</param>
/// <param name="segmentEnd">The size of the segment in the slice's view. The bytes below it never change under this identity.</param>
public readonly struct SliceOrigin(object identity, int segmentEnd)
{
    private readonly object _identity = identity;

    /// <summary>The size of the segment in the slice's view.</summary>
    public int SegmentEnd => segmentEnd;

    /// <summary>Returns the origin of a non-empty slice of a view.</summary>
    public static SliceOrigin From(LogView view, in LogSlice slice) =>
        new(view.Segments[slice.SegmentIndex], view.GetEndPosition(slice.SegmentIndex));

    /// <summary>Returns whether both origins have the same bytes at the same positions, as far as both extend.</summary>
    public bool IsSameSegment(in SliceOrigin other) => _identity == other._identity;
}
