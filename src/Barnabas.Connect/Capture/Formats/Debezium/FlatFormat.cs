using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>The rows of one table without the envelope, as after Debezium's <c>ExtractNewRecordState</c>. Owned by one encoder.</summary>
internal sealed class FlatFormat : ITableFormat
{
    private readonly CaptureSettings _settings;
    private readonly Field[] _fields;
    private readonly RecordWriters _writers;
    private readonly Addition[] _added;
    private readonly Addition[] _headers;

    /// <exception cref="ConnectException">An added field is unknown, or has the name of a column.</exception>
    public FlatFormat(CaptureSettings settings, TableName table, Field[] fields, RecordWriters writers)
    {
        (_settings, _fields, _writers) = (settings, fields, writers);
        var source = SourceBlock.CreateFields(settings, table);
        var deleted = new Addition("__deleted", ConnectSchema.String, (writer, schema, e, _) =>
            writer.Data.WriteString(schema, e.Kind == ChangeKind.Delete ? "true"u8 : "false"u8)
        );
        _added =
        [
            .. Rewrites ? [deleted] : (Addition[])[],
            .. Resolve("flat.add.fields", settings.Output.Flat.Fields, source),
            .. EnvelopeField.CreateStatic(settings.Output).Select(field => AddField(field.Name, field)),
        ];
        _headers = [.. Resolve("flat.add.headers", settings.Output.Flat.Headers, source)];
        Schema = new RecordSchema(
            ConnectSchema.CreateStruct(
                settings.GetSchemaName(table, "Value"),
                [.. writers.Value.Describe(fields), .. _added.Select(added => (added.Name, added.Schema))]
            )
        );
    }

    private delegate void AddedValue(ColumnWriter writer, ConnectSchema schema, ChangeEvent change, IRecordWriter output);

    public RecordSchema Schema { get; }

    private bool Rewrites => _settings.Output.Flat.Deletes is FlatDeletes.Rewrite or FlatDeletes.RewriteWithTombstone;

    public void WriteRow(Change change, ChangeKind kind, in RecordTarget target)
    {
        var e = new ChangeEvent(change, kind, target.Output.NowUs);
        if (kind != ChangeKind.Delete || Rewrites)
        {
            var writer = _writers.Value.Data;
            writer.Begin(Schema, target.Output);
            writer.BeginStruct(Schema.Root);
            _writers.Value.WriteFields(Schema.Root, _fields, (e.After ?? e.Before)!, target.Output);
            for (var i = 0; i < _added.Length; i++)
            {
                _added[i].Write(_writers.Value, writer.BeginField(Schema.Root.Fields[_fields.Length + i]), e, target.Output);
            }

            writer.EndStruct();
            WriteRecord(target, writer.End(), e);
        }

        var hasTombstone = _settings.Output.Flat.Deletes switch
        {
            FlatDeletes.Tombstone => true,
            FlatDeletes.RewriteWithTombstone => _settings.Output.WritesTombstones,
            _ => false,
        };
        if (kind == ChangeKind.Delete && hasTombstone)
        {
            WriteRecord(target, OptionalBytes.Null, e);
        }
    }

    private static Addition AddField(string name, EnvelopeField field) =>
        new(name, field.Schema, (writer, schema, e, _) => field.Write(writer.Data, schema, e));

    private void WriteRecord(in RecordTarget target, OptionalBytes value, ChangeEvent change)
    {
        target.Write(value);
        foreach (var header in _headers)
        {
            _writers.Header.Data.Reset();
            header.Write(_writers.Header, header.Schema, change, target.Output);
            target.Output.AddHeader(header.HeaderName, _writers.Header.Data.End());
        }
    }

    private IEnumerable<Addition> Resolve(string key, IReadOnlyList<AddedField> entries, EnvelopeField[] source)
    {
        foreach (var (path, name) in entries)
        {
            var parts = path.Split('.', 2);
            if (parts is ["before" or "after", var column])
            {
                // The list applies to all tables, and only some have the column.
                if (Array.Find(_fields, field => field.Column.Name == column) is { } field)
                {
                    yield return AddColumn(name, field, isOld: parts[0] == "before");
                }

                continue;
            }

            EnvelopeField[] scope = parts switch
            {
                [_] => [.. EnvelopeField.Outer, .. source, .. EnvelopeField.Transaction],
                ["source", _] => source,
                ["transaction", _] => EnvelopeField.Transaction,
                _ => [],
            };
            var found = Array.Find(scope, field => field.Name == parts[^1])
                ?? throw new ConnectException(
                    $"{key} names {path}, which the envelope does not have. Write op, ts_ms, before.COLUMN, after.COLUMN, or source.FIELD "
                        + $"with one of these fields: {string.Join(", ", source.Select(field => field.Name))}."
                );
            yield return AddField(name, found);
        }
    }

    private Addition AddColumn(string name, Field field, bool isOld) =>
        new(name, _writers.Value.Describe(field.Column), (writer, schema, e, output) =>
        {
            if ((isOld ? e.Before : e.After) is { } row)
            {
                writer.Write(schema, field, row, output);
            }
            else
            {
                writer.Data.WriteNull(schema);
            }
        });

    private sealed class Addition(string name, ConnectSchema schema, AddedValue write)
    {
        public string Name => name;

        public byte[] HeaderName { get; } = Encoding.UTF8.GetBytes(name);

        public ConnectSchema Schema { get; } = schema with { IsOptional = true, Default = null };

        public AddedValue Write => write;
    }
}
