using System.Text.Json.Nodes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Formats.EncoderRig;

namespace Barnabas.Connect.Tests.Formats;

/// <summary>Checks the records that each kind of change becomes.</summary>
public sealed class MessageTests
{
    private static readonly Change Payment = Create(ChangeKind.Update, Orders, [42, "new"], [42, "paid"]);
    private static readonly Table NoColumns = new(Orders.Name, [], []);

    [Fact]
    public void Update_is_rendered_as_the_manual_shows()
    {
        var envelope = Assert.Single(new EncoderRig(Debezium).Encode(Payment));
        var flat = Assert.Single(new EncoderRig(Canal).Encode(Payment));

        Assert.Equal(("""{"id":42}""", Compact(Snippets.With("docs/capture/formats.md", "\"before\""))), (envelope.Key, envelope.Value));
        Assert.Equal((null, Compact(Snippets.With("docs/capture/formats.md", "\"pkNames\""))), (flat.Key, flat.Value));
        Assert.Equal(envelope.Partition, flat.Partition);

        static string Compact(string json) => JsonNode.Parse(json)!.ToJsonString();
    }

    [Fact]
    public void Key_change_is_a_delete_a_tombstone_and_an_insert_with_the_other_key()
    {
        var rig = new EncoderRig(Debezium);
        var records = rig.Encode(Create(ChangeKind.Update, Orders, [1, "a"], [2, "b"]));
        var (from, to) = (rig.Encode(Insert(Orders, 1, ""))[0].Partition, rig.Encode(Insert(Orders, 2, ""))[0].Partition);

        Assert.NotEqual(from, to);
        Assert.Equal(
            [
                new(from, """{"id":1}""", """["d",{"id":1,"status":"a"},null]""", """__debezium.newkey={"id":2}"""),
                new(from, """{"id":1}""", null, """__debezium.newkey={"id":2}"""),
                new Encoded(to, """{"id":2}""", """["c",null,{"id":2,"status":"b"}]""", """__debezium.oldkey={"id":1}"""),
            ],
            records.Select(record => record with { Value = Pick(record, "op", "before", "after") })
        );
    }

    [Fact]
    public void Key_change_in_the_Canal_format_is_split_only_if_the_partition_changes()
    {
        var rig = new EncoderRig(
            Canal with
            {
                Canal = new CanalRouting { PartitionsNum = 6, PartitionHash = "shop.orders:id" },
            }
        );
        var moved = rig.Encode(Create(ChangeKind.Update, Orders, [42, "a"], [43, "a"]));
        var stayed = new EncoderRig(Canal with { Canal = new CanalRouting { Topic = "all" } }).Encode(
            Create(ChangeKind.Update, Orders, [42, "a"], [43, "a"])
        );

        Assert.Equal(
            [
                new(4, null, """["DELETE",7,[{"id":"42","status":"a"}],null]""", """__debezium.newkey={"id":43}"""),
                new(5, null, """["INSERT",8,[{"id":"43","status":"a"}],null]""", """__debezium.oldkey={"id":42}"""),
                new Encoded(0, null, """["UPDATE",7,[{"id":"43","status":"a"}],[{"id":"42"}]]""", null),
            ],
            moved.Concat(stayed).Select(record => record with { Value = Pick(record, "type", "id", "data", "old") })
        );
    }

