using System.Globalization;
using System.Reflection;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;
using static Barnabas.Connect.Capture.Formats.Debezium.EnvelopeField;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>
/// Writes the <c>source</c> block of one table's records. It encodes the constant fields once, and most others once for consecutive rows
/// with the same origin. Owned by one encoder.
/// </summary>
internal sealed class SourceBlock
{
    private static readonly string Version = typeof(SourceBlock)
        .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion
        ?? "0";

    private static readonly ConnectSchema Text = ConnectSchema.String,
        OptionalText = Text.ToOptional(),
        Number = ConnectSchema.Int64,
        OptionalNumber = Number.ToOptional(),
        Snapshot =
            ColumnSchemas.CreateEnum([
                "true",
                "first",
                "first_in_data_collection",
                "last_in_data_collection",
                "last",
                "false",
                "incremental",
            ]) with
            {
                IsOptional = true,
                Default = "\"false\"",
            };

    private readonly List<(byte[] Constants, ConnectField Declared, EnvelopeField Field)> _steps = [];
    private readonly byte[] _end;

    // The block of the last origin without the fields of a row, and the positions of those.
    private readonly DataWriter _template;
    private readonly List<(int Position, ConnectField Declared, EnvelopeValue Write)> _gaps = [];
    private Origin? _origin;

    public SourceBlock(CaptureSettings settings, TableName table)
    {
        var fields = CreateFields(settings, table);
        Schema = ConnectSchema.CreateStruct($"io.debezium.connector.{settings.GetConnector()}.Source", Describe(fields)) with
        {
            Version = 1,
        };
        var writer = _template = DataWriter.Create(settings.Output.ValueEncoding);
        writer.BeginStruct(Schema);
        foreach (var (field, declared) in fields.Zip(Schema.Fields))
        {
            if (field.Scope == FieldScope.Table)
            {
                field.Write(writer, writer.BeginField(declared), default);
            }
            else
            {
                _steps.Add((writer.Buffer.Written.ToArray(), declared, field));
                writer.Reset();
            }
        }

        writer.EndStruct();
        _end = writer.Buffer.Written.ToArray();
    }

    public ConnectSchema Schema { get; }

    /// <summary>Returns the fields in Debezium's order.</summary>
    public static EnvelopeField[] CreateFields(CaptureSettings settings, TableName table)
    {
        var isPostgreSql = settings.Source.Kind == SourceKind.PostgreSql;
        return
        [
            CreateConstant("version", Text, Version),
            CreateConstant("connector", Text, settings.GetConnector()),
            CreateConstant("name", Text, settings.Name),
            new("ts_ms", Number, (writer, schema, in e) => writer.WriteInteger(schema, e.Change.TimestampUs / 1000)),
            new("snapshot", Snapshot, (writer, schema, in e) =>
                writer.WriteString(schema, e.Kind == ChangeKind.Read ? "true"u8 : "false"u8)
            ),
            CreateConstant("db", Text, settings.Source.Database ?? table.Schema),
            isPostgreSql ? new("sequence", OptionalText, WriteSequence, FieldScope.Row) : CreateConstant("sequence", OptionalText, null),
            new("ts_us", OptionalNumber, (writer, schema, in e) => writer.WriteInteger(schema, e.Change.TimestampUs)),
            new("ts_ns", OptionalNumber, (writer, schema, in e) => writer.WriteInteger(schema, e.Change.TimestampUs * 1000)),
            .. isPostgreSql ? CreateWalFields(table) : CreateBinlogFields(table),
        ];
    }

    public void Write(DataWriter writer, in ChangeEvent change)
    {
        var origin = Origin.From(change);
        if (origin != _origin)
        {
            UpdateTemplate(change);
            _origin = origin;
        }

        var template = _template.Buffer.Written;
        var start = 0;
        foreach (var (position, declared, write) in _gaps)
        {
            writer.Buffer.WriteSpan(template[start..position]);
            write(writer, writer.BeginField(declared), change);
            start = position;
        }

        writer.Buffer.WriteSpan(template[start..]);
    }

    private void UpdateTemplate(in ChangeEvent change)
    {
        _origin = null;
        _template.Reset();
        _gaps.Clear();
        foreach (var (constants, declared, field) in _steps)
        {
            _template.Buffer.WriteSpan(constants);
            if (field.Scope == FieldScope.Row)
            {
                _gaps.Add((_template.Buffer.Length, declared, field.Write));
            }
            else
            {
                field.Write(_template, _template.BeginField(declared), change);
            }
        }

        _template.Buffer.WriteSpan(_end);
    }

    private static EnvelopeField[] CreateWalFields(TableName table) =>
        [
            CreateConstant("schema", Text, table.Schema),
            CreateConstant("table", Text, table.Name),
            new("txId", OptionalNumber, (writer, schema, in e) => writer.WriteIntegerOrNull(schema, e.Change.TransactionId)),
            new("lsn", OptionalNumber, (writer, schema, in e) => writer.WriteInteger(schema, (long)e.Change.Lsn), FieldScope.Row),
            CreateConstant("xmin", OptionalNumber, null),
        ];

    private static EnvelopeField[] CreateBinlogFields(TableName table) =>
        [
            CreateConstant("table", OptionalText, table.Name.Length == 0 ? null : table.Name),
            new("server_id", Number, (writer, schema, in e) => writer.WriteInteger(schema, e.Change.ServerId)),
            new("gtid", OptionalText, (writer, schema, in e) => writer.WriteStringOrNull(schema, e.Change.Gtid)),
            new("file", Text, (writer, schema, in e) => writer.WriteStringOrNull(schema, e.Change.File ?? "")),
            new("pos", Number, (writer, schema, in e) => writer.WriteInteger(schema, e.Change.FilePosition)),
            new("row", ConnectSchema.Int32, (writer, schema, in e) => writer.WriteInteger(schema, e.Change.RowIndex), FieldScope.Row),
            new("thread", OptionalNumber, (writer, schema, in e) => writer.WriteIntegerOrNull(schema, e.Change.Thread)),
            CreateConstant("query", OptionalText, null),
        ];

    // PostgreSQL's sequence is a string that contains a JSON array of two strings.
    private static void WriteSequence(DataWriter writer, ConnectSchema schema, in ChangeEvent e)
    {
        Span<byte> text = stackalloc byte[48];
        var start = e.Change.LastCommitLsn is null ? "[null,\""u8 : "[\""u8;
        start.CopyTo(text);
        var length = start.Length;
        if (e.Change.LastCommitLsn is { } commit)
        {
            length += Append(text[length..], commit, "\",\""u8);
        }

        writer.WriteString(schema, text[..(length + Append(text[length..], e.Change.Lsn, "\"]"u8))]);

        static int Append(Span<byte> rest, ulong lsn, ReadOnlySpan<byte> suffix)
        {
            lsn.TryFormat(rest, out var digits, default, CultureInfo.InvariantCulture);
            suffix.CopyTo(rest[digits..]);
            return digits + suffix.Length;
        }
    }

    /// <summary>The values on which the cached fields depend.</summary>
    private readonly record struct Origin(
        long TimestampUs,
        long FilePosition,
        long? TransactionId,
        bool IsSnapshot,
        long ServerId,
        string? Gtid,
        string? File,
        long? Thread
    )
    {
        public static Origin From(in ChangeEvent e)
        {
            var change = e.Change;
            return new(
                change.TimestampUs,
                change.FilePosition,
                change.TransactionId,
                e.Kind == ChangeKind.Read,
                change.ServerId,
                change.Gtid,
                change.File,
                change.Thread
            );
        }
    }
}
