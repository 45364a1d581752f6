using System.Diagnostics.CodeAnalysis;

namespace Barnabas.Schemas.Protobuf;

/// <summary>The field types, with their numbers in a descriptor.</summary>
internal enum FieldKind
{
    Unresolved,
    Double,
    Float,
    Int64,
    UInt64,
    Int32,
    Fixed64,
    Fixed32,
    Bool,
    String,
    Group,
    Message,
    Bytes,
    UInt32,
    Enum,
    SFixed32,
    SFixed64,
    SInt32,
    SInt64,
}

/// <summary>The label as a .proto text has it.</summary>
internal enum FieldLabel
{
    None,
    Optional,
    Required,
    Repeated,
}

internal enum ProtoSyntax
{
    Proto2,
    Proto3,
    Edition2023,
}

/// <summary>An option, or a field of an option's value. It has either a scalar or fields. Immutable.</summary>
internal sealed record ProtoOption(string Name, bool IsExtension, Token Scalar, List<ProtoOption>? Fields = null)
{
    /// <summary>The text of the whole assignment, which the values of a list share. Empty for a field of a value.</summary>
    public ReadOnlyMemory<char> Source { get; init; }
}

/// <summary>An import, whose modifier is empty, <c>public</c> or <c>weak</c>. Immutable.</summary>
internal sealed record ProtoImport(string Path, string Modifier, Position Position);

/// <summary>An element of a schema. The parsing thread owns it; afterwards it is immutable, like all its subclasses.</summary>
internal abstract class ProtoNode
{
    public string Name { get; set; } = "";
    public Position Position { get; init; }

    /// <summary>The enclosing scope. For an enum value, this is the scope of the enum.</summary>
    public ProtoNode? Parent { get; set; }
    public List<ProtoOption> Options { get; set; } = [];
    public ReadOnlyMemory<byte> EncodedOptions { get; set; }

    /// <summary>The assignments of options without a definition. They have no numbers, so a descriptor lacks them.</summary>
    public string[] UndefinedOptions { get; set; } = [];

    /// <summary>The <c>features</c> that this element sets.</summary>
    public List<ProtoOption>? Features { get; set; }
    public string FullName => field ??= Parent is { FullName.Length: > 0 } ? $"{Parent.FullName}.{Name}" : Name;
    public ProtoFile File => this as ProtoFile ?? Parent!.File;
    public virtual IEnumerable<ProtoNode> Children => [];

    public bool IsEnabled(string option) => FindOption(Options, option)?.Scalar.Text == "true";

    public string? FindFeature(string name) => FindOption(Features, name)?.Scalar.Text ?? Parent?.FindFeature(name);

    public static ProtoOption? FindOption(List<ProtoOption>? options, string name) =>
        options?.Find(option => !option.IsExtension && option.Name == name);

    public InvalidSchemaException CreateError(string problem) => Position.CreateError($"'{FullName.TrimEnd('.')}': {problem}");

    public void Require([DoesNotReturnIf(false)] bool condition, string problem)
    {
        if (!condition)
        {
            throw CreateError(problem);
        }
    }
}

/// <summary>A file or a message. Immutable after parsing.</summary>
internal abstract class ProtoScope : ProtoNode
{
    /// <summary>The messages in the order of a payload's message indexes, including map entries and groups.</summary>
    public List<ProtoMessage> Messages { get; } = [];

    /// <summary>The messages without map entries. Built at the first use, on any thread.</summary>
    public List<ProtoMessage> DeclaredMessages => field ??= Messages.FindAll(message => !message.IsMapEntry);
    public List<ProtoEnum> Enums { get; } = [];
    public List<ProtoField> Extensions { get; } = [];
    public Dictionary<string, ProtoNode> Members { get; } = [];
    public override IEnumerable<ProtoNode> Children => [.. Messages, .. Enums, .. Enums.SelectMany(type => type.Values), .. Extensions];
}

/// <summary>A file, whose name is its package. Immutable after parsing.</summary>
internal sealed class ProtoFile : ProtoScope
{
    public ProtoSyntax Syntax { get; set; }
    public List<ProtoImport> Imports { get; } = [];
    public Dictionary<string, ProtoFile> ImportedFiles { get; } = [];
    public List<ProtoService> Services { get; } = [];

