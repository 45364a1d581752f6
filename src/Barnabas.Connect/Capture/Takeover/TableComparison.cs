using System.Text.Json;
using Barnabas.Client.Partitioners;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Formats.Outbox;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Compares what the capture would write for one table with that table's records in one topic. Owned by one check.</summary>
/// <param name="settings">The settings.</param>
/// <param name="topic">The topic.</param>
/// <param name="records">The records, with the newest first.</param>
internal sealed class TableComparison(CaptureSettings settings, TopicLayout topic, List<ExistingRecord> records)
{
    private readonly ExistingRecord? _newest = records.Find(record => record.Value is not null);

    /// <summary>The reasons for which a row would get another key or partition.</summary>
    public List<string> KeyDifferences { get; } = [];

    public List<string> ValueDifferences { get; } = [];

    /// <summary>The differences that an ordinary schema change also causes, and what the records do not show.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>The schema that the capture must use to write the existing keys, or null.</summary>
    public InheritedKey? Inherited { get; private set; }

    public void CompareRows(RowEncoder encoder)
    {
        if (_newest is { Columns.Length: > 0, Format: var format } && format != settings.Format)
        {
            ValueDifferences.Add($"they have the format {format}, but format is {settings.Format}".ToLowerInvariant());
        }
        else if (_newest?.Value!.CompareEncoding("value", settings.Output.ValueEncoding) is { } encoding)
        {
            ValueDifferences.Add(encoding);
        }
        else if (_newest is { Columns.Length: > 0 })
        {
            CompareColumns(encoder, _newest);
        }

        if (settings.Format == CaptureFormat.Canal)
        {
            ComparePartitions(record => record.Format == CaptureFormat.Canal ? LocateCanalRow(encoder.Partitioner, record.Row) : null);
            return;
        }

        if (records.Exists(record => record.Key is not null) != (encoder.Key.Fields.Length > 0))
        {
            KeyDifferences.Add(
                $"only {(encoder.Key.Fields.Length > 0 ? "new" : "existing")} records have a key (check message.key.columns)"
            );
            return;
        }

        CompareKeys(encoder.Key.Schema, encoder.Key.Fields, isScalar: false);
        if (encoder.Partitioner is Partitioner.ByKey)
        {
            ComparePartitions(LocateKey);
        }
        else if (settings.Canal is not null && topic.Partitions > 1)
        {
            Warnings.Add("the partitions of Canal's routing are compared only with format=canal");
        }
    }

    public void CompareEvents(OutboxEncoder encoder)
    {
        var (encoding, outbox) = (settings.Output.ValueEncoding, settings.Output.Outbox!);
        CompareKeys(encoder.KeySchema, [encoder.Key], isScalar: true);
        if (!outbox.Fields.Any(field => field.Placement == OutboxPlacement.Partition))
        {
            ComparePartitions(LocateKey);
        }

        // The application has serialized a payload that the capture writes as a string, so it can resemble any encoding.
        if (encoding == RecordEncoding.String || _newest?.Value is not { } value)
        {
            return;
        }

        var hasEnvelope = outbox.Fields.Any(field => field.Placement == OutboxPlacement.Envelope);
        var isText = value.Payload.ValueKind == JsonValueKind.String && $"{value.Payload}".StartsWith('{');
        if (value.CompareEncoding("value", encoding) is { } difference)
        {
            ValueDifferences.Add(difference);
        }
        else if (hasEnvelope || outbox.ExpandsJson ? isText : value.FieldNames.Length > 0)
        {
            ValueDifferences.Add(
                $"only {(isText ? "new" : "existing")} values are objects (check value.encoding, outbox.table.expand.json.payload and "
                    + $"{OutboxSettings.PlacementKey})"
            );
        }
    }

    private static int? LocateCanalRow(Partitioner partitioner, JsonElement row) =>
        partitioner switch
        {
            Partitioner.Fixed single => single.Partition,
            Partitioner.ByColumns hashed => hashed.GetPartition(column => row.FindText(column) ?? ""),
            _ => null,
        };

