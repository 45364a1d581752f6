using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Barnabas.Client.JsonSchema;

/// <summary>Derives a JSON schema that can evolve from the metadata of a type. Stateless.</summary>
internal static class ExportedSchema
{
    /// <summary>The draft that the registries and the validators of Confluent's clients all support.</summary>
    private const string Draft = "http://json-schema.org/draft-07/schema#";

    private static readonly JsonSchemaExporterOptions Options = new()
    {
        TreatNullObliviousAsNonNullable = false,
        TransformSchemaNode = Transform,
    };

    private static readonly JsonSchemaExporterOptions OutputOptions = new() { TransformSchemaNode = TransformOutput };

    public static string Create(JsonTypeInfo type, string? title)
    {
        var schema = type.GetJsonSchemaAsNode(Options);
        if (schema is JsonObject root)
        {
            root.Insert(0, "$schema", Draft);
            if (title is not null)
            {
                root.Insert(1, "title", title);
            }
        }

        return schema.ToJsonString();
    }

    /// <summary>
    /// Returns the shape of what a type writes. A property is required if the serializer never omits it, and allows no value if the
    /// serializer always omits it.
    /// </summary>
    public static SchemaShape DescribeOutput(JsonTypeInfo type)
    {
        try
        {
            return SchemaShapeParser.Parse(type.GetJsonSchemaAsNode(OutputOptions).ToJsonString());
        }
        catch (Exception error) when (error is InvalidOperationException or NotSupportedException)
        {
            // The exporter rejects preserved references, and a context that was generated for serialization only.
            return SchemaShape.Any;
        }
    }

    /// <summary>Whether the derived schema makes a constructor parameter optional, because the serializer may omit it.</summary>
    public static bool IsOptional(JsonPropertyInfo property) =>
        !property.IsRequired
        && (
            property.IsGetNullable
            || property.Get is null
            || property.ShouldSerialize is not null
            || property.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault
        );

    private static JsonNode TransformOutput(JsonSchemaExporterContext context, JsonNode node)
    {
        var type = context.TypeInfo;
        type = Nullable.GetUnderlyingType(type.Type) is { } underlying ? type.Options.GetTypeInfo(underlying) : type;
        if (Transform(context, node) is JsonObject schema && schema["properties"] is JsonObject declared)
        {
            var properties = type.Properties.Where(each => declared.ContainsKey(each.Name)).ToList();
            schema["required"] = new JsonArray([.. properties.Where(IsAlwaysWritten).Select(each => (JsonNode)each.Name)]);
            foreach (var property in properties.Where(each => !IsWritten(each)))
            {
                declared[property.Name] = false;
            }
        }

        return node;
    }

    private static bool IsWritten(JsonPropertyInfo property) =>
        property.Get is not null
        && (property.Set is not null || property.Options is { IgnoreReadOnlyProperties: false, IgnoreReadOnlyFields: false });

    private static bool IsAlwaysWritten(JsonPropertyInfo property) =>
        IsWritten(property)
        && property.ShouldSerialize is null
        && property.Options.DefaultIgnoreCondition switch
        {
            JsonIgnoreCondition.Never => true,
            JsonIgnoreCondition.WhenWritingNull => !property.IsGetNullable,
            _ => false,
        };

    private static JsonNode Transform(JsonSchemaExporterContext context, JsonNode node)
    {
        var type = context.TypeInfo;
        if (Nullable.GetUnderlyingType(type.Type) is { } underlying)
        {
            type = type.Options.GetTypeInfo(underlying);
        }

        // A reference and the base of a hierarchy list no properties, so closing them would reject every value.
        if (
            type.Kind != JsonTypeInfoKind.Object
            || node is not JsonObject schema
            || schema.ContainsKey("$ref")
            || schema.ContainsKey("anyOf")
        )
        {
            return node;
        }

        // Old records of an open object may have any property, so no property could ever be added.
        if (!type.Properties.Any(property => property.IsExtensionData))
        {
            schema["additionalProperties"] = false;
        }

        // The exporter requires every constructor parameter, even one that the serializer omits or that old records lack.
        if (schema["required"] is JsonArray required)
        {
            required.RemoveAll(name => type.Properties.Any(property => property.Name == (string?)name && IsOptional(property)));
            if (required.Count == 0)
            {
                schema.Remove("required");
            }
        }

        return schema;
    }
}
