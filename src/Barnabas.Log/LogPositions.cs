using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log;

/// <summary>The offsets of a log that advance with every append.</summary>
internal readonly record struct LogOffsets(long LogEnd, long HighWatermark, long LastStable);

/// <summary>
/// The file positions of the log end, high watermark and last stable offset in the active segment, or -1 if a reader must look it up.
/// </summary>
internal readonly record struct LogPositions(int End, int HighWatermark, int LastStable)
{
    /// <summary>Finds the positions. Reads the file unless they match a recently published log end offset.</summary>
    internal static LogPositions Find(Segment active, in LogOffsets offsets)
    {
        var end = active.SizeBytes;
        var high = offsets.HighWatermark == offsets.LogEnd ? end : FindPosition(active, offsets.HighWatermark, end);
        var stable = offsets.LastStable == offsets.HighWatermark ? high : FindPosition(active, offsets.LastStable, end);
        return new LogPositions(end, high, stable);
    }

    private static int FindPosition(Segment active, long offset, int end)
    {
        try
        {
            return offset < active.BaseOffset ? -1 : active.FindPosition(offset, end, mayRead: true);
        }
        catch (ResourceExhaustedException)
        {
            // The log has already changed, so its view must not fail.
            return -1;
        }
    }
}
