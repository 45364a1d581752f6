using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Tests.Databases;
using Barnabas.Connect.Tests.Output;
using Barnabas.Connect.Tests.Pipeline;
using Barnabas.Embedded.Registry;

namespace Barnabas.Connect.Tests.Takeover;

/// <summary>Starts captures on topics that already have records. In a record, an apostrophe stands for a quotation mark.</summary>
[Trait("Category", "Slow")]
[Collection(PostgreSql.TestDatabase.Collection)]
public sealed class FirstRunTests : IAsyncDisposable
{
    private const string Table = "CREATE TABLE t (id bigint PRIMARY KEY, paid boolean);",
        Outbox = "CREATE TABLE box (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload text);",
        Typed = "key.encoding=json-with-schema",
        Row = "{'after':{'id':1,'paid':null},'source':{},'op':'c'}",
        Key = "{'schema':{'type':'struct','fields':[{'type':'int64','optional':false,'doc':'order id','field':'id'}]},'payload':{'id':1}}";

    private LiveCapture _capture = null!;

    private string Topic => _capture.GetTopic("t");

    public ValueTask DisposeAsync() => _capture?.DisposeAsync() ?? default;

    [Theory]
    [MemberData(nameof(LiveCapture.Engines), MemberType = typeof(LiveCapture))]
    public async Task Key_keeps_its_existing_schema_until_its_type_changes(Engine engine)
    {
        await CreateAsync(Typed, engine);
        await SendAsync(Key, Row);
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO t VALUES (1, true)");
        await _capture.StopAsync();
        await _capture.ResetAsync("snapshot");
        await _capture.StartAsync();
        await _capture.SyncAsync("ALTER TABLE t ALTER id SET DEFAULT 7; DELETE FROM t");

        Assert.Equal("c c r d", await _capture.ReadOperationsAsync("t"));
        Assert.Single((await _capture.ReadAsync("t")).DistinctBy(record => (record.Key, record.Partition)));
        await _capture.SyncAsync(
            $"ALTER TABLE t {(engine == Engine.PostgreSql ? "ALTER id TYPE" : "MODIFY id")} char(1); INSERT INTO t VALUES ('x', true)"
        );
        Assert.Contains("\"string\"", (await _capture.ReadAsync("t")).First(record => record.Key!.Contains("\"x\"")).Key);
    }

    [Fact]
    public async Task Running_capture_keeps_its_own_keys_and_takes_over_those_of_an_added_table()
    {
        await CreateAsync(Typed, setup: Table + "CREATE TABLE added LIKE t;");
        _capture.Select("@.t,@.marker");
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO t VALUES (1, 1)");
        await _capture.StopAsync();
        await SendAsync(Key, Row);
        await SendAsync(Key, Row.Replace("null", "true"), _capture.GetTopic("added"));
        _capture.Select();
        await _capture.StartAsync();
        await _capture.SyncAsync("UPDATE t SET paid = 0; INSERT INTO added VALUES (1, 1)");

        Assert.Single(await _capture.ReadAsync("t"), record => record.Key!.Contains("doc"));
        Assert.Equal([true, true], (await _capture.ReadAsync("added")).Select(record => record.Key!.Contains("doc")));
        Assert.Contains("paid is boolean", _capture.Warnings);
    }

    [Fact]
    public async Task Trial_run_into_other_topics_does_not_prevent_the_comparison()
    {
        await CreateAsync($"{Typed} topics.regex=(.*) topics.replacement=$1-trial");
        await SendAsync(Key, Row.Replace("null", "true"));
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO t VALUES (1, 1)");
        await _capture.StopAsync();

        Configure(Typed);
        await _capture.ResetAsync("now");
        var error = Assert.Single(await _capture.CheckAsync(), finding => finding.IsError).Problem;
        Assert.Contains(error, await _capture.FailAsync());
        Configure($"{Typed} accepted.risks=values-{Topic}");
        await _capture.StartAsync();
        await _capture.SyncAsync("UPDATE t SET paid = 0");
        Assert.Equal([true, true], (await _capture.ReadAsync("t")).Select(record => record.Key!.Contains("doc")));
        Assert.Contains("paid is boolean", _capture.Warnings);
    }

