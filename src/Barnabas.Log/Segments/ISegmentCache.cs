using Barnabas.Base.Seams;

namespace Barnabas.Log.Segments;

/// <summary>Memory outside the page cache that has some ranges of segments. Thread-safe.</summary>
public interface ISegmentCache
{
    /// <summary>
    /// Returns the bytes of a segment, which come from the cache where it has them, and otherwise from the file. Reading them may block.
    /// The caller must keep the file open meanwhile.
    /// </summary>
    IByteSource GetSource(in SliceOrigin origin, IDiskFile file);
}
