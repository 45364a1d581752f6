using Barnabas.Log;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Trimming;

/// <summary>How much of a schedule partition's log can be deleted. Immutable.</summary>
/// <param name="FreeOffset">The offset below which no record is needed.</param>
/// <param name="CarryOffset">
/// The offset below which the surviving records are worth copying. At least <paramref name="FreeOffset"/>.
/// </param>
internal readonly record struct TrimPlan(long FreeOffset, long CarryOffset)
{
    /// <summary>An estimate of what a copy takes in addition to its key, value and headers.</summary>
    public const int CopyOverheadBytes = 96;

    /// <summary>
    /// Plans the trimming of the sealed segments below <paramref name="expiredOffset"/>. The prefix to copy is the one that frees the
    /// most bytes beyond those it writes, so less than half of it is live. Takes time proportional to the number of entries. The state
    /// must have no open release.
    /// </summary>
    public static TrimPlan Create(ScheduleState state, LogView view, long expiredOffset)
    {
        var segments = view.ListSealedSegments();
        var limit = Math.Min(Math.Min(expiredOffset, state.Waiting.CompleteBelowOffset), state.Transactions.FirstOffset);
        if (limit <= view.LogStartOffset)
        {
            return new TrimPlan(view.LogStartOffset, view.LogStartOffset);
        }

        var endOffsets = Array.ConvertAll(segments, segment => segment.EndOffset);
        var liveBytes = new long[segments.Length];
        var free = limit;
        foreach (var entry in ListEntries(state, limit))
        {
            var found = Array.BinarySearch(endOffsets, entry.Location.Offset);
            liveBytes[found < 0 ? ~found : found + 1] += entry.PayloadBytes + CopyOverheadBytes;
            free = Math.Min(free, entry.Location.Offset);
        }

        // The records in memory may all be live and hide a long stretch of dead ones. Copying them lets the next replay see further.
        if (limit == state.Waiting.CompleteBelowOffset && 2 * state.EstimatedLiveCount < view.LogEndOffset - view.LogStartOffset)
        {
            return new TrimPlan(free, limit);
        }

        var carry = free;
        var gain = 0.0;
        var bestGain = 0.0;
        for (var i = 0; i < segments.Length; i++)
        {
            var (baseOffset, endOffset, sizeBytes) = segments[i];
            var from = Math.Max(baseOffset, free);
            var to = Math.Min(endOffset, limit);
            gain += from < to ? ((double)sizeBytes * (to - from) / (endOffset - baseOffset)) - (2 * liveBytes[i]) : 0;
            (carry, bestGain) = gain > bestGain ? (to, gain) : (carry, bestGain);
        }

        return new TrimPlan(free, carry);
    }

    /// <summary>Enumerates the waiting, held and parked records that are located below an offset.</summary>
    public static IEnumerable<ScheduleEntry> ListEntries(ScheduleState state, long belowOffset)
    {
        foreach (var index in new[] { state.Waiting.Next, state.Waiting.Distant, state.Held })
        {
            for (var i = 0; i < index.Count; i++)
            {
                if (index[i] is var entry && entry.Location.Offset < belowOffset)
                {
                    yield return entry;
                }
            }
        }
    }
}