    [Fact]
    public async Task Reset_of_a_working_capture_only_warns_of_a_table_without_changes_but_stops_for_an_added_one()
    {
        await CreateAsync("", setup: Table + "CREATE TABLE added LIKE t;");
        _capture.Select("@.t,@.marker");
        await _capture.StartAsync();
        await _capture.StopAsync();
        await SendAsync("{'id':1}", Row.Replace("null", "true"));
        await SendAsync("{'id':1}", Row.Replace("null", "true"), _capture.GetTopic("added"));
        await _capture.ResetAsync("now");

        _capture.Select();
        Assert.Contains(".added.paid", Assert.Single(await _capture.CheckAsync(), finding => finding.IsError).Problem);
        _capture.Select("@.t,@.marker");
        await _capture.StartAsync();
        Assert.Contains("paid is boolean", _capture.Warnings);
    }

    [Fact]
    public async Task Rerouted_table_keeps_the_keys_of_another_capture()
    {
        await CreateAsync($"{Typed} topics.regex=.*[.]t topics.replacement=trial");
        await SendAsync(Key, Row, header: RecordBuffer.SequenceHeader);
        await _capture.StartAsync();
        await _capture.StopAsync();

        Configure(Typed);
        await _capture.Launch().UntilStreaming();
        _capture.Query("INSERT INTO t VALUES (1, 1)");
        var records = await RawRecord.UntilAsync(_capture.Rig, _capture.Instance, Topic, 2);
        Assert.Equal(records[0].Key, records[1].Key);
    }

    [Fact]
    public async Task Takeover_without_an_existing_topic_causes_a_warning()
    {
        await CreateAsync("topics.regex=(.*) topics.replacement=typo.$1");
        Assert.Contains(await _capture.CheckAsync(), finding => finding.Problem.Contains($"but {Topic} does"));

        await _capture.Rig.Admin.Topics.DeleteAsync(Topic);
        await _capture.ResetAsync("now");
        await _capture.Launch().UntilStreaming();
        Assert.Contains("none of the capture's topics exists", _capture.Warnings);
    }

    [Fact]
    public async Task Registry_of_another_cluster_causes_a_warning()
    {
        const string Warning = "but the brokers belong to";
        await using var other = await PipelineRig.StartAsync();
        await CreateAsync($"key.encoding=avro registry.url={other.Broker.StartSchemaRegistry()}");
        Assert.False(Assert.Single(await _capture.CheckAsync(), finding => finding.Problem.Contains(Warning)).IsError);

        _capture.Query("INSERT INTO t VALUES (1, 1)");
        await RawRecord.UntilAsync(_capture.Rig, _capture.Launch(), Topic, 1);
        Assert.Contains(Warning, _capture.Warnings);
    }

    [Fact]
    public async Task Check_reports_a_name_that_the_registry_rejects_in_a_new_subject()
    {
        await CreateAsync("", setup: "CREATE TABLE t (id int PRIMARY KEY, `unit price` int);");
        Configure($"value.encoding=avro field.name.adjustment.mode=none registry.url={_capture.Rig.Broker.StartSchemaRegistry()}");
        Assert.Matches(
            "unit price.*field.name.adjustment.mode",
            Assert.Single(await _capture.CheckAsync(), finding => finding.IsError).Problem
        );
    }

    [Fact]
    public async Task Table_that_is_added_to_a_written_topic_is_compared()
    {
        await CreateAsync($"{Typed} topics.regex=(.*)[.]u topics.replacement=$1.t", setup: Table + "CREATE TABLE u LIKE t;");
        await SendAsync(Key, Row.Replace("{}", $"{{'db':'{_capture.Schema}','table':'u'}}"));
        _capture.Select("@.t,@.marker");
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO t VALUES (2, 1)");
        await _capture.StopAsync();

        _capture.Select();
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO u VALUES (1, 1)");
        Assert.Equal(
            [true, true],
            (await _capture.ReadAsync("t")).Where(record => record.Key!.Contains("\"id\":1")).Select(record => record.Key!.Contains("doc"))
        );
    }

