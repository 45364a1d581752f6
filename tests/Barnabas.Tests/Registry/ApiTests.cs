using System.Text.Json;
using Barnabas.Shared;
using static Barnabas.Tests.Registry.TestRegistry;

namespace Barnabas.Tests.Registry;

public sealed class ApiTests : RegistryNode
{
    [Fact]
    public async Task Reads_and_rejected_writes_return_error_objects_and_create_no_topic()
    {
        await Registry.RunAsync(
            """
            GET / -> {}
            GET /subjects/ -> []
            GET /contexts -> ["."]
            GET /schemas/types -> ["AVRO","JSON","PROTOBUF"]
            GET /config -> {"compatibilityLevel":"BACKWARD"}
            GET /mode -> {"mode":"READWRITE"}
            GET /config/s -> !40408
            GET /mode/s -> !40409
            GET /config/s?defaultToGlobal=True -> {"compatibilityLevel":"BACKWARD"}
            GET /subjects/s/versions -> !40401
            GET /subjects/s/versions/0 -> !42202
            GET /schemas/ids/1 -> !40403
            GET /schemas/ids/1?subject=:.other: -> !42208
            GET /associations/resources/-/t -> !404
            PUT /subjects {} -> !405
            GET /subjects?deleted=yes -> !400
            POST /subjects/s {@a} -> !40401
            POST /subjects/s/versions {"schema":{}} -> !42201
            POST /subjects/s/versions {"schema":"\ud800"} -> !42201
            POST /subjects/s/versions {@a,"schemaType":"XML"} -> !42201
            POST /subjects/a%0Ab/versions {@a} -> !42208
            POST /subjects/:.:/versions {@a} -> !42208
            POST /compatibility/subjects/s/versions/latest {@a} -> {"is_compatible":true}
            PUT /config {"compatibility":"SOME"} -> !42203
            PUT /config {"alias":"x"} -> !422
            PUT /config/ {"compatibility":"NONE"} -> !42208
            PUT /mode {"mode":1} -> !42204
            """
        );
        (await Registry.RegisterAsync("s", "{\n\"type\": 7}")).AssertFails(42201, "line 2, column 9");
        Assert.Empty(await Admin.Topics.ListAsync());
    }

    [Fact]
    public async Task Equal_schemas_share_an_ID_and_survive_a_restart()
    {
        await Registry.RunAsync(
            """
            POST /subjects/s/versions?normalize=False {@a,"metadata":null,"references":null,"schemaType":null,"id":-1} -> ~"id":1,
            POST /subjects/s/versions {@ab} -> ~"version":2,"id":2,
            POST /subjects/s/versions {@a} -> ~"version":1,"id":1,
            POST /subjects/a%2Fb%252F/versions {@ab} -> ~"version":1,"id":2,
            """
        );
        await RestartAsync();
        var found = await Registry.SendAsync("POST /subjects/s", new { schema = "\uFEFF" + Avro("ab").Replace(",", " ,\r\n") });
        await Registry.RunAsync(
            $$"""
            GET /subjects -> ["a/b%2F","s"]
            GET /subjects?subjectPrefix=:*:s -> ["s"]
            GET /subjects?offset=1&limit=1 -> ["s"]
            GET /subjects/:.:s/versions -> [1,2]
            GET /subjects/s/versions/latest -> {{found.Text}}
            GET /subjects/s/versions/-1/schema -> {{Avro("ab")}}
            GET /subjects/s/versions/3 -> !40402
            GET /schemas?latestOnly=true&subjectPrefix=s -> [{{found.Text}}]
            GET /schemas/ids/1 -> ~@a
            GET /schemas/ids/1/schema -> {{Avro("a")}}
            GET /schemas/guids/{{found.Json["guid"]}} -> ~@ab
            GET /schemas/ids/2/subjects -> ["s","a/b%2F"]
            GET /schemas/ids/1/versions -> [{"subject":"s","version":1}]
            POST /subjects/s {@a,"metadata":{"properties":null} } -> ~"id":1,
            POST /subjects/s {@abc} -> !40403
            """
        );
    }