    [Fact]
    public void Update_without_the_old_key_is_not_a_key_change()
    {
        foreach (var before in new object?[]?[] { null, [ValueKind.Absent, "a"] })
        {
            var change = Create(ChangeKind.Update, Orders, before, [1, "a"]);
            Assert.Equal("""["u"]""", Pick(Assert.Single(new EncoderRig(Debezium).Encode(change)), "op"));
            Assert.Equal("[[{}]]", Pick(Assert.Single(new EncoderRig(Canal).Encode(change)), "old"));
        }
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "{}")]
    public void Truncation_goes_to_every_partition(bool isCompacted, string? key) =>
        Assert.Equal(
            Enumerable.Range(0, 6).Select(partition => new Encoded(partition, key, """["t",null,null]""", null)),
            new EncoderRig(Debezium)
                .Encode(Create(ChangeKind.Truncate, NoColumns), isCompacted: isCompacted)
                .Select(record => record with { Value = Pick(record, "op", "before", "after") })
        );

    [Fact]
    public void Truncation_without_text_gets_a_quoted_statement_in_the_Canal_format() =>
        Assert.Equal(
            "TRUNCATE TABLE `a``b`.`c`",
            (string?)
                JsonNode.Parse(
                    Assert.Single(new EncoderRig(Canal).Encode(Create(ChangeKind.Truncate, new Table(new("a`b", "c"), [], [])))).Value!
                )!["sql"]
        );

    [Fact]
    public void Every_kind_of_DDL_has_its_Canal_type_and_goes_to_the_topic_of_the_capture()
    {
        string[] types = ["QUERY", "CREATE", "ALTER", "ERASE", "RENAME", "CINDEX", "DINDEX"];
        var (debezium, canal) = (new EncoderRig(Debezium), new EncoderRig(Canal));
        foreach (var kind in Enum.GetValues<DdlKind>())
        {
            var change = Create(ChangeKind.Ddl, NoColumns);
            (change.Ddl, change.Sql) = (kind, "text");
            var record = Assert.Single(debezium.Encode(change));

            Assert.Equal($"""["{types[(int)kind]}",true,"text",null]""", Pick(canal.Encode(change)[0], "type", "isDdl", "sql", "data"));
            Assert.Equal(("""{"databaseName":"shop"}""", """["shop","text"]"""), (record.Key, Pick(record, "databaseName", "ddl")));
            Assert.Equal(("shop", "shop"), (debezium.Encoder.Route(change)?.Name, canal.Encoder.Route(change)?.Name));
        }
    }

    [Fact]
    public void Excluded_column_appears_only_in_the_key()
    {
        var table = new Table(Orders.Name, [Id with { IsExcluded = true }, Status, Status with { Name = "pin", IsExcluded = true }], [0]);
        var change = Create(ChangeKind.Update, table, [1, "a", "x"], [1, "b", "y"]);
        var record = new EncoderRig(Debezium).Encode(change)[0];

        Assert.Equal(("""{"id":1}""", """[{"status":"a"},{"status":"b"}]"""), (record.Key, Pick(record, "before", "after")));
        Assert.Equal(
            """[[{"status":"b"}],[{"status":"a"}],{"status":12},{"status":"varchar(16)"}]""",
            Pick(new EncoderRig(Canal).Encode(change)[0], "data", "old", "sqlType", "mysqlType")
        );
    }

    [Fact]
    public void Key_only_record_has_the_key_columns_and_the_partition_of_the_full_record()
    {
        var routing = new CanalRouting { PartitionsNum = 6, PartitionHash = "shop.orders:status" };
        var canal = new EncoderRig(Canal with { Canal = routing });
        var flat = canal.Encode(Payment, keyOnly: true)[0];

        Assert.Equal("""[{"id":42},{"id":42}]""", Pick(new EncoderRig(Debezium).Encode(Payment, keyOnly: true)[0], "before", "after"));
        Assert.Equal(("""[[{"id":"42"}],[{}]]""", canal.Encode(Payment)[0].Partition), (Pick(flat, "data", "old"), flat.Partition));
        Assert.Equal("""{"id":42}""", canal.Encoder.DescribeKey(Payment));
    }

    [Fact]
    public void Names_are_escaped_and_the_key_is_in_key_order()
    {
        var table = new Table(new TableName("a\"", "b\\"), [Id with { Name = "\"\n" }, Status], [1, 0]);
        var record = new EncoderRig(Debezium with { Source = Debezium.Source with { Kind = SourceKind.MySql } }).Encode(
            Insert(table, 1, "😀😀x")
        )[0];
        var source = JsonNode.Parse(record.Value!)!["source"]!;
        var flat = JsonNode.Parse(new EncoderRig(Canal).Encode(Insert(table, 1, "x"))[0].Value!)!;

        Assert.Equal("""{"status":"\uD83D\uDE00\uD83D\uDE00x","\"\n":1}""", record.Key);
        Assert.Equal("mysql a\" b\\", $"{source["connector"]} {source["db"]} {source["table"]}");
        Assert.Equal("a\" b\\ \"\n", $"{flat["database"]} {flat["table"]} {flat["pkNames"]![0]}");
    }

    private static string? Pick(Encoded record, params string[] names) =>
        record.Value is null
            ? null
            : $"[{string.Join(',', names.Select(name => JsonNode.Parse(record.Value)![name]?.ToJsonString() ?? "null"))}]";
}
