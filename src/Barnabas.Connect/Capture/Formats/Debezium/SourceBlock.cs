using System.Reflection;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>Writes the <c>source</c> block of one table's records, with the fields in Debezium's order. Immutable.</summary>
internal sealed class SourceBlock
{
    private static readonly string Version = typeof(SourceBlock)
        .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion
        ?? "0";

    private readonly bool _isPostgreSql;
    private readonly byte[] _start;
    private readonly byte[] _database;
    private readonly byte[] _table;

    public SourceBlock(CaptureSettings settings, TableName table)
    {
        _isPostgreSql = settings.Source.Kind == SourceKind.PostgreSql;
        var connector = settings.Source.Kind.ToString().ToLowerInvariant();
        var name = table.Name.Length == 0 ? "null" : JsonText.Quote(table.Name);
        _start = Encoding.UTF8.GetBytes(
            $"{{\"version\":\"{Version}\",\"connector\":\"{connector}\",\"name\":{JsonText.Quote(settings.Name)},\"ts_ms\":"
        );
        _database = Encoding.UTF8.GetBytes($",\"db\":{JsonText.Quote(settings.Source.Database ?? table.Schema)},\"sequence\":");
        _table = Encoding.UTF8.GetBytes(
            _isPostgreSql ? $",\"schema\":{JsonText.Quote(table.Schema)},\"table\":{name},\"txId\":" : $",\"table\":{name},\"server_id\":"
        );
    }

    /// <summary>Writes the properties <c>ts_us</c> and <c>ts_ns</c>, each after a comma.</summary>
    public static void WriteFineTimes(ByteWriter json, long microseconds)
    {
        json.WriteSpan(",\"ts_us\":"u8);
        json.WriteNumber(microseconds);
        json.WriteSpan(",\"ts_ns\":"u8);
        json.WriteNumber(microseconds * 1000);
    }

    public void Write(ByteWriter json, Change change)
    {
        json.WriteSpan(_start);
        json.WriteNumber(change.TimestampUs / 1000);
        json.WriteSpan(change.Kind == ChangeKind.Read ? ",\"snapshot\":\"true\""u8 : ",\"snapshot\":\"false\""u8);
        json.WriteSpan(_database);
        WriteSequence(json, change);
        WriteFineTimes(json, change.TimestampUs);
        json.WriteSpan(_table);
        if (_isPostgreSql)
        {
            json.WriteNumberOrNull(change.TransactionId);
            json.WriteSpan(",\"lsn\":"u8);
            json.WriteNumber(change.Lsn);
            json.WriteSpan(",\"xmin\":null}"u8);
            return;
        }

        json.WriteNumber(change.ServerId);
        json.WriteSpan(",\"gtid\":"u8);
        json.WriteJsonString(change.Gtid);
        json.WriteSpan(",\"file\":"u8);
        json.WriteJsonString(change.File ?? "");
        json.WriteSpan(",\"pos\":"u8);
        json.WriteNumber(change.FilePosition);
        json.WriteSpan(",\"row\":"u8);
        json.WriteNumber(change.RowIndex);
        json.WriteSpan(",\"thread\":"u8);
        json.WriteNumberOrNull(change.Thread);
        json.WriteSpan(",\"query\":null}"u8);
    }

    // PostgreSQL's sequence is a string that contains a JSON array of two strings.
    private void WriteSequence(ByteWriter json, Change change)
    {
        if (!_isPostgreSql)
        {
            json.WriteSpan("null"u8);
            return;
        }

        if (change.LastCommitLsn is { } commit)
        {
            json.WriteSpan("\"[\\\""u8);
            json.WriteNumber(commit);
            json.WriteSpan("\\\",\\\""u8);
        }
        else
        {
            json.WriteSpan("\"[null,\\\""u8);
        }

        json.WriteNumber(change.Lsn);
        json.WriteSpan("\\\"]\""u8);
    }
}
