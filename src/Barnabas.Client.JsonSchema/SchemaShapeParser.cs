using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Barnabas.Client.SchemaRegistry;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Parses a JSON schema and its references. Whatever it does not understand allows every value and may declare any property, because the
/// registry decides whether a schema is valid. Owned by one call.
/// </summary>
internal sealed class SchemaShapeParser
{
    private const int MaxReferences = 200;

    /// <summary>The keywords that can declare properties, and that a shape does not represent.</summary>
    private static readonly string[] IgnoredKeywords =
    [
        "patternProperties",
        "prefixItems",
        "then",
        "else",
        "dependencies",
        "dependentSchemas",
        "$dynamicRef",
        "$recursiveRef",
    ];

    /// <summary>The keywords that can declare properties, and that a shape represents unless they are next to a reference.</summary>
    private static readonly string[] StructuralKeywords = ["properties", "additionalProperties", "items", "allOf", "anyOf", "oneOf"];

    private readonly Dictionary<JsonNode, SchemaShape> _shapes = new(ReferenceEqualityComparer.Instance);
    private readonly Queue<(JsonObject Json, SchemaShape Shape, Document Document)> _pending = new();

    public static SchemaShape Parse(string text) => new SchemaShapeParser().Build(new(ParseJson(text), []));

    /// <exception cref="SchemaRegistryException">The registry is unavailable.</exception>
    public static async Task<SchemaShape> LoadAsync(
        SchemaRegistryClient registry,
        SchemaDefinition schema,
        CancellationToken cancellationToken
    )
    {
        Dictionary<(string Subject, int Version), Document> loaded = [];
        var root = new Document(ParseJson(schema.Text), []);
        for (Queue<(SchemaDefinition, Document)> pending = new([(schema, root)]); pending.TryDequeue(out var next); )
        {
            foreach (var (name, subject, version) in next.Item1.References)
            {
                if (
                    !loaded.TryGetValue((subject, version), out var document)
                    && loaded.Count < MaxReferences
                    && await FindAsync(registry, subject, version, cancellationToken).ConfigureAwait(false) is { } found
                )
                {
                    loaded[(subject, version)] = document = new(ParseJson(found.Text), []);
                    pending.Enqueue((found, document));
                }

                next.Item2.References[name] = document;
            }
        }

        return new SchemaShapeParser().Build(root);
    }

