using System.Text.Json;
using Barnabas.Client;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Registry.Commands;
using static Barnabas.Tests.Registry.TestRegistry;

namespace Barnabas.Tests.Registry;

/// <summary>Tests the requests, schemas and stored records of applications that come from another registry.</summary>
public sealed class InterchangeTests : SchemaCommandNode
{
    private const string Nested = "message Paid {} message Refunded {}",
        Entry = "repeated LabelsEntry labels = 1; message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }",
        WithEntry = $"syntax = 'proto3'; message M {{ {Entry} {Nested} }}",
        WithMap = $"syntax = 'proto3'; message M {{ map<string, string> labels = 1; {Nested} }}";

    [Theory]
    [InlineData("{'type':'record','name':'my-srv.public.Key','fields':[]}", true)]
    [InlineData("{'type':'record','name':'R','fields':[{'name':'a','type':'string','default':null}]}", true)]
    [InlineData("{'type':'record','name':'R','fields':[{'name':'a','type':['null','long'],'default':'null'}]}", true)]
    [InlineData("{'type':'record','name':'R','doc':'a','doc':'b','fields':[]}", true)]
    [InlineData("{'type':'record','name':'1-R','fields':[{'name':'unit price','type':'1-R'}]}", false)]
    [InlineData("{'type':'enum','name':'E','symbols':['N/A']}", false)]
    public async Task Setting_selects_the_accepted_Avro_faults(string text, bool isAcceptedByDefault)
    {
        var schema = text.Replace('\'', '"');
        Assert.Equal(isAcceptedByDefault ? 200 : 42201, (await Registry.RegisterAsync("default", schema)).Code);
        await Registry.RunAsync(
            """
            PUT /config {"validateNewSchemas":true} -> {"validateNewSchemas":true}
            PUT /config/lax {"compatibility":"FULL","validateNewSchemas":false} -> {"compatibility":"FULL","validateNewSchemas":false}
            GET /config -> {"compatibilityLevel":"BACKWARD","validateNewSchemas":true}
            PUT /config {"validateNewSchemas":"no"} -> !42203
            """
        );

        (await Registry.RegisterAsync("strict", schema)).AssertFails(42201, "validateNewSchemas");
        Assert.Equal(1, (await Registry.RegisterAsync("lax", schema)).Id);
        Assert.DoesNotContain("validateNewSchemas", (await Registry.RegisterAsync("strict", "{")).Text);
    }

    [Fact]
    public async Task New_field_with_an_invalid_default_is_compatible_without_validation()
    {
        var schema = TestRegistry.Avro("Ab").Replace(":0}", ":null}");
        await Registry.RunAsync("POST /subjects/s/versions {@A} -> ~");
        var rejected = await Registry.RegisterAsync("s", schema);
        await Registry.RunAsync("""PUT /config/s {"validateNewSchemas":false} -> ~""");

        await Registry.RunAsync("POST /subjects/s/versions {@AB} -> !40901");
        Assert.Equal(2, (await Registry.RegisterAsync("s", schema)).Id);
        rejected.AssertFails(40901, "validateNewSchemas");
    }

    [Fact]
    public async Task Command_and_import_set_the_validation()
    {
        await RunAsync("config --validate-new-schemas false", "validateNewSchemas");
        var export = Save("export", await RunAsync("export"));
        await RunAsync("config --level default");
        await RunAsync($"import {export} --execute");
        await Registry.RunAsync("""GET /config -> ~"validateNewSchemas":false""");
    }

    [Fact]
    public async Task Old_Java_client_gets_only_the_fields_that_it_knows()
    {
        Registry.Http.DefaultRequestHeaders.Add("User-Agent", "Java/1.8.0_392");
        await Registry.RunAsync(
            """
            POST /subjects/s/versions {@a} -> {"id":1}
            GET /schemas/ids/1 -> {@a}
            GET /subjects/s/versions/latest -> {"subject":"s","version":1,"id":1,@a}
            DELETE /subjects/s -> [1]
            POST /subjects/s?deleted=true {@a} -> {"subject":"s","version":1,"id":1,@a}
            PUT /config {"normalize":true} -> ~
            PUT /config/s {"compatibility":"FULL","normalize":true} -> ~
            GET /config -> {"compatibilityLevel":"BACKWARD"}
            GET /config/s -> {"compatibilityLevel":"FULL"}
            POST /subjects/rules/versions {@a,"ruleSet":{"domainRules":[]}} -> ~"ruleSet"
            """
        );
        Registry.Http.DefaultRequestHeaders.Add("Confluent-Accept-Unknown-Properties", "true");
        await Registry.RunAsync("POST /subjects/t/versions {@a} -> ~guid\nGET /schemas/ids/1 -> ~guid\nGET /config -> ~normalize");
    }

