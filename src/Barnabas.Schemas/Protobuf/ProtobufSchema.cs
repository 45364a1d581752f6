using System.Buffers.Text;
using Barnabas.Schemas.Payloads;

namespace Barnabas.Schemas.Protobuf;

/// <summary>A Protobuf schema. Immutable and thread-safe.</summary>
public sealed class ProtobufSchema : ParsedSchema
{
    private ProtobufSchema(ProtoFile file)
    {
        File = file;
        Text = new ProtoPrinter(file, normalize: false).Print();
    }

    /// <inheritdoc/>
    public override string Text { get; }

    /// <inheritdoc/>
    /// <remarks>It only reorders and merges lines of <see cref="Text"/>, so it cannot exceed the length limit.</remarks>
    public override string NormalizedText => field ??= new ProtoPrinter(File, normalize: true).Print();

    /// <inheritdoc/>
    public override string CompactText =>
        field ??= File.Nodes.OfType<ProtoScope>().Any(ScopeLayout.HasCountedEntry)
            ? new ProtoPrinter(File, normalize: false, isCompact: true).Print()
            : Text;

    /// <summary>The FileDescriptorProto in base64, with the file name <c>default</c>.</summary>
    public override string SerializedText => field ??= Convert.ToBase64String(DescriptorWriter.Write(File));

    /// <inheritdoc/>
    public override PayloadCodec Codec => field ??= new ProtobufCodec(File);

    internal ProtoFile File { get; }

    /// <summary>Returns whether a text is base64. A .proto text never is, because every statement has a semicolon or a brace.</summary>
    public static bool IsDescriptor(string text) => Base64.IsValid(text, out var length) && length > 0;

    /// <summary>
    /// Parses .proto text or a FileDescriptorProto in base64. With <paramref name="isStored"/>, options need no definition.
    /// </summary>
    /// <exception cref="InvalidSchemaException">The schema is invalid or exceeds a limit.</exception>
    public static ProtobufSchema Parse(string text, IReadOnlyList<ResolvedReference> references, bool isStored = false)
    {
        if (IsDescriptor(text))
        {
            // A descriptor can express more than the language. Parsing its text proves that the registry can load what it stores.
            text = Link(DescriptorReader.Read(Convert.FromBase64String(text))).Text;
        }

        return Link(new ProtoParser(new(text)).ReadFile());

        ProtobufSchema Link(ProtoFile file) => new(ProtoLinker.Link(file, references, BuiltInFiles.Descriptor, isStored));
    }

    /// <inheritdoc/>
    public override IReadOnlyList<Incompatibility> FindIncompatibilities(
        ParsedSchema writer,
        int maxSteps = SchemaLimits.MaxComparisonSteps
    ) =>
        writer is ProtobufSchema other
            ? new ProtoCompatibility(maxSteps).Compare(File, other.File)
            : [new("", "SCHEMA_TYPE_CHANGED", "The reader is a Protobuf schema, but the writer is not. Use another subject.")];
}
