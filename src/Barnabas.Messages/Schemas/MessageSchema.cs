namespace Barnabas.Messages.Schemas;

/// <summary>The type of a field, or of its elements if it is an array.</summary>
public enum FieldKind : byte
{
    Bool,
    Int8,
    Int16,
    UInt16,
    Int32,
    UInt32,
    Int64,
    Float64,

    /// <summary>An int16 on the wire, and an <c>ErrorCode</c> in code.</summary>
    Error,
    Uuid,
    String,
    Bytes,

    /// <summary>Record batches, as bytes.</summary>
    Records,
    Struct,
}

/// <summary>The role of a message.</summary>
public enum MessageSide : byte
{
    Request,
    Response,

    /// <summary>A header, a record or a file format.</summary>
    Other,
}

/// <summary>One field of a message or struct. Immutable once parsed.</summary>
public sealed class FieldSchema
{
    /// <summary>The name in lower camel case, as in the JSON form.</summary>
    public string Name { get; set; } = "";

    /// <summary>The type of the value, or of each element.</summary>
    public FieldKind Kind { get; set; }

    public bool IsArray { get; set; }

    /// <summary>The struct's name if the kind is <see cref="FieldKind.Struct"/>.</summary>
    public string StructName { get; set; } = "";

    /// <summary>The struct if the kind is <see cref="FieldKind.Struct"/>.</summary>
    public StructSchema? Struct { get; set; }

    /// <summary>The versions that have the field.</summary>
    public VersionRange Versions { get; set; }

    /// <summary>The versions in which the field may be null.</summary>
    public VersionRange Nullable { get; set; } = VersionRange.None;

    /// <summary>The versions in which the field is tagged, and is omitted if it has its default value.</summary>
    public VersionRange Tagged { get; set; } = VersionRange.None;

    /// <summary>The tag number, or -1.</summary>
    public int Tag { get; set; } = -1;

    /// <summary>The default as written in the schema, or an empty string for the type's zero value.</summary>
    public string Default { get; set; } = "";

    /// <summary>Whether a version that lacks the field silently drops its value.</summary>
    public bool IsIgnorable { get; set; }

    /// <summary>Whether the field keeps its non-compact encoding in flexible versions.</summary>
    public bool IsRigid { get; set; }

    /// <summary>The comment lines that precede the field in the schema file, joined.</summary>
    public string Doc { get; set; } = "";

    /// <summary>Whether the default value is null.</summary>
    public bool DefaultsToNull => Default == "null" || (Kind == FieldKind.Records && !IsArray);
}

/// <summary>The fields of a message or struct.</summary>
public sealed class StructSchema
{
    /// <summary>The name of the generated class.</summary>
    public string Name { get; set; } = "";

    /// <summary>The comment lines that precede the declaration in the schema file, joined.</summary>
    public string Doc { get; set; } = "";

    /// <summary>The fields in wire order.</summary>
    public List<FieldSchema> Fields { get; } = new List<FieldSchema>();
}

/// <summary>A request, response, header, record or file format. Immutable once parsed.</summary>
public sealed class MessageSchema
{
    /// <summary>The name of the generated class.</summary>
    public string Name => Body.Name;

    public MessageSide Side { get; set; } = MessageSide.Other;

    /// <summary>The API key of a request or response, the type of a record, or -1.</summary>
    public short Key { get; set; } = -1;

    public VersionRange Versions { get; set; }

    /// <summary>The versions with compact lengths and tagged fields.</summary>
    public VersionRange Flexible { get; set; } = VersionRange.None;

    /// <summary>The versions that a server advertises only if unstable versions are enabled.</summary>
    public VersionRange Unstable { get; set; } = VersionRange.None;

    /// <summary>The top-level fields.</summary>
    public StructSchema Body { get; } = new StructSchema();

    /// <summary>All structs that the message uses, each listed once.</summary>
    public List<StructSchema> Structs { get; } = new List<StructSchema>();

    /// <summary>Parses the schema of exactly one message.</summary>
    public static MessageSchema Parse(string text) => SchemaParser.Parse(text).Messages[0];
}

/// <summary>One schema file: an API's request and response, or the messages of one family.</summary>
public sealed class SchemaFile
{
    /// <summary>The comment lines at the top of the file, joined.</summary>
    public string Doc { get; set; } = "";

    /// <summary>The API's name, or an empty string if the file describes no API.</summary>
    public string ApiName { get; set; } = "";

    /// <summary>The API key, or -1.</summary>
    public short ApiKey { get; set; } = -1;

    /// <summary>The listeners that serve the API: "broker", "controller" or both.</summary>
    public List<string> Listeners { get; } = new List<string>();

    /// <summary>The name of the record family, or an empty string. Record type numbers are unique only within a family.</summary>
    public string Family { get; set; } = "";

    /// <summary>The messages in file order.</summary>
    public List<MessageSchema> Messages { get; } = new List<MessageSchema>();
}

/// <summary>Thrown for a syntax error in a schema.</summary>
public sealed class SchemaException : Exception
{
    /// <summary>Creates the exception for a 1-based line number.</summary>
    public SchemaException(int line, string reason)
        : base($"line {line}: {reason}") => Line = line;

    /// <summary>The 1-based line number.</summary>
    public int Line { get; }
}