    [Fact]
    public Task Empty_setting_counts_as_absent() =>
        Registry.RunAsync(
            """
            PUT /config {"compatibility":"FULL","compatibilityGroup":""} -> {"compatibility":"FULL"}
            PUT /config/s {"compatibility":"","normalize":true,"alias":"","defaultRuleSet":{"domainRules":[]}} -> {"normalize":true}
            PUT /config {"compatibility":"FULL","compatibilityGroup":"major"} -> !422
            PUT /config {"compatibility":""} -> {}
            GET /config -> {"compatibilityLevel":"FULL"}
            PUT /config/t {"alias":""} -> {}
            GET /config/t -> !40408
            """
        );

    [Fact]
    public Task Registration_without_a_schema_uses_the_latest() =>
        Registry.RunAsync(
            """
            POST /subjects/s/versions {"metadata":{"properties":{"a":"b"}}} -> !42201
            POST /subjects/s/versions {"schemaType":"JSON","schema":"true"} -> ~
            POST /subjects/s/versions {"metadata":{"properties":{"a":"b"}}} -> ~"JSON","metadata":{"properties":{"a":"b"}},"schema":"true"
            POST /subjects/s/versions {"metadata":{"properties":{"a":"b"}}} -> ~"version":2,
            POST /subjects/s/versions {"schema":"","ruleSet":{"domainRules":[]}} -> ~"version":3,
            POST /subjects/s/versions {} -> !42201
            """
        );

    [Fact]
    public Task Resolved_format_defines_the_referenced_types() =>
        Registry.RunAsync(
            $$"""
            POST /subjects/r/versions {@a} -> ~
            POST /subjects/s/versions {"schema":"[\"R\"]","references":[{"name":"R","subject":"r","version":1}]} -> ~
            GET /schemas/ids/2/schema?format=resolved -> [{{Avro("a")}}]
            GET /subjects/s/versions/1?format=resolved -> ~","schema":"[{
            """
        );

    [Fact]
    public async Task Response_to_a_descriptor_has_that_descriptor()
    {
        await SendProtoAsync("s/versions", "message M {}");
        var descriptor = (await Registry.SendAsync("GET /schemas/ids/1?format=serialized")).Schema;

        Assert.Equal(descriptor, (await SendProtoAsync("t/versions", descriptor)).Schema);
        Assert.Equal(descriptor, (await SendProtoAsync("s", descriptor)).Schema);
    }

    [Fact]
    public async Task Declared_map_entry_keeps_its_message_index()
    {
        Assert.Contains("map<", (await SendProtoAsync("s/versions", WithMap)).Schema);
        var descriptor = (await Registry.SendAsync("GET /schemas/ids/1?format=serialized")).Schema;
        Assert.Equal(1, (await SendProtoAsync("s", descriptor)).Id);

        Assert.Matches("(?s)message LabelsEntry.*message Paid", (await SendProtoAsync("s/versions", WithEntry)).Schema);
        Assert.Equal(2, (await SendProtoAsync("t/versions", descriptor)).Id);
        Assert.Equal((1, 2), ((await SendProtoAsync("s", WithMap)).Id, (await SendProtoAsync("s", WithEntry)).Id));
        Assert.Equal(1, (await SendProtoAsync("u/versions?normalize=true", WithEntry)).Id);
    }

    [Fact]
    public async Task Map_that_an_earlier_release_has_reprinted_keeps_its_ID()
    {
        await StoreAsync(
            "s",
            new
            {
                id = 7,
                schemaType = "PROTOBUF",
                schema = WithMap,
            }
        );
        var descriptor = (await Registry.SendAsync("GET /schemas/ids/7?format=serialized")).Schema;

        Assert.Equal((7, 7), ((await SendProtoAsync("s/versions", WithEntry)).Id, (await SendProtoAsync("s/versions", descriptor)).Id));
        await Registry.RunAsync("DELETE /subjects/s/versions/1 -> 1");
        Assert.Equal(8, (await SendProtoAsync("s/versions", WithEntry)).Id);
    }

