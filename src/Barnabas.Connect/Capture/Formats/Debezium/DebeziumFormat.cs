using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>Debezium's envelope for one table. Owned by one encoder, which shares its writer among tables.</summary>
internal sealed class DebeziumFormat : ITableFormat
{
    private readonly Field[] _fields;
    private readonly ColumnWriter _columns;
    private readonly SourceBlock _source;
    private readonly EnvelopeField[] _outer;
    private readonly bool _writesTombstones;

    public DebeziumFormat(CaptureSettings settings, Table table, Field[] fields, ColumnWriter columns)
    {
        _fields = fields;
        _columns = columns;
        _source = new SourceBlock(settings, table.Name);
        _writesTombstones = settings.Output.WritesTombstones;
        _outer = [.. EnvelopeField.Outer, .. EnvelopeField.CreateStatic(settings.Output)];
        var row = ConnectSchema.CreateStruct(settings.GetSchemaName(table.Name, "Value"), columns.Describe(fields)).ToOptional();
        var transaction = ConnectSchema.CreateStruct("event.block", EnvelopeField.Describe(EnvelopeField.Transaction));
        var envelope = ConnectSchema.CreateStruct(
            settings.GetSchemaName(table.Name, "Envelope"),
            [
                ("before", row),
                ("after", row),
                ("source", _source.Schema),
                ("transaction", transaction with { IsOptional = true, Version = 1 }),
                .. EnvelopeField.Describe(_outer),
            ]
        );
        Schema = new RecordSchema(envelope with { Version = 2 }) { LacksColumns = table.Columns.Length == 0 };
    }

    public RecordSchema Schema { get; }

    public void WriteRow(Change change, ChangeKind kind, in RecordTarget target)
    {
        var (writer, fields, e) = (_columns.Data, Schema.Root.Fields, new ChangeEvent(change, kind, target.Output.NowUs));
        writer.Begin(Schema, target.Output);
        writer.BeginStruct(Schema.Root);
        _columns.WriteStruct(writer.BeginField(fields[0]), _fields, e.Before, target.Output);
        _columns.WriteStruct(writer.BeginField(fields[1]), _fields, e.After, target.Output);
        writer.BeginField(fields[2]);
        _source.Write(writer, e);
        writer.WriteNull(writer.BeginField(fields[3]));
        var next = 4;
        foreach (var field in _outer)
        {
            field.Write(writer, writer.BeginField(fields[next++]), e);
        }

        writer.EndStruct();
        target.Write(writer.End());
        if (kind == ChangeKind.Delete && _writesTombstones)
        {
            target.Write(OptionalBytes.Null);
        }
    }
}
