using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>What an envelope says about a record.</summary>
/// <param name="Change">The change.</param>
/// <param name="Kind">The change's kind, or a delete or an insert for one half of a key change.</param>
/// <param name="NowUs">The processing time, in microseconds since 1970.</param>
internal readonly record struct ChangeEvent(Change Change, ChangeKind Kind, long NowUs)
{
    public Row? Before => Kind is ChangeKind.Update or ChangeKind.Delete ? Change.Before : null;

    public Row? After => Kind is ChangeKind.Delete or ChangeKind.Truncate ? null : Change.After;
}

/// <summary>Writes the value of an <see cref="EnvelopeField"/>.</summary>
internal delegate void EnvelopeValue(DataWriter writer, ConnectSchema schema, in ChangeEvent change);

/// <summary>The records that have the same value in a field of the <c>source</c> block.</summary>
internal enum FieldScope
{
    Table,
    Origin,
    Row,
}

/// <summary>A field of the envelope or of its <c>source</c> block, which a flat row can have too. Immutable.</summary>
internal sealed record EnvelopeField(string Name, ConnectSchema Schema, EnvelopeValue Write, FieldScope Scope = FieldScope.Origin)
{
    /// <summary>The fields of the <c>transaction</c> block, which is always null.</summary>
    public static readonly EnvelopeField[] Transaction =
    [
        CreateConstant("id", ConnectSchema.String, null),
        CreateConstant("total_order", ConnectSchema.Int64, null),
        CreateConstant("data_collection_order", ConnectSchema.Int64, null),
    ];

    /// <summary>The fields that end the envelope.</summary>
    public static readonly EnvelopeField[] Outer =
    [
        new("op", ConnectSchema.String, (writer, schema, in e) => writer.WriteString(schema, GetOperation(e.Kind))),
        new("ts_ms", ConnectSchema.Int64.ToOptional(), (writer, schema, in e) => writer.WriteInteger(schema, e.NowUs / 1000)),
        new("ts_us", ConnectSchema.Int64.ToOptional(), (writer, schema, in e) => writer.WriteInteger(schema, e.NowUs)),
        new("ts_ns", ConnectSchema.Int64.ToOptional(), (writer, schema, in e) => writer.WriteInteger(schema, e.NowUs * 1000)),
    ];

    public static EnvelopeField CreateConstant(string name, ConnectSchema type, string? value) =>
        new(name, type, (writer, schema, in _) => writer.WriteStringOrNull(schema, value), FieldScope.Table);

    public static EnvelopeField[] CreateStatic(OutputSettings output) =>
        [.. output.StaticFields.Select(field => CreateConstant(field.Name, ConnectSchema.String.ToOptional(), field.Text))];

    public static (string Name, ConnectSchema Schema)[] Describe(EnvelopeField[] fields) =>
        Array.ConvertAll(fields, field => (field.Name, field.Schema));

    private static ReadOnlySpan<byte> GetOperation(ChangeKind kind) =>
        kind switch
        {
            ChangeKind.Read => "r"u8,
            ChangeKind.Insert => "c"u8,
            ChangeKind.Update => "u"u8,
            ChangeKind.Delete => "d"u8,
            _ => "t"u8,
        };
}
