using System.IO.Hashing;
using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>The key of a table's records: its primary key, or the columns of <c>message.key.columns</c>. Owned by one encoder.</summary>
internal sealed class RecordKey
{
    private readonly RecordWriters _writers;
    private readonly Field[] _outsidePrimaryKey;

    /// <exception cref="ConnectException">A column of the key is missing or excluded.</exception>
    public RecordKey(CaptureSettings settings, Table table, RecordWriters writers, InheritedKeys inherited, string topic)
    {
        _writers = writers;
        Table = new Table(table.Name, table.Columns, SelectColumns(settings, table));
        Fields = Array.ConvertAll(Table.Key, slot => new Field(table, slot));
        _outsidePrimaryKey = Array.FindAll(Fields, field => !table.Key.Contains(field.Slot));
        Schema = new(ConnectSchema.CreateStruct(settings.GetSchemaName(table.Name, "Key"), writers.Key.Describe(Fields)), isKey: true);
        Schema = inherited.Find(table.Name, Schema).GetValueOrDefault(topic, Schema);
        Definition = Table.KeyDefinition + (Fields.Length == 0 ? "" : DescribeEncoding(settings));
    }

    /// <summary>The table, with this key in place of its primary key.</summary>
    public Table Table { get; }

    public Field[] Fields { get; }

    public RecordSchema Schema { get; }

    /// <summary>A text that changes if the same row would get a key with other bytes.</summary>
    public string Definition { get; }

    /// <summary>Returns the key of a row, which is valid until the next call, or null for a table without a key.</summary>
    /// <exception cref="ConnectException">The row lacks a value of the key.</exception>
    public OptionalBytes Write(Row row, IRecordWriter output)
    {
        if (Fields.Length == 0)
        {
            return OptionalBytes.Null;
        }

        foreach (var field in _outsidePrimaryKey)
        {
            if (row.GetKind(field.Slot) is ValueKind.Absent or ValueKind.Unavailable)
            {
                throw new ConnectException(
                    $"A change of {Table.Name} lacks the column {field.Column.Name}, which message.key.columns needs. Remove the entry, "
                        + "or set REPLICA IDENTITY FULL on the table and run barnabas capture reset --to snapshot."
                );
            }
        }

        _writers.Key.Data.Begin(Schema, output);
        _writers.Key.WriteStruct(Schema.Root, Fields, row, output);
        return _writers.Key.Data.End();
    }

    /// <summary>Returns the key as JSON without a schema, which is valid until the next call.</summary>
    public ReadOnlySpan<byte> WriteJson(Row row)
    {
        _writers.JsonKey.Data.Reset();
        _writers.JsonKey.WriteStruct(Schema.Root, Fields, row, null);
        return _writers.JsonKey.Data.End().Span;
    }

    public bool IsChangedBy(Change change)
    {
        if (change is not { Before: { } before, After: { } after })
        {
            return false;
        }

        foreach (var slot in Table.Key)
        {
            if (before.GetKind(slot) != ValueKind.Absent && !before.ValueEquals(slot, after, slot))
            {
                return true;
            }
        }

        return false;
    }

    private static int[] SelectColumns(CaptureSettings settings, Table table)
    {
        List<int> key = [];
        var entries = settings.Output.CustomKeys.Where(entry => entry.Tables.IsMatch(table.Name.ToString()));
        foreach (var pattern in entries.SelectMany(entry => entry.Columns))
        {
            var slots = Enumerable.Range(0, table.Columns.Length).Where(slot => pattern.IsMatch(table.Columns[slot].Name)).ToList();
            if (slots.Count == 0 || slots.Except(table.Key).Any(slot => table.Columns[slot].IsExcluded))
            {
                throw new ConnectException(
                    $"message.key.columns names {pattern.Text}, which is {(slots.Count == 0 ? "not a" : "an excluded")} column of "
                        + $"{table.Name}. Choose from: {string.Join(", ", Field.GetImage(table).Select(field => field.Column.Name))}."
                );
            }

            key.AddRange(slots);
        }

        return key.Count == 0 ? table.Key : [.. key.Distinct()];
    }

    // The text is empty for the keys of the default settings, whose stored definitions have only the columns.
    private string DescribeEncoding(CaptureSettings settings)
    {
        var encoding = settings.Output.KeyEncoding;
        if (_writers.Key.Data.IsTyped)
        {
            return $"; {encoding} {XxHash3.HashToUInt64(Schema.JsonPrefix):x}";
        }

        var usual = new ColumnWriter(settings with { Output = new() }, encoding).Describe(Fields);
        var text = new StringBuilder(encoding == RecordEncoding.Json ? "" : $"; {encoding}");
        foreach (var (field, (name, schema)) in Schema.Root.Fields.Zip(usual))
        {
            text.Append(field.Name == name && field.Schema.Name == schema.Name ? "" : $"; {field.Name} {field.Schema.Name}");
        }

        return text.ToString();
    }
}
