using Barnabas.Log.Retention;

namespace Barnabas.Log.Tiering;

/// <summary>What local retention requires of a tiered log. Immutable.</summary>
/// <param name="Plan">The first expired segments that have remote copies, or null.</param>
/// <param name="MissingSnapshot">A producer snapshot that must be flushed at the plan's end before the plan applies, or null.</param>
public sealed record LocalRetention(RetentionPlan? Plan, byte[]? MissingSnapshot)
{
    /// <summary>Whether the plan omits expired segments that have remote copies.</summary>
    public bool HasMore { get; private init; }

    /// <summary>
    /// Examines a view whose records below <paramref name="uploadedEnd"/> are flushed and uploaded. The plan ends at the first producer
    /// snapshot after <paramref name="maxBytes"/>. Thread-safe; blocks.
    /// </summary>
    public static LocalRetention Create(PartitionLog log, LogView view, TieringConfig config, long uploadedEnd, long nowMs, long maxBytes)
    {
        var last = view.Segments.Length - 1;
        var remainingBytes = view.SizeBytes;
        var count = 0;
        for (; count < last && view.GetNextOffset(count) <= Math.Min(uploadedEnd, view.HighWatermark); count++)
        {
            remainingBytes -= view.GetEndPosition(count);
            if (!IsOld(count) && (config.LocalRetentionBytes < 0 || remainingBytes < config.LocalRetentionBytes))
            {
                break;
            }
        }

        if (count == 0)
        {
            return new(null, null);
        }

        var plannedBytes = 0L;
        for (var planned = 1; planned <= count; planned++)
        {
            plannedBytes += view.GetEndPosition(planned - 1);
            if ((plannedBytes >= maxBytes || planned == count) && BoundarySnapshots.TryRead(view.Segments[planned]) is not null)
            {
                return CreateWithPlan(planned, null);
            }
        }

        return BoundarySnapshots.Rebuild(log, view, count) is { } snapshot ? CreateWithPlan(count, snapshot) : new(null, null);

        LocalRetention CreateWithPlan(int segments, byte[]? missingSnapshot) =>
            new(
                new(view.GetNextOffset(segments - 1), view.Segments[segments - 1].BaseOffset, includesActive: false) { IsLocal = true },
                missingSnapshot
            )
            {
                HasMore = segments < count,
            };

        bool IsOld(int index) => config.LocalRetentionMs >= 0 && view.Segments[index].GetLocalAgeMs(nowMs) > config.LocalRetentionMs;
    }
}
