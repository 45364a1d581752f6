using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Protocol.Schedules.Validation;

/// <summary>
/// Rejects records with time or action headers on the target of a schedule topic, which would deliver them immediately. Stateless.
/// </summary>
public sealed class TargetRecordPolicy : RecordPolicy
{
    public static TargetRecordPolicy Instance { get; } = new();

    /// <inheritdoc/>
    public override bool ReadsOnlyHeaders => true;

    /// <inheritdoc/>
    public override RecordViolation? Validate(string topic, in Record record) =>
        ScheduleBatchCheck.HasInstruction(record.Headers)
            ? new($"topic {topic} is the target of a schedule topic; send records with time or action headers to that topic")
            : null;
}
