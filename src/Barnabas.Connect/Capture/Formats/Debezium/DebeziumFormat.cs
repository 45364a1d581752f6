using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>Debezium's envelope for one table. Owned by one encoder, which shares its buffer among tables.</summary>
internal sealed class DebeziumFormat(CaptureSettings settings, TableName table, DebeziumValues values, ByteWriter json) : ITableFormat
{
    private readonly SourceBlock _source = new(settings, table);

    /// <summary>Writes a key or a row image.</summary>
    public static void WriteObject(ByteWriter json, DebeziumValues values, Field[] fields, Row? row)
    {
        if (row is null)
        {
            json.WriteSpan("null"u8);
            return;
        }

        json.WriteAscii('{');
        foreach (var field in fields)
        {
            json.WriteSpan(field.Name);
            values.Write(json, field.Column, row, field.Slot);
            json.WriteAscii(',');
        }

        json.CloseObject();
    }

    public void WriteRow(Change change, ChangeKind kind, Field[] fields, in RecordTarget target)
    {
        json.WriteSpan("{\"before\":"u8);
        WriteObject(json, values, fields, kind is ChangeKind.Update or ChangeKind.Delete ? change.Before : null);
        json.WriteSpan(",\"after\":"u8);
        WriteObject(json, values, fields, kind is ChangeKind.Delete or ChangeKind.Truncate ? null : change.After);
        json.WriteSpan(",\"source\":"u8);
        _source.Write(json, change);
        json.WriteSpan(",\"transaction\":null,\"op\":\""u8);
        json.WriteAscii(
            kind switch
            {
                ChangeKind.Read => 'r',
                ChangeKind.Insert => 'c',
                ChangeKind.Update => 'u',
                ChangeKind.Delete => 'd',
                _ => 't',
            }
        );
        json.WriteSpan("\",\"ts_ms\":"u8);
        json.WriteNumber(target.Output.NowUs / 1000);
        SourceBlock.WriteFineTimes(json, target.Output.NowUs);
        json.WriteAscii('}');
        target.Output.Write(target.Partition, target.Key, json.Written, target.HeaderName, target.HeaderValue);
        json.Reset();
        if (kind == ChangeKind.Delete)
        {
            target.Output.Write(target.Partition, target.Key, default, target.HeaderName, target.HeaderValue);
        }
    }

    public void WriteStatement(Change change, in RecordTarget target)
    {
        if (change.Kind == ChangeKind.Truncate)
        {
            WriteRow(change, ChangeKind.Truncate, [], target);
            return;
        }

        var database = $"\"databaseName\":{JsonText.Quote(table.Schema)}";
        json.WriteSpan("{\"source\":"u8);
        _source.Write(json, change);
        json.WriteSpan(",\"ts_ms\":"u8);
        json.WriteNumber(target.Output.NowUs / 1000);
        json.WriteUtf8($",{database},\"schemaName\":null,\"ddl\":");
        json.WriteJsonString(change.Sql);
        json.WriteSpan(",\"tableChanges\":[]}"u8);
        target.Output.Write(target.Partition, Encoding.UTF8.GetBytes($"{{{database}}}"), json.Written);
        json.Reset();
    }
}