    // The candidates break nothing; backward; forward; only backward with version 1; and only forward with version 1.
    [Theory]
    [InlineData("NONE", "+++++"), InlineData("BACKWARD", "+-+++"), InlineData("BACKWARD_TRANSITIVE", "+-+-+")]
    [
        InlineData("FORWARD", "++-++"),
        InlineData("FORWARD_TRANSITIVE", "++-+-"),
        InlineData("FULL", "+--++"),
        InlineData("FULL_TRANSITIVE", "+----")
    ]
    public async Task Level_selects_the_directions_and_the_versions(string level, string expected)
    {
        await Registry.RunAsync(
            $$"""
            PUT /config {"compatibility":"none"} -> {"compatibility":"NONE"}
            POST /subjects/s/versions {@A} -> ~
            POST /subjects/s/versions {@B} -> ~
            PUT /config/s {"compatibility":"{{level}}"} -> ~
            """
        );
        foreach (var (fields, verdict) in "ab abC a aB b".Split(' ').Zip(expected))
        {
            var isCompatible = verdict == '+';
            await Registry.RunAsync(
                $$"""
                POST /compatibility/subjects/s/versions {@{{fields}}} -> ~{{(isCompatible ? "true" : "false")}}
                POST /subjects/s/versions {@{{fields}}} -> {{(isCompatible ? "~\nDELETE /subjects/s/versions/latest -> ~" : "!40901")}}
                """
            );
        }
    }

    [Theory]
    [InlineData("AVRO", """{"type":"record","name":"R","fields":[%]}""", """{"name":"price","type":"int"}""", "R.price")]
    [InlineData("JSON", """{"type":"object","properties":{%}}""", "\"price\":{\"type\":\"number\"}", "additionalProperties")]
    [InlineData("PROTOBUF", "syntax = \"proto3\"; message R { %int32 price = 1; }", "s", "R.price")]
    public async Task Rejection_names_the_field_and_the_rule(string schemaType, string template, string change, string text)
    {
        Assert.Equal(1, (await Registry.SendAsync("POST /subjects/s/versions", new { schemaType, schema = template.Replace("%", "") })).Id);
        var body = new { schemaType, schema = template.Replace("%", change) };

        (await Registry.SendAsync("POST /subjects/s/versions", body)).AssertFails(40901, text);
        var check = await Registry.SendAsync("POST /compatibility/subjects/s/versions/1?verbose=true", body);
        Assert.Matches("^[A-Z_]+ at .*price.*, when the new schema reads version 1", (string)check.Json["messages"]![0]!);
    }

    [Fact]
    public async Task Protobuf_text_and_descriptor_have_one_ID()
    {
        await Registry.SendAsync(
            "POST /subjects/s/versions",
            new { schemaType = "PROTOBUF", schema = "syntax='proto3';message R{int32 a_b=1;}" }
        );
        var descriptor = (await Registry.SendAsync("GET /schemas/ids/1?format=serialized")).Schema;

        Assert.NotEmpty(Convert.FromBase64String(descriptor));
        Assert.Equal(1, (await Registry.SendAsync("POST /subjects/t/versions", new { schemaType = "PROTOBUF", schema = descriptor })).Id);
        (await Registry.RegisterAsync("s", Avro("a"))).AssertFails(40901, "SCHEMA_TYPE_CHANGED");
    }

    [Fact]
    public async Task Options_of_Kafka_Connect_need_no_import()
    {
        const string Schema = "syntax='proto3'; message A { int32 a = 1 [(confluent.field_meta) = {params: [{key: 'k', value: 'v'}]}]; }";
        var response = await Registry.SendAsync("POST /subjects/s/versions", new { schemaType = "PROTOBUF", schema = Schema });
        Assert.Contains("import \"confluent/meta.proto\"", response.Schema);
    }

