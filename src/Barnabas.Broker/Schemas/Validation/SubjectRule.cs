using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Cluster.Schemas;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;
using Barnabas.Protocol.Schemas;

namespace Barnabas.Broker.Schemas.Validation;

/// <summary>Requires that a record's key, or its value, is null or names a version of the topic's subject. Thread-safe.</summary>
internal sealed class SubjectRule(SchemaValidation validation, string topic, bool isKey, bool checksPayloads)
{
    /// <summary>The error for a record that may be valid. Every client retries it, and knows that nothing was written.</summary>
    public const ErrorCode Undecided = ErrorCode.KafkaStorageError;

    private static readonly RecordViolation Outdated = new("the broker has not read the schemas yet", IsProvisional: true, Undecided);

    private volatile VersionIndex? _index;

    public bool ChecksPayloads => checksPayloads;

    private string Part => isKey ? "key" : "value";

    private string Subject => $"{topic}-{Part}";

    /// <inheritdoc cref="RecordPolicy.Validate"/>
    public RecordViolation? Validate(in Record record)
    {
        var bytes = isKey ? record.Key : record.Value;
        if (!bytes.HasValue)
        {
            return null;
        }

        var header = record.HeaderCount == 0 ? OptionalBytes.Null : SchemaTag.FindHeader(record.Headers, isKey);
        return !checksPayloads && !header.HasValue && HasIndexedId(bytes.Span) ? null : Validate(bytes.Span, header);
    }

    // Most records need neither a TaggedPayload nor a stack frame for messages, which cost more than the lookup.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool HasIndexedId(ReadOnlySpan<byte> bytes) =>
        SchemaTag.TryReadId(bytes, out var id)
        && validation.UseView() is { IsRecent: true } view
        && _index is { } index
        && index.ViewNumber == view.Number
        && index.Contains(id);

    private RecordViolation? Validate(ReadOnlySpan<byte> bytes, OptionalBytes header)
    {
        if (!SchemaTag.TryRead(bytes, header, out var tagged))
        {
            return new($"the {Part} has no schema ID; write it with a schema registry's serializer and the subject {Subject}");
        }

        if (validation.UseView() is not { IsRecent: true } view)
        {
            return Outdated;
        }

        var index = _index is { } known && known.ViewNumber == view.Number ? known : _index = new(view, Subject);
        return index.Find(tagged.Tag) is not { } version ? ExplainUnknown(tagged.Tag, view.Problem)
            : checksPayloads ? ValidatePayload(view, version, tagged)
            : null;
    }

    private RecordViolation ExplainUnknown(SchemaTag tag, string? problem) =>
        problem is null
            ? new($"the {Part} has the schema {tag}, which is not registered under the subject {Subject}", IsProvisional: true)
            : new($"the {Part} has the schema {tag}, which the broker does not know, because it {problem}", IsProvisional: true, Undecided);

    private RecordViolation? ValidatePayload(ValidationView view, SchemaVersion version, in TaggedPayload tagged)
    {
        if (validation.Payloads is not { } payloads)
        {
            return new($"{ValidationKeys.Payload} needs the schema registry, which this embedded broker has not started", Error: Undecided);
        }

        return payloads.Validate(view, version, tagged) is { } violation
            ? violation with
            {
                Message = $"the {Part} has version {version.Version} of {Subject}, but {violation.Message}",
            }
            : null;
    }

    /// <summary>The versions of a subject that a consumer can look up, which includes the soft-deleted ones. Immutable.</summary>
    private sealed class VersionIndex
    {
        private readonly Dictionary<int, SchemaVersion> _byId = [];
        private readonly Dictionary<Guid, SchemaVersion> _byGuid = [];

        // Most records have this ID.
        private readonly int? _latestId;

        public VersionIndex(ValidationView view, string subject)
        {
            ViewNumber = view.Number;
            foreach (var version in view.State.ListVersions(subject, includesDeleted: true))
            {
                _byGuid[version.Guid] = version;
                if (!view.State.HasForeignId(version))
                {
                    _byId[version.Id] = version;
                    _latestId ??= version.Id;
                }
            }
        }

        public long ViewNumber { get; }

        private Dictionary<Guid, SchemaVersion> ByAlias => field ??= ForeignGuids.CreateIndex(_byGuid.Values);

        public bool Contains(int id) => id == _latestId || _byId.ContainsKey(id);

        public SchemaVersion? Find(in SchemaTag tag) =>
            tag.Guid is { } guid ? _byGuid.GetValueOrDefault(guid) ?? ByAlias.GetValueOrDefault(guid) : _byId.GetValueOrDefault(tag.Id);
    }
}
