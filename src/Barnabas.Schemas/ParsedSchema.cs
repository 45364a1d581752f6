using Barnabas.Schemas.Payloads;

namespace Barnabas.Schemas;

/// <summary>A schema that another one uses. Immutable.</summary>
/// <param name="Name">The type name in Avro, the import path in Protobuf, or the URI of a <c>$ref</c> in JSON Schema.</param>
/// <param name="Schema">The schema, which has resolved its own references.</param>
public sealed record ResolvedReference(string Name, ParsedSchema Schema);

/// <summary>One reason why a reader's schema cannot read all data of a writer's schema. Immutable.</summary>
/// <param name="Path">The field or type, as in <c>Order.lines.price</c>.</param>
/// <param name="Rule">The stable name of the rule, in capital letters.</param>
/// <param name="Message">Sentences about "the reader" and "the writer" that say what differs, and how to repair it.</param>
public sealed record Incompatibility(string Path, string Rule, string Message);

/// <summary>A valid schema in any format. Immutable and thread-safe.</summary>
public abstract class ParsedSchema
{
    /// <summary>
    /// The text to store and to serve. It does not depend on the layout of the input, and parsing it gives the same text.
    /// </summary>
    public abstract string Text { get; }

    /// <summary>Like <see cref="Text"/>, but also independent of orders and spellings that have no meaning.</summary>
    public abstract string NormalizedText { get; }

    /// <summary>The text for <c>format=serialized</c>, which differs only in Protobuf.</summary>
    public virtual string SerializedText => Text;

    /// <summary>Like <see cref="Text"/>, but with each Protobuf map in the map syntax, even if that changes message indexes.</summary>
    public virtual string CompactText => Text;

    /// <summary>A tolerated fault for which most clients reject the schema, such as an invalid name in Avro, or null.</summary>
    public InvalidSchemaException? SeriousFault { get; private protected init; }

    /// <summary>The codec for its values. The first use builds it, in time linear in the schema and its references.</summary>
    public abstract PayloadCodec Codec { get; }

    /// <summary>
    /// Returns why this schema cannot read all data of a schema in the same format, or an empty list. It has at most
    /// <see cref="SchemaLimits.MaxIncompatibilities"/> entries.
    /// </summary>
    public abstract IReadOnlyList<Incompatibility> FindIncompatibilities(
        ParsedSchema writer,
        int maxSteps = SchemaLimits.MaxComparisonSteps
    );
}