    [Fact]
    public Task Normalization_ignores_the_order_of_keys() =>
        Registry.RunAsync(
            """
            POST /subjects/s/versions {"schemaType":"JSON","schema":"{\"type\":\"null\",\"title\":\"x\"}"} -> ~"id":1,
            POST /subjects/s {"schemaType":"JSON","schema":"{\"title\":\"x\",\"type\":\"null\"}"} -> !40403
            POST /subjects/s?normalize=true {"schemaType":"JSON","schema":"{\"title\":\"x\",\"type\":\"null\"}"} -> ~"id":1,
            PUT /config {"compatibility":"FULL"} -> ~
            PUT /config {"normalize":true} -> {"normalize":true}
            POST /subjects/s/versions {"schemaType":"JSON","schema":"{\"title\":\"x\",\"type\":\"null\"}"} -> ~"id":1,
            PUT /config/t {"compatibility":"NONE"} -> ~
            GET /config/t -> {"compatibilityLevel":"NONE"}
            PUT /mode/t {"mode":"IMPORT"} -> ~
            POST /subjects/t/versions {"id":9,"schemaType":"JSON","schema":"{\"b\":1,\"a\":1}"} -> ~{\"b\"
            DELETE /config -> {"compatibilityLevel":"FULL","normalize":true}
            GET /config -> {"compatibilityLevel":"BACKWARD"}
            """
        );

    [Fact]
    public Task Metadata_and_rules_are_preserved_and_inherited() =>
        Registry.RunAsync(
            """
            POST /subjects/s/versions {@a,"metadata":{"properties":{"owner":"x"},"tags":null},"ruleSet":{"domainRules":[]}} -> ~"id":1,
            POST /subjects/s/versions {@a} -> ~"id":1,
            POST /subjects/s/versions {@ab} -> ~"metadata":{"properties":{"owner":"x"}},"ruleSet":{"domainRules":[]}
            POST /subjects/s/versions {@ab,"metadata":{"properties":{"owner":"y"}}} -> ~"id":3,
            GET /subjects/s/metadata?key=owner&value=x -> ~"id":2,
            GET /subjects/s/metadata?key=owner&value=z -> !40403
            """
        );

    [Fact]
    public Task Permanent_deletion_needs_a_soft_one() =>
        Registry.RunAsync(
            """
            POST /subjects/s/versions {@a} -> ~
            POST /subjects/s/versions {@b} -> ~
            POST /subjects/s/versions {@c} -> ~
            PUT /config/s {"compatibility":"FULL"} -> ~
            DELETE /subjects/s/versions/3?permanent=true -> !40407
            DELETE /subjects/s/versions/latest -> 3
            DELETE /subjects/s/versions/3 -> !40406
            GET /subjects/s/versions/3 -> !40402
            GET /subjects/s/versions/3?deleted=true -> ~"deleted":true
            GET /schemas/ids/3 -> ~@c
            DELETE /subjects/s/versions/3?permanent=true -> 3
            GET /schemas/ids/3 -> !40403
            DELETE /subjects/s?permanent=true -> !40405
            DELETE /subjects/s -> [1,2]
            DELETE /subjects/s -> !40404
            GET /subjects -> []
            GET /subjects?deleted=true -> ["s"]
            GET /config/s -> !40408
            POST /subjects/s/versions {@a} -> ~"version":3,"id":1,
            GET /subjects/s/versions?deletedOnly=true -> [1,2]
            DELETE /subjects/s -> [3]
            DELETE /subjects/s?permanent=true -> [1,2,3]
            DELETE /subjects/s -> !40401
            POST /subjects/s/versions {@a} -> ~"version":1,"id":4,
            """
        );

    [Fact]
    public Task Referenced_version_cannot_be_deleted() =>
        Registry.RunAsync(
            """
            POST /subjects/u/versions {"schema":"[\"R\"]","references":[{"name":"R","subject":"s","version":1}]} -> !42201
            POST /subjects/s/versions {@a} -> ~
            POST /subjects/u/versions {"schema":"[\"R\"]"} -> !42201
            POST /subjects/u/versions {"schema":"[\"R\"]","references":[{"name":"R","subject":"s","version":-1}]} -> ~"version":1}]
            GET /subjects/s/versions/1/referencedby -> [2]
            DELETE /subjects/s -> !42206
            DELETE /subjects/s/versions/1 -> !42206
            DELETE /subjects/u -> [1]
            DELETE /subjects/s -> [1]
            POST /subjects/v/versions {"schema":"[\"R\"]","references":[{"name":"R","subject":"s","version":1}]} -> !42201
            GET /subjects/s/versions/1/referencedby?deleted=true -> [2]
            DELETE /subjects/s?permanent=true -> !42206
            DELETE /subjects/u?permanent=true -> [1]
            DELETE /subjects/s?permanent=true -> [1]
            """
        );

