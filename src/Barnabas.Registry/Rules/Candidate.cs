using Barnabas.Cluster.Schemas;
using Barnabas.Schemas;
using Barnabas.Schemas.Avro;
using Barnabas.Schemas.Protobuf;

namespace Barnabas.Registry.Rules;

/// <summary>
/// A schema from a request, which is compared with the versions of a subject. It is parsed on demand. Owned by its request.
/// </summary>
internal sealed class Candidate(
    SchemaState state,
    StoredSchemas stored,
    string subject,
    SchemaContent sent,
    bool normalizes,
    CancellationToken deadline
)
{
    private readonly bool _normalizes =
        normalizes || (state.FindFlag(subject, Settings.NormalizeField) == true && state.GetMode(subject) != Settings.Import);

    public string Subject => subject;

    /// <summary>Whether a schema that cannot be parsed is taken as it is, which an import can request.</summary>
    public bool AllowsOpaque { get; set; }

    /// <summary>The content as it was sent, with numbers for the references to the latest versions.</summary>
    public SchemaContent Resolved { get; } =
        sent with
        {
            References = Array.ConvertAll(sent.References, each =>
                each.Version == Lookups.Latest && state.ListVersions(each.Subject, includesDeleted: false).FirstOrDefault() is { } latest
                    ? each with
                    {
                        Version = latest.Version,
                    }
                    : each
            ),
        };

    /// <summary>The text that was sent if it is a Protobuf descriptor, or null.</summary>
    public string? Descriptor =>
        Resolved.Type == SchemaParser.Protobuf && ProtobufSchema.IsDescriptor(Resolved.Text) ? Resolved.Text : null;

    // The clients of an imported schema must find it, even if it could not be registered as a new one.
    private ParsedSchema Parsed => field ??= stored.Parse(state, Resolved, isStored: true);

    private bool IsOpaque => AllowsOpaque && CanBeOpaque(state, Resolved) && FindError(Resolved, isStored: true) is not null;

    /// <summary>Returns whether a schema may be stored without being parsed.</summary>
    public static bool CanBeOpaque(SchemaState state, SchemaContent content) =>
        content.Text.Length <= SchemaLimits.MaxLength
        && Array.TrueForAll(content.References, each => state.FindVersion(each.Subject, each.Version) is not null);

    /// <summary>Returns the content to store.</summary>
    public SchemaContent CreateContent()
    {
        if (Resolved.Metadata.AsSpan().Length + Resolved.RuleSet.AsSpan().Length > RegistryLimits.MaxMetadataLength)
        {
            throw new InvalidSchemaException($"the metadata and the rule set may have {RegistryLimits.MaxMetadataLength} characters");
        }

        if (IsOpaque)
        {
            return Resolved;
        }

        var content = Resolved with
        {
            Text = _normalizes ? Parsed.NormalizedText : Parsed.Text,
            References = _normalizes ? [.. Resolved.References.OrderBy(each => each.Name, StringComparer.Ordinal)] : Resolved.References,
        };

        // The stored text must stay within the limits too.
        return content.Text.Length > Resolved.Text.Length && FindError(content, isStored: true) is { } error ? throw error : content;
    }

    /// <summary>Throws unless the schema is valid as a new one.</summary>
    public void Validate()
    {
        // A subject from another registry can evolve with the faults that it already has.
        var latest = state.ListVersions(subject, includesDeleted: false).FirstOrDefault();
        if (
            FindFault(Parsed, Resolved) is { } fault
            && (latest is null || (stored.TryParse(state, latest) is { } parsed && FindFault(parsed, latest.ReadContent()) is null))
        )
        {
            throw new InvalidSchemaException(
                $"{fault.Message}. To accept the schema as it is, set {Settings.ValidateField} to false for the subject or the registry"
            );
        }

        if (
            Array.Find(Resolved.References, each => state.FindVersion(each.Subject, each.Version)!.IsDeleted) is
            { Subject: not null } deleted
        )
        {
            throw new InvalidSchemaException($"the referenced version {deleted.Version} of '{deleted.Subject}' is deleted");
        }
    }

    /// <summary>Returns a version whose ID stands for this schema. Missing metadata or rules match any.</summary>
    /// <remarks>
    /// Protobuf texts that differ only in their declared map entries have different message indexes in Java. With
    /// <paramref name="canRegister"/>, they match only if the stored version may have been registered in either form.
    /// </remarks>
    public SchemaVersion? FindIn(IEnumerable<SchemaVersion> versions, bool canRegister = false)
    {
        var fingerprint = Resolved.ComputeFingerprint();
        if (
            Find(each => each.Fingerprint == fingerprint && each.ReadContent().HasSameFields(Resolved)) is var exact
            && (exact is not null || IsOpaque)
        )
        {
            return exact;
        }

        var hash = Parsed.NormalizedText.GetHashCode();
        return FindEquivalent(ignoresMapEntries: _ => false)
            ?? (Parsed is ProtobufSchema ? FindEquivalent(each => _normalizes || !canRegister || !each.KeepsMapEntries()) : null);

        SchemaVersion? FindEquivalent(Func<SchemaVersion, bool> ignoresMapEntries) =>
            Find(each =>
            {
                deadline.ThrowIfCancellationRequested();
                return stored.MayMatch(state, each, hash) && IsEquivalent(each, ignoresMapEntries(each));
            });

        SchemaVersion? Find(Func<SchemaVersion, bool> matches) => versions.FirstOrDefault(each => matches(state.FindById(each.Id)!));
    }

    /// <summary>Returns the violations of the subject's level, with one version or with all that the level covers.</summary>
    public List<string> FindIncompatibilities(SchemaVersion? only = null)
    {
        var level = state.GetLevel(subject);
        var versions = state
            .ListVersions(subject, includesDeleted: false)
            .Take(level.EndsWith("_TRANSITIVE", StringComparison.Ordinal) ? int.MaxValue : 1);
        return level == "NONE"
            ? []
            :
            [
                .. (only is null ? versions : [only])
                    .SelectMany(version => Compare(version, level))
                    .Take(SchemaLimits.MaxIncompatibilities),
            ];
    }

    private static bool Matches(string? requested, string? existing) => requested is null || requested == (existing ?? "{}");

    /// <summary>Returns a fault that the parser tolerates, but the subject's setting does not.</summary>
    private InvalidSchemaException? FindFault(ParsedSchema parsed, SchemaContent content) =>
        state.FindFlag(subject, Settings.ValidateField) switch
        {
            true => FindError(content, isStored: false),
            false => null,
            null => parsed.SeriousFault,
        };

    private InvalidSchemaException? FindError(SchemaContent content, bool isStored)
    {
        try
        {
            stored.Parse(state, content, isStored);
            return null;
        }
        catch (InvalidSchemaException e)
        {
            return e;
        }
    }

    private IEnumerable<string> Compare(SchemaVersion version, string level)
    {
        deadline.ThrowIfCancellationRequested();
        var name = $"version {version.Version}";
        if (version.ReadContent().Type is var type && type != Resolved.Type)
        {
            return [$"SCHEMA_TYPE_CHANGED: The new schema is {Resolved.Type}, but {name} is {type}."];
        }

        if (stored.TryParse(state, version) is not { } old)
        {
            return [$"STORED_SCHEMA_INVALID: The registry cannot parse {name}. Delete that version, or set the level NONE."];
        }

        return
        [
            .. Describe("FORWARD", Parsed, old, $"the new schema reads {name}"),
            .. Describe("BACKWARD", old, Parsed, $"{name} reads the new schema"),
        ];

        IEnumerable<string> Describe(string exemptLevel, ParsedSchema reader, ParsedSchema writer, string roles) =>
            level.StartsWith(exemptLevel, StringComparison.Ordinal)
                ? []
                : Compare(reader, writer).Select(each => $"{each.Rule} at {each.Path}, when {roles}: {each.Message}");
    }

    private IReadOnlyList<Incompatibility> Compare(ParsedSchema reader, ParsedSchema writer) =>
        reader is AvroSchema avro && state.FindFlag(subject, Settings.ValidateField) == false
            ? avro.FindIncompatibilities(writer, stored.Limits.MaxComparisonSteps, trustsDefaults: true)
            : reader.FindIncompatibilities(writer, stored.Limits.MaxComparisonSteps);

    private bool IsEquivalent(SchemaVersion version, bool ignoresMapEntries) =>
        version.ReadContent() is var other
        && other.Type == Resolved.Type
        && Matches(Resolved.Metadata, other.Metadata)
        && Matches(Resolved.RuleSet, other.RuleSet)
        && other.References.ToHashSet().SetEquals(Resolved.References)
        && stored.TryParse(state, version) is { } parsed
        && (ignoresMapEntries || (parsed.Text == parsed.CompactText) == (_normalizes || Parsed.Text == Parsed.CompactText))
        && (
            parsed.CompactText == Parsed.CompactText || (_normalizes ? parsed.NormalizedText : parsed.CompactText) == Parsed.NormalizedText
        );
}
