using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Protocol.Schedules.Validation;

/// <summary>The result of validating a batch for a schedule topic.</summary>
/// <param name="Errors">The invalid records, or null.</param>
/// <param name="HasHold">Whether a record is held.</param>
/// <param name="HasDeliverable">Whether a record is more than a cancel, commit or rollback.</param>
public readonly record struct ScheduleCheckResult(RecordErrors? Errors, bool HasHold, bool HasDeliverable);

/// <summary>Validates the scheduling headers of produced records. Stateless.</summary>
public static class ScheduleBatchCheck
{
    /// <summary>Validates the records of a batch for a schedule topic.</summary>
    /// <param name="records">The uncompressed records, which <see cref="BatchCheck"/> has accepted.</param>
    /// <param name="settings">The schedule topic's settings.</param>
    /// <param name="nowMs">The append time.</param>
    /// <param name="target">The target's limits, or null while the target does not exist.</param>
    /// <param name="checkTopic">The check topic's limits, or null while it does not exist.</param>
    public static ScheduleCheckResult Check(
        RecordReader records,
        ScheduleSettings settings,
        long nowMs,
        DestinationLimits? target,
        DestinationLimits? checkTopic
    )
    {
        RecordErrors? errors = null;
        var hasHold = false;
        var hasDeliverable = false;
        while (records.TryRead(out var record))
        {
            var parsed = ScheduleRecord.Parse(record);
            var isHold = parsed.Action == ScheduleAction.Hold;
            hasHold = hasHold || isHold;
            hasDeliverable = hasDeliverable || parsed.IsDeliverable;
            var error = parsed.Error
                ?? CheckSettings(parsed, settings, nowMs)
                ?? (parsed.IsDeliverable ? CheckLimits(target, record, parsed.PayloadBytes) : null)
                ?? (isHold ? CheckLimits(checkTopic, record, parsed.PayloadBytes) : null);
            if (error is not null)
            {
                (errors ??= new RecordErrors()).AddInvalid(records.Index - 1, error);
            }
        }

        return new ScheduleCheckResult(errors, hasHold, hasDeliverable);
    }

    /// <summary>Returns whether a record has a time or action header.</summary>
    internal static bool HasInstruction(RecordHeaderReader headers)
    {
        while (headers.TryRead(out var key, out _))
        {
            if (ScheduleHeaderNames.IsInstruction(ScheduleHeaderNames.Identify(key)))
            {
                return true;
            }
        }

        return false;
    }

    private static string? CheckSettings(in ScheduleRecord record, ScheduleSettings settings, long nowMs)
    {
        if (record.Progress.HasValue)
        {
            return $"{ScheduleHeaders.Journal} is reserved for the broker";
        }

        if (record.Action == ScheduleAction.Hold && settings.CheckTopic is null)
        {
            return $"hold needs a check topic; set {ScheduleSettings.CheckTopicKey} on the schedule topic";
        }

        return record.GetDueMs(nowMs, defaultDelayMs: 0) - nowMs is var delayMs && delayMs > settings.MaxDelayMs
            ? $"the delay of {delayMs} ms exceeds {ScheduleSettings.MaxDelayKey}, which is {settings.MaxDelayMs}"
            : null;
    }

    private static string? CheckLimits(DestinationLimits? destination, Record record, int payloadBytes)
    {
        if (destination is not { } limits)
        {
            return null;
        }

        // Whether a record within the codec's margin fits depends on its content. Only those few records are compressed here.
        var safeBytes = limits.WithCodecMargin().MaxPayloadBytes;
        if (payloadBytes > safeBytes && (payloadBytes > limits.MaxPayloadBytes || !limits.FitsCompressed(record)))
        {
            return $"the record has {payloadBytes} bytes, but max.message.bytes of topic {limits.Topic} leaves room for {safeBytes}";
        }

        return limits.KeysRequired && !record.Key.HasValue ? $"the record needs a key, because topic {limits.Topic} is compacted" : null;
    }
}
