using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Takeover;
using Barnabas.Connect.Tests.Output;

namespace Barnabas.Connect.Tests.Takeover;

/// <summary>Compares a record with a table whose only column is its key. An apostrophe stands for a quotation mark.</summary>
public sealed class ComparisonTests
{
    private const string Typed = "key.encoding=json-with-schema",
        Text = "key.encoding=string",
        Start = "{'schema':{'type':'struct','fields':[{'field':'c','type':",
        End = "}]},'payload':{'c':1}}";

    private static readonly CaptureSettings Settings = new()
    {
        Name = "shop",
        Tables = new TableFilter(".*"),
        Source = SourceUrl.Parse("mariadb://capture@127.0.0.1", null),
    };

    [Theory]
    [InlineData("int", "", "{'c':1}", "")]
    [InlineData("int", "", "{'c': 1}", "other bytes")]
    [InlineData("int", "", "{'c':1,'shard':'a'}", "(c, shard)")]
    [InlineData("int", "", "1", "message.key.columns")]
    [InlineData("int", "", null, "only new records")]
    [InlineData("int", "", Start + "'int32'" + End, "encoding json-with-schema")]
    [InlineData("int", Typed, "{'c':1}", "encoding json,")]
    [InlineData("int", Typed, Start + "'int64','default':0" + End, "")]
    [InlineData("int", Typed, Start + "[7]" + End, "would be int32")]
    [InlineData("int unsigned", Typed, Start + "'int32'" + End, "columns.int32")]
    [InlineData("datetime(6)", Typed, Start + "'int64','name':'io.debezium.time.Timestamp'" + End, "time.precision.mode")]
    [InlineData("timestamp(3)", "", "{'c':'2024-01-01T00:00:00.12Z'}", "2 fractional digits")]
    [InlineData("bigint unsigned", "", "{'c':-1}", "bigint.unsigned.handling.mode")]
    [InlineData("double", "", "{'c':1.9999999999999998E23}", "other bytes")]
    [InlineData("char(9)", "", @"{'c':'é\uD83D\uDE00'}", "")]
    [InlineData("int", Text, "Struct{c=1}", "")]
    [InlineData("int", Text, "Struct{d=1}", "other fields")]
    [InlineData("tinyint(1)", Text, "Struct{c=true}", "columns.boolean")]
    [InlineData("binary(2)", Text, "Struct{c=java.nio.HeapByteBuffer[pos=0 lim=2 cap=2]}", "would be bytes")]
    public void Key_differs_unless_the_capture_can_write_its_bytes(string type, string lines, string? key, string expected) =>
        AssertDifference(expected, Compare(type, Settings.WithOutput(lines), Parse(key), null).KeyDifferences);

    [Theory]
    [InlineData("tinyint(1)", "columns.boolean=.*", "{'c':true}", "")]
    [InlineData("tinyint(4)", "columns.boolean=.*", "{'c':3}", "")]
    [InlineData("tinyint(1)", "columns.boolean=.*", "{'c':1}", "would be boolean")]
    [InlineData("decimal(5,2)", "", "{'c':'BOI='}", "decimal.handling.mode")]
    [InlineData("decimal(5,2)", "decimal.handling.mode=precise", "{'c':'12.50'}", "decimal.handling.mode")]
    [InlineData("datetime(6)", "", "{'c':1700000000000}", "in milliseconds")]
    [InlineData("datetime(6)", "time.precision.mode=connect", "{'c':1700000000000000}", "in microseconds")]
    [InlineData("hstore", "", "{'c':'{}'}", "is JSON")]
    [InlineData("double", "value.encoding=json-with-schema", Start + "'float'" + End, "columns.float")]
    [InlineData("int", "", Start + "'int32'" + End, "value.encoding is json")]
    [InlineData("int", "format=debezium", "{'c':1}", "format flat")]
    public void Value_differs_unless_it_has_the_type_of_its_column(string type, string lines, string value, string expected) =>
        AssertDifference(expected, Compare(type, Settings.WithOutput($"format=flat {lines}"), null, Parse(value)).ValueDifferences);