    [Fact]
    public async Task Recreated_capture_keeps_the_keys_and_only_warns_of_its_new_settings()
    {
        await CreateAsync($"{Typed} columns.boolean=.*");
        await SendAsync(Key, Row);
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO t VALUES (1, 1)");
        await _capture.StopAsync();
        await _capture.ControlAsync(control => control.DeleteAsync(_capture.Source, execute: true, default));
        Configure(Typed);
        await _capture.StartAsync();

        Assert.Equal([true, true, true], (await _capture.ReadAsync("t")).Select(record => record.Key!.Contains("doc")));
        Assert.Contains("paid is boolean", _capture.Warnings);
    }

    [Theory]
    [InlineData("columns.boolean=@.t.paid", "true")]
    [InlineData("accepted.risks=values-#", "1")]
    public async Task Boolean_before_many_tombstones_stops_the_first_run_until_it_is_configured_or_accepted(string line, string expected)
    {
        await CreateAsync("");
        await SendAsync("{'id':1}", Row.Replace("null", "true"));
        await SendAsync("{'id':1}", null, count: 100);
        await _capture.ResetAsync("now");

        var error = Assert.Single(await _capture.CheckAsync(), finding => finding.IsError).Problem;
        Assert.Contains($"paid is boolean, but would be int16 (add {_capture.Schema}.t.paid to columns.boolean)", error);
        Assert.Contains(error, await _capture.FailAsync());
        Configure(line.Replace("@", _capture.Schema).Replace("#", Topic));
        await _capture.StartAsync();
        await _capture.SyncAsync("INSERT INTO t VALUES (1, 1)");
        Assert.Equal(expected, $"{(await _capture.ReadAsync("t"))[^1].Value!["after"]!["paid"]}");
    }

    [Fact]
    public async Task Avro_key_keeps_the_ID_of_its_records_although_the_subject_has_a_later_version()
    {
        const string Schema = """{"type":"record","name":"Key","fields":[{"name":"id","type":{"type":"long","connect.doc":"first"}}]}""";
        await CreateAsync("");
        var url = _capture.Rig.Broker.StartSchemaRegistry();
        using var registry = new SchemaRegistryClient(url);
        Configure($"key.encoding=avro registry.url={url}");
        await SendAsync("\0\0\0\0\u0001\u0002", Row);
        Assert.Contains("the schema ID 1, which is not", await _capture.FailAsync());

        await registry.RegisterAsync($"{Topic}-key", new SchemaDefinition(SchemaFormat.Avro, Schema));
        await registry.RegisterAsync($"{Topic}-key", new SchemaDefinition(SchemaFormat.Avro, Schema.Replace("first", "second")));
        Assert.DoesNotContain(await _capture.CheckAsync(), finding => finding.IsError || finding.Problem.Contains("partition"));
        await _capture.Launch().UntilStreaming();
        _capture.Query("INSERT INTO t VALUES (1, 1)");
        await RawRecord.UntilAsync(_capture.Rig, _capture.Instance, Topic, 2);
        await _capture.StopAsync();
        _capture.Query("UPDATE t SET paid = 0");
        Assert.All(await RawRecord.UntilAsync(_capture.Rig, _capture.Launch(), Topic, 3), record =>
            Assert.Equal([0, 0, 0, 0, 1, 2], record.Key)
        );
    }

    [Fact]
    public async Task Tables_of_a_shared_topic_are_compared_with_their_own_records()
    {
        await CreateAsync("topics.regex=.* topics.replacement=all", setup: Table + "CREATE TABLE u LIKE t;");
        foreach (var (table, paid) in new[] { ("t", "true"), ("u", "1") })
        {
            await SendAsync("{'id':1}", Row.Replace("null", paid).Replace("{}", $"{{'db':'{_capture.Schema}','table':'{table}'}}"), "all");
        }

        var findings = await _capture.CheckAsync();
        Assert.Contains(".t.paid to columns.boolean", Assert.Single(findings, finding => finding.IsError).Problem);
        Assert.Contains(findings, finding => finding.Problem.Contains($"no recent record of {_capture.Schema}.marker"));
    }