    private int? LocateKey(ExistingRecord record) =>
        record.Key is { } key ? KeyPartitioner.GetPartition(key.Bytes, KeyHash.Murmur2, topic.Partitions) : null;

    private void ComparePartitions(Func<ExistingRecord, int?> locate)
    {
        if (records.Find(record => locate(record) is { } partition && partition != record.Sample.Partition) is { } moved)
        {
            KeyDifferences.Add(
                $"{moved} would be in partition {locate(moved)}, so it was written with another partitioner or partition count"
            );
        }
    }

    private void CompareKeys(RecordSchema schema, Field[] fields, bool isScalar)
    {
        List<RecordPart> keys = [.. records.Select(record => record.Key).OfType<RecordPart>()];
        if (keys is not [var newest, ..])
        {
            return;
        }

        var encoding = settings.Output.KeyEncoding;
        var current = keys.FindAll(key =>
            encoding == RecordEncoding.String
            || ((key.SchemaId, key.SchemaText) == (newest.SchemaId, newest.SchemaText) && key.FieldNames.SequenceEqual(newest.FieldNames))
        );
        if (current.Count < keys.Count)
        {
            Warnings.Add("the keys have several schemas, and only the newest is compared and kept");
        }

        KeyDifferences.AddRange(current.SelectMany(new KeyComparison(settings.Output, schema, fields, isScalar).Compare).Distinct());
        if (
            KeyDifferences.Count == 0
            && newest.Encoding == encoding
            && newest.SchemaText is { } text
            && !newest.Bytes.AsSpan().StartsWith(schema.JsonPrefix)
        )
        {
            Inherited = new(topic.Name, $"{fields[0].Table}", InheritedKeys.GetLayout(schema, encoding), text, newest.SchemaId);
        }
    }

    private void CompareColumns(RowEncoder encoder, ExistingRecord newest)
    {
        var columns = Field.GetImage(encoder.Key.Table);
        if (encoder.Format.Schema is not { } schema)
        {
            CompareNames(newest.Columns, Array.ConvertAll(columns, field => field.Column.Name));
            return;
        }

        var (row, type) = (schema.Root, DeclaredType.From(schema, settings.Output.ValueEncoding));
        if (settings.Format == CaptureFormat.Debezium)
        {
            // Older versions of Debezium lack some fields of the envelope.
            CompareNames([.. newest.Value!.FieldNames.Union(type.FieldNames)], type.FieldNames);
            (row, type) = (row.Fields[1].Schema, type.Fields[1].Type);
        }

        CompareNames(newest.Columns, type.FieldNames);
        foreach (var field in row.Fields.IntersectBy(newest.Columns, field => field.Name))
        {
            var column = Array.Find(columns, each => settings.GetFieldName(each.Column.Name) == field.Name);
            var written = $"{type.Find(field.Name)}";
            var existing = newest.RowType is { } declared ? $"{declared.Find(field.Name)}" : InferType(field, column?.Column);
            if (existing is not null && existing != written)
            {
                ValueDifferences.Add(ColumnDifference.Describe(field.Name, column, existing, written));
            }
        }
    }

    /// <summary>Returns the type of a field's newest value if that is not the capture's type.</summary>
    private string? InferType(ConnectField field, Column? column)
    {
        var value = records.Select(record => record.Row.Find(field.Name)).FirstOrDefault(PlainValues.ShowsType);
        if (!value.HasValue() && column is { Type: ColumnType.Integer, TypeText: "tinyint(1)" })
        {
            Warnings.Add(
                $"{field.Name} is null in the last records; if consumers expect true and false, add it to {TypeAliases.BooleanKey}"
            );
        }

        return PlainValues.FindMismatch(value, field.Schema, column);
    }

    private void CompareNames(string[] existing, string[] written)
    {
        if (string.Join(", ", existing.Except(written)) is { Length: > 0 } removed)
        {
            Warnings.Add($"the newest record has fields that the capture omits: {removed}");
        }

        if (string.Join(", ", written.Except(existing)) is { Length: > 0 } added)
        {
            Warnings.Add($"the capture publishes fields that the newest record lacks: {added}");
        }
    }
}
