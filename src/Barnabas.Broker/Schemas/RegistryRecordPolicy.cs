using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Schemas;
using Barnabas.Protocol;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Broker.Schemas;

/// <summary>
/// Rejects the records of a protected <c>_schemas</c> that a replay would skip as invalid, because Kafka's compaction would replace valid
/// ones with them. Unlike other policies, it allocates, but only another registry produces to that topic. Stateless.
/// </summary>
internal sealed class RegistryRecordPolicy : RecordPolicy
{
    public static RegistryRecordPolicy Instance { get; } = new();

    /// <inheritdoc/>
    public override bool IsSlow => true;

    /// <summary>No broker could replay the topic past a larger batch.</summary>
    public override int MaxDecompressedBytes => BatchReplay.MaxRecordsBytes;

    /// <summary>A broker writes only the changes of the built-in registry to that topic.</summary>
    public override RecordPolicy? ForBrokers => null;

    /// <inheritdoc/>
    public override RecordViolation? Validate(string topic, in Record record) =>
        SchemaState.FindProblem(new(record.Key.Span.ToArray(), record.Value.ToArray())) is { } problem
            ? new($"{topic} accepts only valid records of a schema registry while {StateTopics.SchemasProtectionKey} is true: {problem}")
            : null;
}
