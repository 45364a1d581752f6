using Barnabas.Client.SchemaRegistry;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config.Output;

/// <summary>The values of <c>key.encoding</c> and <c>value.encoding</c>.</summary>
internal enum RecordEncoding
{
    Json,
    JsonWithSchema,
    Avro,
    String,
}

/// <summary>The values of <c>time.precision.mode</c>.</summary>
internal enum TimePrecision
{
    Adaptive,
    AdaptiveTimeMicroseconds,
    Connect,
}

/// <summary>The values of <c>schema.name.adjustment.mode</c> and <c>field.name.adjustment.mode</c>.</summary>
internal enum NameAdjustment
{
    None,
    Avro,
    AvroUnicode,
}

/// <summary>The values of <c>bigint.unsigned.handling.mode</c>.</summary>
internal enum UnsignedHandling
{
    /// <summary>The true number, which a schema cannot represent above 63 bits.</summary>
    Unset,
    Long,
    Precise,
}

/// <summary>An entry of <c>message.key.columns</c>.</summary>
internal sealed record CustomKey(NamePattern Tables, IReadOnlyList<NamePattern> Columns);

/// <summary>The settings that determine which records a change becomes, and how they are encoded. Immutable.</summary>
internal sealed record OutputSettings
{
    public IReadOnlySet<ChangeKind> SkippedOperations { get; init; } = new HashSet<ChangeKind>();

    public bool WritesTombstones { get; init; } = true;

    public bool WritesDdl { get; init; } = true;

    /// <summary>True to warn about a value that its schema cannot represent, instead of stopping.</summary>
    public bool SubstitutesValues { get; init; }

    public UnsignedHandling UnsignedBigints { get; init; }

    public TimePrecision TimePrecision { get; init; }

    public IReadOnlyList<CustomKey> CustomKeys { get; init; } = [];

    public TypeAliases Aliases { get; init; } = new();

    /// <summary>The constant fields that end each value.</summary>
    public IReadOnlyList<(string Name, string Text)> StaticFields { get; init; } = [];

    public RecordEncoding KeyEncoding { get; init; }

    public RecordEncoding ValueEncoding { get; init; }

    public bool HasSchemas =>
        KeyEncoding is RecordEncoding.JsonWithSchema or RecordEncoding.Avro
        || ValueEncoding is RecordEncoding.JsonWithSchema or RecordEncoding.Avro;

    public NameAdjustment SchemaNames { get; init; }

    public NameAdjustment FieldNames { get; init; }

    /// <summary>The registry of the Avro schemas, or null without Avro.</summary>
    public SchemaRegistryOptions? Registry { get; init; }

    /// <summary>The rule of <c>topics.regex</c> and <c>topics.replacement</c>, or null.</summary>
    public TopicRewrite? Topics { get; init; }

    public FlatSettings Flat { get; init; } = new();

    public OutboxSettings? Outbox { get; init; }

    /// <summary>Returns true if a format publishes truncations. A flat row cannot express one.</summary>
    public bool WritesTruncations(CaptureFormat format) => format != CaptureFormat.Flat && !SkippedOperations.Contains(ChangeKind.Truncate);

    public bool IsOutbox(TableName table) => Outbox?.Tables.Any(pattern => pattern.IsMatch(table.ToString())) ?? false;
}