    [Fact]
    public Task Modes_restrict_changes_and_an_import_keeps_its_numbers() =>
        Registry.RunAsync(
            """
            POST /subjects/s/versions {@a} -> ~
            PUT /mode {"mode":"READONLY"} -> {"mode":"READONLY"}
            POST /subjects/s/versions {@a} -> ~"id":1,
            POST /subjects/s/versions {@b} -> !42205
            DELETE /subjects/s -> !42205
            PUT /config {"compatibility":"NONE"} -> !42205
            PUT /mode/s {"mode":"READWRITE"} -> ~
            POST /subjects/s/versions {@b} -> ~"id":2,
            POST /subjects/s/versions {@c,"id":50} -> !42205
            PUT /mode {"mode":"READONLY_OVERRIDE"} -> ~
            POST /subjects/s/versions {@c} -> !42205
            DELETE /mode/s -> {"mode":"READWRITE"}
            PUT /mode {"mode":"IMPORT"} -> !42205
            PUT /mode?force=true {"mode":"IMPORT"} -> ~
            POST /subjects/s/versions {@C} -> !42205
            POST /subjects/s/versions {@C,"id":2,"version":7} -> !42205
            POST /subjects/s/versions {@C,"id":50,"version":2} -> !42205
            POST /subjects/s/versions {@C,"id":50,"version":7} -> ~"version":7,"id":50,
            POST /subjects/s/versions {@C,"id":50,"version":7} -> ~"version":7,"id":50,
            POST /subjects/t/versions {@C,"id":50} -> ~"version":1,"id":50,
            POST /subjects/odd/versions {"schema":"{","id":40} -> !42201
            POST /subjects/odd/versions?force=true {"schema":"{","id":40} -> ~"id":40,
            DELETE /mode -> {"mode":"IMPORT"}
            POST /subjects/odd/versions {"schema":"{"} -> ~"id":40,
            POST /subjects/odd/versions?force=true {"schema":"["} -> !42201
            POST /subjects/s/versions {@Cd} -> ~"version":8,"id":51,
            PUT /mode/u {"mode":"IMPORT"} -> ~
            POST /subjects/u/versions {@e,"id":2147483647} -> ~
            POST /subjects/v/versions {@f} -> !42205
            """
        );

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Input_beyond_a_limit_is_rejected()
    {
        (await Registry.RegisterAsync("s", new string('[', 100_000))).AssertFails(42201, "200");
        (await Registry.RegisterAsync("s", "\"int\"".PadRight((1 << 20) + 1))).AssertFails(42201, "1048576");
        var large = JsonSerializer.Serialize(new { type = "int", note = new string('x', (1 << 20) - 30) });
        Assert.Equal(large, (await Registry.RegisterAsync("large", large)).Schema);

        object[] references = [];
        for (var i = 0; i <= 201; i++)
        {
            var response = await Registry.SendAsync($"POST /subjects/s{i}/versions", new { schema = Avro("a", $"R{i}"), references });
            Assert.Equal(i <= 200 ? 200 : 42201, response.Code);
            references =
            [
                new
                {
                    name = $"R{i}",
                    subject = $"s{i}",
                    version = 1,
                },
            ];
        }

        Registry.Http.DefaultRequestHeaders.ExpectContinue = true;
        (await Registry.RegisterAsync("s", new string(' ', 5 << 20))).AssertFails(413);
    }

    [PeerFact(Need.PrivateNetwork)]
    public async Task Any_host_name_is_accepted_outside_loopback()
    {
        await using var registry = new TestRegistry(Node.Running, address: System.Net.IPAddress.Any);
        registry.Http.DefaultRequestHeaders.Host = "registry.kafka.svc";
        await registry.RunAsync("GET /subjects -> []");
    }

    [Theory]
    [InlineData("Host", "rebound.example", 421), InlineData("Origin", "http://other.example", 40301)]
    public async Task Another_website_cannot_use_the_registry(string header, string value, int code)
    {
        Registry.Http.DefaultRequestHeaders.Add(header, value);
        (await Registry.RegisterAsync("s", Avro("a"))).AssertFails(code);
    }
}