    private static async Task<SchemaDefinition?> FindAsync(
        SchemaRegistryClient registry,
        string subject,
        int version,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var lookup =
                version < 1
                    ? registry.GetLatestVersionAsync(subject, cancellationToken)
                    : registry.GetVersionAsync(subject, version, cancellationToken);
            return (await lookup.ConfigureAwait(false)).Schema;
        }
        catch (SchemaRegistryException error) when (!error.IsRetriable)
        {
            // A client may lack the permission to read the subject, which it needs only for the checks.
            registry.Warn($"The values that a JSON schema's reference describes are not checked until a restart. {error.Message}");
            return null;
        }
    }

    /// <summary>Returns null for a text that is not valid JSON.</summary>
    public static JsonNode? ParseJson(string text)
    {
        try
        {
            return JsonNode.Parse(
                text,
                documentOptions: new()
                {
                    MaxDepth = 512,
                    CommentHandling = JsonCommentHandling.Skip,
                    AllowDuplicateProperties = false,
                }
            );
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? GetText(JsonNode? json) => json?.GetValueKind() == JsonValueKind.String ? (string?)json : null;

    private static JsonTypes ParseType(JsonNode? json) =>
        GetText(json) switch
        {
            "null" => JsonTypes.Null,
            "boolean" => JsonTypes.Boolean,
            "integer" => JsonTypes.Integer,
            "number" => JsonTypes.Number,
            "string" => JsonTypes.String,
            "array" => JsonTypes.Array,
            "object" => JsonTypes.Object,
            _ => json is JsonArray list ? list.Aggregate(JsonTypes.None, (all, each) => all | ParseType(each)) : JsonTypes.Any,
        };

    private static (JsonElement, byte[]?) ParseValue(JsonNode? json) =>
        (
            JsonElement.Parse(json?.ToJsonString() ?? "null", new() { MaxDepth = 512 }),
            GetText(json) is { } text ? Encoding.UTF8.GetBytes(text) : null
        );

    // A schema that refers to itself without an object or an array in between would never finish a check.
    private static void BreakCycles(SchemaShape shape, Dictionary<SchemaShape, bool> isFinished)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (!isFinished.TryAdd(shape, false))
        {
            return;
        }

        foreach (var list in (List<SchemaShape>[])[shape.All, shape.Branches])
        {
            for (var i = 0; i < list.Count; i++)
            {
                BreakCycles(list[i], isFinished);
                list[i] = isFinished[list[i]] ? list[i] : SchemaShape.Unknown;
            }
        }

        isFinished[shape] = true;
    }

    private SchemaShape Build(Document document)
    {
        var root = GetShape(document.Root, document);
        while (_pending.TryDequeue(out var next))
        {
            Fill(next.Json, next.Shape, next.Document);
        }

        Dictionary<SchemaShape, bool> isFinished = [];
        _shapes.Values.ToList().ForEach(each => BreakCycles(each, isFinished));
        return root;
    }

    private SchemaShape GetShape(JsonNode? json, Document document)
    {
        if (json is not JsonObject schema)
        {
            return json?.GetValueKind() switch
            {
                JsonValueKind.True => SchemaShape.Any,
                JsonValueKind.False => new() { Types = JsonTypes.None },
                _ => SchemaShape.Unknown,
            };
        }

        if (!_shapes.TryGetValue(schema, out var shape))
        {
            _shapes[schema] = shape = new();
            _pending.Enqueue((schema, shape, document));
        }

        return shape;
    }

    private void Fill(JsonObject json, SchemaShape shape, Document document)
    {
        shape.Title = GetText(json["title"]);
        shape.HasDefault = json.ContainsKey("default");
        shape.IsPartial = IgnoredKeywords.Any(json.ContainsKey) || (json.ContainsKey("anyOf") && json.ContainsKey("oneOf"));

        // Up to draft 7, a reference replaces the other keywords of its schema.
        if (GetText(json["$ref"]) is { } reference)
        {
            shape.IsPartial |= StructuralKeywords.Any(json.ContainsKey);
            shape.All.Add(Resolve(reference, json, document));
            return;
        }

        shape.Types = ParseType(json["type"]);
        shape.Values = json.ContainsKey("const") ? [ParseValue(json["const"])] : (json["enum"] as JsonArray)?.Select(ParseValue).ToArray();
        shape.Items = json.ContainsKey("prefixItems") ? null : GetShape(json["items"] ?? true, document);
        shape.Additional = json.ContainsKey("patternProperties") ? null : GetShape(json["additionalProperties"] ?? true, document);
        shape.All.AddRange((json["allOf"] as JsonArray ?? []).Select(each => GetShape(each, document)));
        shape.Branches.AddRange(((json["anyOf"] ?? json["oneOf"]) as JsonArray ?? []).Select(each => GetShape(each, document)));

        var declared = json["properties"] as JsonObject ?? [];
        var required = (json["required"] as JsonArray ?? []).Select(GetText).OfType<string>().ToHashSet();
        shape.RequiredCount = required.Count;
        foreach (var name in declared.Select(each => each.Key).Union(required))
        {
            var value = declared.ContainsKey(name) ? GetShape(declared[name], document) : shape.Additional ?? SchemaShape.Any;
            shape.Properties.Add(new(name, Encoding.UTF8.GetBytes(name), value, required.Contains(name)));
        }
    }

    private SchemaShape Resolve(string reference, JsonNode origin, Document document)
    {
        var parts = reference.Split('#', 2);
        var pointer = parts is [_, var fragment] ? Uri.UnescapeDataString(fragment) : "";
        if ((parts[0] == "" ? document : document.References.GetValueOrDefault(parts[0])) is not { } target || pointer is [not '/', ..])
        {
            return SchemaShape.Unknown;
        }

        // A local pointer starts at the nearest schema that has its own URI.
        var json = parts[0] == "" ? origin.Parent ?? origin : target.Root;
        while (json?.Parent is not null && GetText((json as JsonObject)?["$id"]) is null or ['#', ..])
        {
            json = json.Parent;
        }

        foreach (var token in pointer.Split('/').Skip(1))
        {
            json = json switch
            {
                JsonObject members => members[token.Replace("~1", "/").Replace("~0", "~")],
                JsonArray items when int.TryParse(token, out var index) => items.ElementAtOrDefault(index),
                _ => null,
            };
        }

        return GetShape(json, target);
    }

    private sealed record Document(JsonNode? Root, Dictionary<string, Document?> References);
}