    /// <summary>The file and all its elements, each after its parent.</summary>
    public List<ProtoNode> Nodes { get; } = [];
    public override IEnumerable<ProtoNode> Children => base.Children.Concat(Services);
}

/// <summary>A message. Immutable after parsing.</summary>
internal sealed class ProtoMessage : ProtoScope
{
    public List<ProtoField> Fields { get; } = [];
    public Dictionary<int, ProtoField> FieldsByNumber { get; } = new(NumberComparer.Instance);
    public List<ProtoOneof> Oneofs { get; } = [];
    public List<ProtoRange> ExtensionRanges { get; } = [];
    public Reservations Reserved { get; } = new();
    public bool IsMapEntry { get; set; }

    /// <summary>Whether the input had this message only as a field in the map syntax.</summary>
    public bool IsImplicit { get; init; }

    /// <summary>Built at the first use, on any thread. Decoders compare its fields by reference, so all threads get one instance.</summary>
    public MessageLayout Layout => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;
    public override IEnumerable<ProtoNode> Children => [.. base.Children, .. Fields, .. Oneofs, .. ExtensionRanges];
}

/// <summary>A field or an extension. Immutable after parsing.</summary>
internal sealed class ProtoField : ProtoNode
{
    public int Number { get; set; }
    public FieldLabel Label { get; set; }
    public FieldKind Kind { get; set; }
    public string TypeName { get; set; } = "";

    /// <summary>The message or enum, or null for a scalar.</summary>
    public ProtoNode? Type { get; set; }
    public string? ExtendeeName { get; set; }
    public ProtoMessage? Extendee { get; set; }
    public ProtoOneof? Oneof { get; set; }
    public Token? Default { get; set; }
    public string? CustomJsonName { get; set; }
    public string JsonName => CustomJsonName ?? ProtoNames.ToCamelCase(Name);
    public bool IsRepeated => Label == FieldLabel.Repeated;
    public bool IsPackable => Kind is not (FieldKind.String or FieldKind.Bytes or FieldKind.Message or FieldKind.Group);
    public bool IsRequired { get; set; }

    /// <summary>Whether the value is encoded as a group, which an edition selects with a feature.</summary>
    public bool IsDelimited { get; set; }
}

/// <summary>A declared oneof. A proto3 optional field has none. Immutable after parsing.</summary>
internal sealed class ProtoOneof : ProtoNode;

/// <summary>An inclusive range of numbers. Immutable after parsing.</summary>
internal sealed class ProtoRange : ProtoNode
{
    public int First { get; init; }
    public int Last { get; init; }
}

/// <summary>What a message or an enum reserves. Immutable after parsing.</summary>
internal sealed class Reservations
{
    public List<ProtoRange> Ranges { get; } = [];
    public List<string> Names { get; } = [];
}

/// <summary>An enum. Immutable after parsing.</summary>
internal sealed class ProtoEnum : ProtoNode
{
    public List<ProtoEnumValue> Values { get; } = [];
    public Dictionary<int, string> NamesByNumber { get; } = new(NumberComparer.Instance);
    public Dictionary<string, int> NumbersByName { get; } = [];
    public Reservations Reserved { get; } = new();
    public bool IsClosed => File.Syntax == ProtoSyntax.Proto2 || FindFeature("enum_type") == "CLOSED";
}

/// <summary>A constant of an enum. Immutable after parsing.</summary>
internal sealed class ProtoEnumValue : ProtoNode
{
    public int Number { get; set; }
}

/// <summary>A service. Immutable after parsing.</summary>
internal sealed class ProtoService : ProtoNode
{
    public List<ProtoMethod> Methods { get; } = [];
    public override IEnumerable<ProtoNode> Children => Methods;
}

/// <summary>A method of a service. Immutable after parsing.</summary>
internal sealed class ProtoMethod : ProtoNode
{
    public (bool IsStream, string Type) Input { get; set; }
    public (bool IsStream, string Type) Output { get; set; }
}
