using System.Text.Json;

namespace Barnabas.Client.JsonSchema;

/// <summary>The types of JSON Schema. A number is an integer or has a fraction.</summary>
[Flags]
internal enum JsonTypes
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Integer = 4,
    Fraction = 8,
    Number = Integer | Fraction,
    String = 16,
    Array = 32,
    Object = 64,
    Any = 127,
}

/// <summary>
/// The structural rules of a JSON schema: types, properties, items and enumerations. A keyword without a member here allows every value,
/// so a value that breaks these rules always breaks the schema. Immutable once <see cref="SchemaShapeParser"/> has returned it.
/// </summary>
internal sealed class SchemaShape
{
    public static SchemaShape Any { get; } = new();

    /// <summary>Stands for a schema that cannot be found or parsed.</summary>
    public static SchemaShape Unknown { get; } = new() { IsPartial = true };

    /// <summary>Whether the schema may declare properties that this shape lacks, at any depth.</summary>
    public bool IsPartial { get; set; }

    public string? Title { get; set; }

    public bool HasDefault { get; set; }

    public JsonTypes Types { get; set; } = JsonTypes.Any;

    /// <summary>The values of <c>enum</c> or <c>const</c>, or null. A string also has its bytes.</summary>
    public (JsonElement Value, byte[]? Text)[]? Values { get; set; }

    /// <summary>The properties that are declared or required.</summary>
    public List<Property> Properties { get; } = [];

    public int RequiredCount { get; set; }

    /// <summary>The shape of all other properties, or null for any.</summary>
    public SchemaShape? Additional { get; set; }

    public SchemaShape? Items { get; set; }

    /// <summary>The shapes of <c>allOf</c> and <c>$ref</c>.</summary>
    public List<SchemaShape> All { get; } = [];

    /// <summary>The branches of <c>anyOf</c> or <c>oneOf</c>, of which one must fit, unless there are none.</summary>
    public List<SchemaShape> Branches { get; } = [];

    public bool IsClosed => Additional?.Types == JsonTypes.None;

    public static string Describe(JsonTypes types) =>
        types == JsonTypes.None
            ? "no value"
            : $"{types}".Replace(", ", " or ").Replace(nameof(JsonTypes.Fraction), nameof(JsonTypes.Number)).ToLowerInvariant();

    public Property? FindProperty(string name) => Properties.Find(each => each.Name == name);

    internal sealed record Property(string Name, byte[] NameUtf8, SchemaShape Shape, bool IsRequired);
}