    [Theory]
    [InlineData("{'type':'int','connect.type':'int16'}", "", "")]
    [InlineData("['null',{'type':'int','connect.type':'int16'}]", "optional", "")]
    [InlineData("'boolean'", "columns.boolean", "columns.boolean")]
    public void Avro_is_compared_by_its_registered_schema(string type, string key, string value)
    {
        var row = $"{{'type':'record','name':'Value','fields':[{{'name':'c','type':{type}}}]}}";
        var envelope =
            $"{{'type':'record','fields':[{{'name':'before','type':['null',{row}]}},{{'name':'after','type':['null','Value']}},"
            + "{'name':'source','type':'int'},{'name':'op','type':'string'}]}";
        static RecordPart Create(string schema) => Parse("\0\0\0\0\0")! with { Type = DeclaredType.FromAvro(schema.Replace('\'', '"')) };
        var settings = Settings.WithOutput("key.encoding=avro value.encoding=avro registry.url=http://localhost:1");
        var comparison = Compare("tinyint(1)", settings, Create(row), Create(envelope));
        AssertDifference(key, comparison.KeyDifferences);
        AssertDifference(value, comparison.ValueDifferences);
    }

    [Fact]
    public void Key_of_another_partitioner_differs() =>
        AssertDifference("another partitioner", Compare("int", Settings, Parse("{'c':1}"), null, partitions: 1000).KeyDifferences);

    [Theory]
    [InlineData("0", ""), InlineData("1", "would be in partition 1")]
    public void Row_of_Canal_is_compared_by_its_hash(string id, string expected)
    {
        var routing = new CanalRouting
        {
            PartitionsNum = 3,
            PartitionHash = ".*:$pk$",
            DatabaseHash = false,
        };
        var value = Parse($"{{'data':[{{'c':'{id}'}}],'isDdl':false}}");
        AssertDifference(
            expected,
            Compare("int", Settings with { Format = CaptureFormat.Canal, Canal = routing }, null, value, 3).KeyDifferences
        );
    }

    [Fact]
    public void Unsigned_value_beyond_int32_is_rejected_instead_of_overflowing()
    {
        var settings = Settings.WithOutput("columns.int32=.*");
        var field = new Field(settings.Output.Aliases.Apply(CreateTable("int unsigned")), 0);
        var (writer, row) = (new ColumnWriter(settings, RecordEncoding.Avro), new Row());
        row.Reset(1);
        row.SetInteger(0, 1L << 31);
        Assert.Contains("columns.int32", new DebeziumValues(writer.Data).Write(writer.Describe(field.Column), field.Column, row, 0));
    }

    // After another result, a capture would ignore its stored schemas, and its keys would move.
    [Fact]
    public void Stored_layout_of_a_key_is_stable()
    {
        var encoder = (RowEncoder)new ChangeEncoder(Settings).GetEncoder(CreateTable("enum('a')"));
        Assert.Equal("Avro eeb026b8cc95ed7a", InheritedKeys.GetLayout(encoder.Key.Schema, RecordEncoding.Avro));
    }

    private static void AssertDifference(string expected, List<string> differences)
    {
        Assert.Contains(expected, string.Concat(differences));
        Assert.Empty(differences.Skip(expected == "" ? 0 : 1));
    }

    private static RecordPart? Parse(string? text) =>
        RecordPart.Parse(text is null ? null : Encoding.UTF8.GetBytes(text.Replace('\'', '"')));

    private static Table CreateTable(string type) =>
        new(
            new("db", "t"),
            [new ColumnDefinition("c", type, type == "binary(2)" ? null : "utf8mb4_bin", IsNullable: false).ToColumn()],
            [0]
        );

    private static TableComparison Compare(string type, CaptureSettings settings, RecordPart? key, RecordPart? value, int partitions = 1)
    {
        var record = new ExistingRecord(new SampledRecord(0, 0, default, key?.Bytes, value?.Bytes, []), key, value);
        var comparison = new TableComparison(settings, new TopicLayout("t", partitions, IsCompacted: false), [record]);
        comparison.CompareRows((RowEncoder)new ChangeEncoder(settings).GetEncoder(CreateTable(type)));
        return comparison;
    }
}
