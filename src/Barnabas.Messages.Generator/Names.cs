using Barnabas.Messages.Schemas;

namespace Barnabas.Messages.Generator;

/// <summary>Maps schema names, types and version ranges to C# source text.</summary>
internal static class Names
{
    /// <summary>Returns the name of a field's property.</summary>
    public static string Property(FieldSchema field) => char.ToUpperInvariant(field.Name[0]) + field.Name.Substring(1);

    /// <summary>Returns the name of the backing field of a lazily initialized property.</summary>
    public static string Backing(FieldSchema field) => "_" + field.Name;

    public static bool IsNullable(FieldSchema field) => !field.Nullable.IsEmpty || field.DefaultsToNull;

    /// <summary>Returns whether the property creates its value on first use.</summary>
    public static bool IsLazy(FieldSchema field) => !IsNullable(field) && (field.IsArray || field.Kind == FieldKind.Struct);

    /// <summary>Returns the C# type of one element.</summary>
    public static string Element(FieldSchema field) =>
        field.Kind switch
        {
            FieldKind.Bool => "bool",
            FieldKind.Int8 => "sbyte",
            FieldKind.Int16 => "short",
            FieldKind.UInt16 => "ushort",
            FieldKind.Int32 => "int",
            FieldKind.UInt32 => "uint",
            FieldKind.Int64 => "long",
            FieldKind.Float64 => "double",
            FieldKind.Error => "ErrorCode",
            FieldKind.Uuid => "Uuid",
            FieldKind.String => "string",
            FieldKind.Bytes or FieldKind.Records => "byte[]",
            _ => field.StructName,
        };

    /// <summary>Returns the C# type of the property.</summary>
    public static string Type(FieldSchema field) =>
        (field.IsArray ? $"List<{Element(field)}>" : Element(field)) + (IsNullable(field) ? "?" : "");

    /// <summary>Returns the suffix of the read and write methods for a fixed-size kind, or an empty string for other kinds.</summary>
    public static string Primitive(FieldKind kind) =>
        kind switch
        {
            FieldKind.Error => "Int16",
            FieldKind.String or FieldKind.Bytes or FieldKind.Records or FieldKind.Struct => "",
            _ => kind.ToString(),
        };

    /// <summary>
    /// Returns a C# condition that tests whether the version <c>v</c> is in the range. Returns an empty string if the range covers every
    /// version in <paramref name="whole"/>.
    /// </summary>
    public static string Condition(VersionRange range, VersionRange whole)
    {
        if (range.Covers(whole))
        {
            return "";
        }

        if (range.Intersect(whole).IsEmpty)
        {
            return "false";
        }

        if (range.Lowest == range.Highest)
        {
            return $"v == {range.Lowest}";
        }

        return range.Highest >= whole.Highest ? $"v >= {range.Lowest}"
            : range.Lowest <= whole.Lowest ? $"v <= {range.Highest}"
            : $"v is >= {range.Lowest} and <= {range.Highest}";
    }

    /// <summary>Like <see cref="Condition"/>, but returns "true" instead of an empty string.</summary>
    public static string Flag(VersionRange range, VersionRange whole)
    {
        var condition = Condition(range, whole);
        return condition.Length == 0 ? "true" : condition;
    }

    /// <summary>Returns a string or number field's default as a C# literal, or an empty string for the type's zero value.</summary>
    public static string Default(FieldSchema field) =>
        field.Kind switch
        {
            FieldKind.String => "\"" + field.Default + "\"",
            FieldKind.Error when field.Default.Length > 0 => $"(ErrorCode)({field.Default})",
            FieldKind.Bytes or FieldKind.Records or FieldKind.Struct or FieldKind.Uuid => "",
            _ => field.Default,
        };

    /// <summary>Escapes text for a C# string literal.</summary>
    public static string Escape(string text) => text.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n");
}
