using System.Text.Json;
using Barnabas.Schemas.Payloads;

namespace Barnabas.Schemas.Json;

/// <summary>A JSON Schema of draft 04, 06, 07, 2019-09 or 2020-12. Immutable and thread-safe.</summary>
public sealed class JsonSchema : ParsedSchema
{
    // Many validators also apply keywords of other drafts and siblings of $ref. Pydantic, for example, writes 2020-12 without $schema.
    // Schemas are compatible only if they are compatible in both interpretations.
    private readonly SchemaSource _extended;

    private JsonSchema(SchemaSource source, SchemaSource extended) => (Source, _extended) = (source, extended);

    public override string Text => field ??= SchemaDocument.Format(Source.Document.Root.WriteTo);

    public override string NormalizedText =>
        field ??= SchemaDocument.Format(json =>
            CanonicalWriter.Write(json, Source.Document.Root, array => Source.Sets.Contains(Source.GetOffset(array)), NormalizeNumber)
        );

    /// <inheritdoc/>
    public override PayloadCodec Codec => field ??= new JsonCodec(Source.Root);

    /// <summary>The schema as its draft defines it.</summary>
    internal SchemaSource Source { get; }

    /// <summary>Parses a schema. A <c>$ref</c> must resolve within the text or the references.</summary>
    /// <exception cref="InvalidSchemaException">The schema is invalid or exceeds a limit.</exception>
    public static JsonSchema Parse(string text, IReadOnlyList<ResolvedReference> references)
    {
        var document = new SchemaDocument(text);
        var strict = references.Select(reference => (reference.Name, ((JsonSchema)reference.Schema).Source)).ToArray();
        var extended = references.Select(reference => (reference.Name, ((JsonSchema)reference.Schema)._extended)).ToArray();
        var source = new SchemaParser(new(document, strict), appliesAllKeywords: false).Parse();
        if (!source.HasIgnoredKeywords && strict.SequenceEqual(extended))
        {
            return new(source, source);
        }

        try
        {
            return new(source, new SchemaParser(new(document, extended), appliesAllKeywords: true).Parse());
        }
        catch (InvalidSchemaException)
        {
            // The draft allows any value for a keyword that it ignores.
            return new(source, source);
        }
    }

    public override IReadOnlyList<Incompatibility> FindIncompatibilities(
        ParsedSchema writer,
        int maxSteps = SchemaLimits.MaxComparisonSteps
    ) => FindIncompatibilities(writer, maxSteps, toleratesOverlap: true);

    /// <summary>Without <paramref name="toleratesOverlap"/>, an empty result proves that every value stays valid.</summary>
    internal IReadOnlyList<Incompatibility> FindIncompatibilities(ParsedSchema writer, int maxSteps, bool toleratesOverlap)
    {
        if (writer is not JsonSchema other)
        {
            return [new("$", "SCHEMA_TYPE_CHANGED", "The reader is a JSON Schema, but the writer is not. Use another subject.")];
        }

        try
        {
            var checker = new SubsetChecker(new(maxSteps), toleratesOverlap);
            return (Compare(checker, Source, other.Source) ?? Compare(checker, _extended, other._extended))?.Flatten() ?? [];
        }
        catch (TooComplexException)
        {
            var limits = $"{maxSteps} steps or {ComparisonBudget.MaxDepth} nested schemas";
            return [new("$", "TOO_COMPLEX", $"Comparing the reader with the writer exceeds {limits}. Simplify the changed part.")];
        }
    }

    private static Mismatch? Compare(SubsetChecker checker, SchemaSource reader, SchemaSource writer)
    {
        if (!reader.OverridesDynamicAnchors() && !writer.OverridesDynamicAnchors())
        {
            return checker.CheckChild(reader.Root, writer.Root);
        }

        return new SchemaEquality(checker.Budget, comparesDynamicAnchors: true).AreEqual(reader.Root, writer.Root)
            ? null
            : new(
                "DYNAMIC_REFERENCE_CHANGED",
                "The reader or the writer overrides a $dynamicAnchor or $recursiveAnchor, so changes cannot be checked. "
                    + "Change only annotations."
            );
    }

    // The canonical spelling of an extreme number can exceed the limits of the parser.
    private static string NormalizeNumber(JsonElement number) =>
        ExactNumber.Parse(number.GetRawText()) is { Digits.Length: < 100, Exponent: > -1000 and < 1000 } exact
            ? exact.ToString()
            : number.GetRawText();
}