    [Theory]
    [InlineData("message M { M a = 1 [(confluent.field_meta).tags = ['PII', 'B']]; }", """{ tags: ["PII", "B"] }""")]
    [InlineData("package io.confluent.a; message M { M a = 1 [(confluent.field_meta).doc = 'd']; }", "[(.confluent.field_meta) = {")]
    [InlineData("message M { M a = 1 [(a.b).c=-1,deprecated=true,(d)=[X]]; }", "[deprecated = true, (a.b).c = -1, (d) = [X]]")]
    [InlineData("option unknown = { a:'b' /* c */ d {} };", """option unknown = { a: "b" d { } };""")]
    [InlineData("message M {} service S { rpc A(M) returns (M) { option (http).get = '/'; } }", """option (http).get = "/";""")]
    [InlineData("option (confluent.file_meta).newer = 1;", "option (confluent.file_meta).newer = 1;")]
    public async Task Protobuf_option_that_protoc_rejects_is_kept(string body, string expected)
    {
        var stored = (await SendProtoAsync("s/versions", $"syntax = 'proto3'; {body}")).Schema;

        Assert.Contains(expected, stored);
        Assert.Equal(1, (await SendProtoAsync("t/versions", $" {stored}")).Id);
        Assert.NotEmpty(Convert.FromBase64String((await Registry.SendAsync("GET /schemas/ids/1?format=serialized")).Schema));
        (await SendProtoAsync("u/versions", "option (a) = ;;")).AssertFails(42201);
    }

    [Fact]
    public async Task GUID_of_another_registry_finds_its_schema_and_passes_validation()
    {
        const string Computed = "5530e21b-033d-de07-42ae-e76b228769c7";
        await StoreAsync("t-value", new { id = 1, schema = Avro("A", "A") });
        await StoreAsync(
            "b",
            new
            {
                id = 2,
                schema = Avro("b"),
                md5 = "AAECAwQFBgcICQoLDA0ODw==",
            }
        );
        await StoreAsync(
            "c",
            new
            {
                id = 3,
                schema = Avro("c"),
                md5 = 7,
            }
        );
        var served = (string)(await Registry.SendAsync("GET /schemas/ids/1")).Json["guid"]!;

        Assert.NotEqual(Computed, served);
        await Registry.RunAsync(
            $$"""
            GET /schemas/guids/{{Computed}} -> ~{{Computed}}
            GET /schemas/guids/{{served}} -> ~{{served}}
            GET /schemas/guids/00010203-0405-0607-0809-0a0b0c0d0e0f -> ~@b
            GET /schemas/guids/{{Guid.Empty}} -> !40403
            """
        );
        Node.CreateTopic("t", 1, "confluent.value.schema.validation=true");
        await using var producer = CreateProducer();
        byte[] header = [1, .. Guid.Parse(Computed).ToByteArray(bigEndian: true)];
        await producer.SendAsync(new ProduceRecord<string, string>("t", "k", "v") { Headers = [new("__value_schema_id", header)] });
    }

    [Theory]
    [InlineData("key"), InlineData("value")]
    [ConfigKey("barnabas.schema.strategy.key")]
    [ConfigKey("barnabas.schema.strategy.value")]
    public async Task Topic_accepts_only_the_default_subject_name_strategy(string part)
    {
        var setting = $"confluent.{part}.subject.name.strategy=io.confluent.kafka.serializers.subject.";
        string[] create = ["topic", "create", "t", "-b", $"127.0.0.1:{Node.Port}", "--config"];

        var (_, _, errors) = await InProcessCommands.RunAsync([.. create, setting + "RecordNameStrategy"]);
        var (code, _, _) = await InProcessCommands.RunAsync([.. create, setting + "TopicNameStrategy"]);

        Assert.Contains("TopicNameStrategy", errors);
        Assert.Equal(0, code);
    }

    private Task<RegistryResponse> SendProtoAsync(string path, string schema) =>
        Registry.SendAsync($"POST /subjects/{path}", new { schemaType = "PROTOBUF", schema });

    private Producer<string, string> CreateProducer() => new(new() { BootstrapServers = $"127.0.0.1:{Node.Port}" });

    private async Task StoreAsync(string subject, object value)
    {
        // The first change creates the topic.
        await Registry.RunAsync("""PUT /config {"compatibility":"BACKWARD"} -> ~""");
        await using var producer = CreateProducer();
        var key = $$"""{"keytype":"SCHEMA","subject":"{{subject}}","version":1,"magic":1}""";
        await producer.SendAsync(new ProduceRecord<string, string>("_schemas", key, JsonSerializer.Serialize(value)));
    }
}
