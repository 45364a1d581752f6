using System.Text.Json;

namespace Barnabas.Client.JsonSchema;

/// <summary>Checks serialized JSON against the shape of a schema. A value that fits causes no allocation. Stateless.</summary>
internal static class ValueCheck
{
    private const string Unexplained = "";

    /// <summary>
    /// Returns the path and the reason of the first violation, or null. It contains only names from the schema, because values and the keys
    /// of dictionaries may be secret.
    /// </summary>
    public static string? FindViolation(SchemaShape shape, ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(
            json,
            new JsonReaderOptions { MaxDepth = int.MaxValue, CommentHandling = JsonCommentHandling.Skip }
        );
        reader.Read();
        var start = reader;
        return Check(shape, ref reader, explains: false) is null ? null : $"${Check(shape, ref start, explains: true)}";
    }

    /// <summary>Checks the value that starts at the current token. If the value fits, the reader ends on its last token.</summary>
    private static string? Check(SchemaShape shape, ref Utf8JsonReader reader, bool explains)
    {
        var type = GetType(ref reader, shape.Types);
        if ((shape.Types & type) == 0)
        {
            return explains ? $" is {SchemaShape.Describe(type)}, but the schema allows {SchemaShape.Describe(shape.Types)}" : Unexplained;
        }

        if (shape.Values is { } values && !IsListed(values, ref reader))
        {
            return " is not one of the values that the schema lists";
        }

        if (shape.All.Count + shape.Branches.Count > 0 && CheckCombined(shape, reader, explains) is { } violation)
        {
            return violation;
        }

        return type switch
        {
            JsonTypes.Object => CheckObject(shape, ref reader, explains),
            JsonTypes.Array => CheckArray(shape.Items ?? SchemaShape.Any, ref reader, explains),
            _ => null,
        };
    }

    private static string? CheckCombined(SchemaShape shape, Utf8JsonReader start, bool explains)
    {
        foreach (var each in shape.All)
        {
            var reader = start;
            if (Check(each, ref reader, explains) is { } violation)
            {
                return violation;
            }
        }

        foreach (var each in shape.Branches)
        {
            var reader = start;
            if (Check(each, ref reader, explains: false) is null)
            {
                return null;
            }
        }

        return shape.Branches is [] ? null : " fits no branch of the schema's anyOf or oneOf";
    }

    private static string? CheckArray(SchemaShape items, ref Utf8JsonReader reader, bool explains)
    {
        for (var i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
        {
            if (Check(items, ref reader, explains) is { } violation)
            {
                return explains ? $"[{i}]{violation}" : Unexplained;
            }
        }

        return null;
    }

    private static string? CheckObject(SchemaShape shape, ref Utf8JsonReader reader, bool explains)
    {
        var missing = explains ? shape.Properties.FindAll(each => each.IsRequired) : null;
        var (required, next) = (0, 0);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var property = FindProperty(shape.Properties, ref reader, ref next);
            reader.Read();
            if (Check(property?.Shape ?? shape.Additional ?? SchemaShape.Any, ref reader, explains) is { } violation)
            {
                var reason = property is null && shape.IsClosed ? " is not in the schema" : violation;
                return explains ? $".{property?.Name ?? "*"}{reason}" : Unexplained;
            }

            required += property?.IsRequired == true ? 1 : 0;
            missing?.Remove(property!);
        }

        if (required >= shape.RequiredCount)
        {
            return null;
        }

        return explains ? $" lacks the required property {missing![0].Name}" : Unexplained;
    }

    // Properties usually have the schema's order, so the search starts after the previous one.
    private static SchemaShape.Property? FindProperty(List<SchemaShape.Property> properties, ref Utf8JsonReader reader, ref int next)
    {
        for (var i = 0; i < properties.Count; i++)
        {
            var property = properties[next];
            next = next + 1 == properties.Count ? 0 : next + 1;
            if (reader.ValueTextEquals(property.NameUtf8))
            {
                return property;
            }
        }

        return null;
    }

    private static JsonTypes GetType(ref Utf8JsonReader reader, JsonTypes allowed) =>
        reader.TokenType switch
        {
            JsonTokenType.StartObject => JsonTypes.Object,
            JsonTokenType.StartArray => JsonTypes.Array,
            JsonTokenType.String => JsonTypes.String,
            JsonTokenType.Null => JsonTypes.Null,
            JsonTokenType.Number when (allowed & JsonTypes.Number) == JsonTypes.Number => JsonTypes.Number,
            JsonTokenType.Number => reader.ValueSpan.ContainsAny(".eE"u8) && !double.IsInteger(reader.GetDouble())
                ? JsonTypes.Fraction
                : JsonTypes.Integer,
            _ => JsonTypes.Boolean,
        };

    private static bool IsListed((JsonElement Value, byte[]? Text)[] values, ref Utf8JsonReader reader)
    {
        foreach (var (value, text) in values)
        {
            var isEqual = (reader.TokenType, value.ValueKind) switch
            {
                (JsonTokenType.String, JsonValueKind.String) => reader.ValueTextEquals(text),
                (JsonTokenType.Number, JsonValueKind.Number) => reader.GetDouble() == value.GetDouble(),
                (JsonTokenType.True, JsonValueKind.True) or (JsonTokenType.False, JsonValueKind.False) => true,
                (JsonTokenType.Null, JsonValueKind.Null) => true,
                (JsonTokenType.StartObject, JsonValueKind.Object) or (JsonTokenType.StartArray, JsonValueKind.Array) => true,
                _ => false,
            };
            if (isEqual)
            {
                return true;
            }
        }

        return false;
    }
}
