namespace Barnabas.Log.Tiering;

/// <summary>
/// Measures how long records wait for their upload. It uses the broker's clock, because a backfill has old timestamps. Stateless.
/// </summary>
public static class UploadDeadline
{
    // Each segment stays in the remote metadata forever, so a short local retention must not roll a busy log every few seconds.
    private const long MinBusyAgeMs = 3_600_000;

    /// <summary>Returns whether the active segment must be sealed for its upload. Only the log's owner may call it.</summary>
    public static bool MustRoll(PartitionLog log, long nowMs)
    {
        if (log.Config.Tiering is not { IsCopyDisabled: false, LocalRetentionMs: var retentionMs } || log.Writer.Active.SizeBytes == 0)
        {
            return false;
        }

        var ageMs = nowMs - log.Writer.Active.FirstAppendMs;
        return ageMs >= log.Config.SegmentMs
            || (retentionMs >= 0 && (nowMs - log.Writer.LastAppendMs > retentionMs || ageMs >= Math.Max(retentionMs, MinBusyAgeMs)));
    }

    /// <summary>Returns the age of the local segment with an offset, or 0 at the end of the log. Thread-safe.</summary>
    public static long GetAgeMs(LogView view, long offset, long nowMs) =>
        offset >= view.LogEndOffset ? 0 : Math.Max(0, nowMs - view.Segments[view.FindSegmentIndex(offset)].FirstAppendMs);
}
