using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>Debezium's record of a DDL statement. Owned by one encoder.</summary>
internal sealed class DdlFormat(CaptureSettings settings, DataWriter key, DataWriter value)
{
    private static readonly ConnectSchema Text = ConnectSchema.String,
        OptionalText = Text.ToOptional(),
        OptionalTexts = ConnectSchema.CreateArray(Text).ToOptional(),
        OptionalNumber = ConnectSchema.Int32.ToOptional(),
        OptionalFlag = ConnectSchema.Boolean.ToOptional();

    public RecordSchema KeySchema =>
        field ??= new(CreateStruct($"{settings.GetConnector()}.SchemaChangeKey", ("databaseName", Text)), isKey: true);

    public RecordSchema ValueSchema =>
        field ??= new(
            CreateStruct(
                $"{settings.GetConnector()}.SchemaChangeValue",
                [
                    ("source", new SourceBlock(settings, new TableName("", "")).Schema),
                    ("ts_ms", ConnectSchema.Int64),
                    ("databaseName", OptionalText),
                    ("schemaName", OptionalText),
                    ("ddl", OptionalText),
                    ("tableChanges", ConnectSchema.CreateArray(CreateTableChange())),
                    .. EnvelopeField.Describe(EnvelopeField.CreateStatic(settings.Output)),
                ]
            )
        );

    public void Write(Change change, IRecordWriter output)
    {
        var (database, fields) = (change.Table.Name.Schema, ValueSchema.Root.Fields);
        key.Begin(KeySchema, output);
        key.BeginStruct(KeySchema.Root);
        key.WriteStringOrNull(key.BeginField(KeySchema.Root.Fields[0]), database);
        key.EndStruct();

        value.Begin(ValueSchema, output);
        value.BeginStruct(ValueSchema.Root);
        value.BeginField(fields[0]);
        new SourceBlock(settings, change.Table.Name).Write(value, new ChangeEvent(change, change.Kind, output.NowUs));
        value.WriteInteger(value.BeginField(fields[1]), output.NowUs / 1000);
        value.WriteStringOrNull(value.BeginField(fields[2]), database);
        value.WriteNull(value.BeginField(fields[3]));
        value.WriteStringOrNull(value.BeginField(fields[4]), change.Sql);
        value.BeginArray(value.BeginField(fields[5]), 0);
        value.EndArray();
        foreach (var (field, constant) in fields[6..].Zip(settings.Output.StaticFields))
        {
            value.WriteStringOrNull(value.BeginField(field), constant.Text);
        }

        value.EndStruct();
        output.Write(0, key.End(), value.End());
    }

    // The array is always empty, but a subject that Debezium has used accepts only a compatible schema.
    private static ConnectSchema CreateTableChange()
    {
        var column = CreateStruct(
            "schema.Column",
            ("name", Text),
            ("jdbcType", ConnectSchema.Int32),
            ("nativeType", OptionalNumber),
            ("typeName", Text),
            ("typeExpression", OptionalText),
            ("charsetName", OptionalText),
            ("length", OptionalNumber),
            ("scale", OptionalNumber),
            ("position", ConnectSchema.Int32),
            ("optional", OptionalFlag),
            ("autoIncremented", OptionalFlag),
            ("generated", OptionalFlag),
            ("comment", OptionalText),
            ("defaultValueExpression", OptionalText),
            ("enumValues", OptionalTexts)
        );
        var table = CreateStruct(
            "schema.Table",
            ("defaultCharsetName", OptionalText),
            ("primaryKeyColumnNames", OptionalTexts),
            ("columns", ConnectSchema.CreateArray(column)),
            ("comment", OptionalText)
        );
        return CreateStruct("schema.Change", ("type", Text), ("id", Text), ("table", table.ToOptional()));
    }

    private static ConnectSchema CreateStruct(string name, params (string, ConnectSchema)[] fields) =>
        ConnectSchema.CreateStruct($"io.debezium.connector.{name}", fields) with
        {
            Version = 1,
        };
}
