using Barnabas.Schemas.Avro;
using Barnabas.Schemas.Json;
using Barnabas.Schemas.Protobuf;

namespace Barnabas.Schemas;

/// <summary>A version that a schema uses under a name. Immutable.</summary>
public sealed record SourceReference(string Name, string Subject, int Version);

/// <summary>A schema that is not parsed yet. Immutable.</summary>
public sealed record SchemaSource(string Type, string Text, IReadOnlyList<SourceReference> References);

/// <summary>Parses one schema with all that it references, within the limits. Used by one caller, for one schema.</summary>
/// <param name="find">Returns a referenced version, or null if it does not exist. It is called once for each version.</param>
/// <param name="maxTotalLength">The most characters of the schema and its references.</param>
public sealed class SchemaResolver(Func<SourceReference, ValueTask<SchemaSource?>> find, int maxTotalLength)
{
    /// <summary>The names of the formats.</summary>
    public const string AvroType = "AVRO",
        JsonType = "JSON",
        ProtobufType = "PROTOBUF";

    // The value is null while the references of that version are being parsed.
    private readonly Dictionary<(string Subject, int Version), ParsedSchema?> _referenced = [];

    /// <summary>The names of all formats.</summary>
    public static IEnumerable<string> Types => [AvroType, JsonType, ProtobufType];

    /// <summary>The characters that were parsed, to which the memory of the result is proportional.</summary>
    public int TotalLength { get; private set; }

    /// <summary>
    /// Completes synchronously if every lookup does. With <paramref name="isStored"/>, it tolerates some faults that other registries
    /// accept.
    /// </summary>
    /// <exception cref="InvalidSchemaException">The schema or one of its references is invalid.</exception>
    public async ValueTask<ParsedSchema> ParseAsync(SchemaSource source, bool isStored)
    {
        var text = source.Text.TrimStart('\uFEFF');
        if (text.Length > SchemaLimits.MaxLength || (TotalLength += text.Length) > maxTotalLength)
        {
            throw new InvalidSchemaException(
                $"a schema may have {SchemaLimits.MaxLength} characters, and {maxTotalLength} with its references in this process's memory"
            );
        }

        if (Math.Max(source.References.Count, _referenced.Count) > SchemaLimits.MaxReferences)
        {
            throw new InvalidSchemaException($"a schema may have {SchemaLimits.MaxReferences} direct and indirect references");
        }

        List<ResolvedReference> references = [];
        foreach (var reference in source.References.Distinct())
        {
            references.Add(new(reference.Name, await ResolveAsync(reference, source.Type).ConfigureAwait(false)));
        }

        return source.Type switch
        {
            AvroType => AvroSchema.Parse(text, references, isStored),
            JsonType => JsonSchema.Parse(text, references),
            ProtobufType => ProtobufSchema.Parse(text, references, isStored),
            _ => throw new InvalidSchemaException($"the schema type '{source.Type}' is not one of {string.Join(", ", Types)}"),
        };
    }

    private async ValueTask<ParsedSchema> ResolveAsync(SourceReference reference, string type)
    {
        var (key, name) = ((reference.Subject, reference.Version), $"the referenced version {reference.Version} of '{reference.Subject}'");
        if (!_referenced.TryAdd(key, null))
        {
            return _referenced[key] ?? throw new InvalidSchemaException($"{name} references itself");
        }

        var source = await find(reference).ConfigureAwait(false) ?? throw new InvalidSchemaException($"{name} does not exist");
        return _referenced[key] =
            source.Type == type
                ? await ParseAsync(source, isStored: true).ConfigureAwait(false)
                : throw new InvalidSchemaException($"{name} is {source.Type}, not {type}");
    }
}
