using Barnabas.Schemas.Payloads;

namespace Barnabas.Schemas.Avro;

/// <summary>A valid Avro schema. Immutable and thread-safe.</summary>
public sealed class AvroSchema : ParsedSchema
{
    private readonly AvroSchema[] _references;
    private readonly List<AvroType> _definitions;

    private AvroSchema(string text, AvroSchema[] references, bool isStored)
    {
        var scope = CollectTypes(references);
        var parser = new AvroParser(new(text, mergesKeys: isStored), scope, isStored);
        Root = parser.Parse();
        SeriousFault = parser.SeriousFault;
        _references = references;
        _definitions = parser.Definitions;
        Text = Print(scope, normalize: false);
        var normalized = Print(scope, normalize: true);

        // The texts are usually equal, and then share their memory.
        NormalizedText = normalized == Text ? Text : normalized;
    }

    public override string Text { get; }

    public override string NormalizedText { get; }

    /// <inheritdoc/>
    public override PayloadCodec Codec => field ??= new AvroCodec(Root);

    internal AvroType Root { get; }

    /// <summary>Parses a schema, which may use all named types of its direct and indirect references.</summary>
    /// <param name="text">The schema as JSON.</param>
    /// <param name="references">The direct references, which must be Avro schemas.</param>
    /// <param name="isStored">
    /// Whether to tolerate repeated keys and invalid names, namespaces and defaults, which other registries accept. An invalid default
    /// stays in the text, but counts as absent in comparisons.
    /// </param>
    /// <exception cref="InvalidSchemaException">The schema is invalid or exceeds a limit.</exception>
    public static AvroSchema Parse(string text, IReadOnlyList<ResolvedReference> references, bool isStored = false) =>
        new(text, [.. references.Select(reference => (AvroSchema)reference.Schema)], isStored);

    public override IReadOnlyList<Incompatibility> FindIncompatibilities(
        ParsedSchema writer,
        int maxSteps = SchemaLimits.MaxComparisonSteps
    ) => FindIncompatibilities(writer, maxSteps, trustsDefaults: false);

    /// <summary>With <paramref name="trustsDefaults"/>, a field's invalid default counts as a default.</summary>
    public IReadOnlyList<Incompatibility> FindIncompatibilities(ParsedSchema writer, int maxSteps, bool trustsDefaults) =>
        writer is AvroSchema avro
            ? new AvroComparison(maxSteps, trustsDefaults).Run(Root, avro.Root)
            : [new(Root.Keyword, "TYPE_MISMATCH", "The reader is an Avro schema, but the writer has another format. Keep the format.")];

    /// <summary>Returns a text that needs no references, because it defines each referenced type at its first use.</summary>
    /// <exception cref="InvalidSchemaException">One text cannot express the schema.</exception>
    public string Resolve()
    {
        Dictionary<AvroName, AvroType> scope = [];
        HashSet<AvroType> visited = [Root];
        for (Stack<AvroType> pending = new(visited); pending.TryPop(out var type); )
        {
            if (type.Name is { } name && !scope.TryAdd(name, type) && Define(type, [type]) != Define(scope[name], [type]))
            {
                throw new InvalidSchemaException($"its references define '{name}' differently, so request it without format=resolved");
            }

            IEnumerable<AvroType?> children =
            [
                type.Item,
                .. type.Union?.Branches ?? [],
                .. type.Fields?.Values.Select(each => each.Type) ?? [],
            ];
            children.OfType<AvroType>().Where(visited.Add).ToList().ForEach(pending.Push);
        }

        return Define(Root, scope.Values);

        string Define(AvroType type, IEnumerable<AvroType> definitions) =>
            SchemaDocument.Format(json => new AvroPrinter(json, definitions, scope, normalize: false).WriteType(type, ""));
    }

    // References can repeat a type, or use different versions of a type. The nearest definition applies.
    private static Dictionary<AvroName, AvroType> CollectTypes(AvroSchema[] references)
    {
        Dictionary<AvroName, AvroType> scope = [];
        HashSet<AvroSchema> visited = [];
        Queue<AvroSchema> pending = new(references.Where(visited.Add));
        while (pending.TryDequeue(out var schema))
        {
            foreach (var type in schema._definitions)
            {
                scope.TryAdd(type.Name!, type);
            }

            foreach (var reference in schema._references.Where(visited.Add))
            {
                pending.Enqueue(reference);
            }
        }

        return scope;
    }

    private string Print(Dictionary<AvroName, AvroType> scope, bool normalize) =>
        SchemaDocument.Format(json => new AvroPrinter(json, _definitions, scope, normalize).WriteType(Root, ""));
}