    [Fact]
    public async Task Outbox_keys_of_another_encoding_are_an_error_once_the_capture_has_a_predecessor()
    {
        await CreateAsync("outbox.tables=.*box", setup: Outbox);
        await SendAsync("k1", "{'a':1}", "outbox.event.order", header: "id");
        Assert.Contains(await _capture.CheckAsync(), finding => !finding.IsError && finding.Problem.Contains("keys-outbox.event.order"));

        await _capture.ResetAsync("now");
        var error = await _capture.FailAsync();
        Assert.Contains("they have the encoding string, but key.encoding is json", error);
        Assert.Contains("only existing values are objects", error);
    }

    [Fact]
    public async Task Outbox_is_compared_after_a_trial_run()
    {
        await CreateAsync("outbox.tables=.*box topics.regex=(.*) topics.replacement=$1-trial", setup: Outbox);
        await _capture.StartAsync();
        await _capture.StopAsync();
        Configure("outbox.tables=.*box");
        await SendAsync("k1", "{'a':1}", "outbox.event.order", header: "id");
        await _capture.ResetAsync("now");
        Assert.Contains(await _capture.CheckAsync(), finding => finding.Problem.Contains("keys-outbox.event.order"));
    }

    [Fact]
    public async Task Static_fields_end_rows_and_DDL_records()
    {
        await CreateAsync("static.fields=site:eu:1");
        await _capture.StartAsync();
        await _capture.SyncAsync("ALTER TABLE t ADD n int");
        Assert.Equal(["eu:1", "eu:1", "eu:1"], (await _capture.ReadAsync()).Select(record => $"{record.Value!["site"]}"));
    }

    [Fact]
    public async Task Check_names_the_columns_that_only_Debezium_converts()
    {
        await CreateAsync(
            "",
            Engine.PostgreSql,
            "CREATE EXTENSION hstore; CREATE TABLE t (id int PRIMARY KEY, tags hstore, hidden point);"
        );
        _capture.Select(excludedColumns: "@.t.hidden");
        Assert.StartsWith(
            "public.t.tags ",
            Assert.Single(await _capture.CheckAsync(), finding => finding.Problem.Contains("Debezium")).Problem
        );
    }

    [Theory]
    [InlineData(true, "grant Read")]
    [InlineData(false, "no recent record")]
    public async Task Topic_that_cannot_be_compared_causes_a_warning(bool isDenied, string expected)
    {
        await using var rig = await PipelineRig.StartAsync(
            new("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            new("allow.everyone.if.no.acl.found", "true")
        );
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = rig.Bootstrap });
        await producer.SendAsync("shop.db.a", "hello", "{\"\\ud800\":1}");
        await rig.Admin.Acls.AddAsync([
            new(AclResource.Topic, "shop.db.a", "User:ANONYMOUS", isDenied ? AclOperation.Write : AclOperation.All),
        ]);
        Assert.Contains((await rig.RunCaughtUp(new ScriptedDatabase("a"))).Warnings, warning => warning.Contains(expected));
    }

    private async Task CreateAsync(string lines, Engine engine = Engine.MariaDb, string setup = Table)
    {
        _capture = await LiveCapture.CreateAsync(engine, setup);
        Configure(lines);
        await _capture.Rig.CreateTopic(Topic, 5);
    }

    private void Configure(string lines) =>
        _capture.Settings = _capture.Settings.WithOutput($"skipped.operations=t {lines}") with { Snapshot = SnapshotMode.Once };

    private async Task SendAsync(string key, string? value, string? topic = null, int count = 1, string header = "other")
    {
        await using var producer = new Producer<byte[], string?>(new ProducerOptions { BootstrapServers = _capture.Rig.Bootstrap });
        var bytes = Encoding.UTF8.GetBytes(key.Replace('\'', '"'));
        var record = new ProduceRecord<byte[], string?>(topic ?? Topic, bytes, value?.Replace('\'', '"'))
        {
            Headers = [new(header, [.. "1"u8])],
        };
        await Task.WhenAll(Enumerable.Range(0, count).Select(_ => producer.SendAsync(record).AsTask()));
    }
}
