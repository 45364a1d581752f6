using System.Text.Json.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Confluent.Kafka;

namespace Barnabas.Conformance.Schemas;

/// <summary>Checks that archived schemas stay usable. BARNABAS_MAKE_CORPUS_SCHEMAS=1 creates the archive if it is missing.</summary>
public sealed class SchemaCorpusTests
{
    private const string CorpusName = $"barnabas-0.2.0{Corpus.SchemaNameMarker}1-clean";

    private readonly RegistryHttp _registry = new();

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Archived_registry_keeps_its_responses_and_IDs()
    {
        if (Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS_SCHEMAS") is not null && !Corpus.SchemaNames.Contains(CorpusName))
        {
            await CreateArchiveAsync();
        }

        using var folder = new TempFolder();
        var entry = Corpus.Unpack(CorpusName, folder.Path);
        using var broker = BrokerProcess.Start(_registry.Settings, entry.DataDirectory);

        Assert.Equal(entry.Dump, await DumpAsync());
        await RegisterFormatsAsync();

        // The IDs 5 and 6 belong to deleted versions, and 7 to a permanently deleted one.
        await _registry.SendAsync("GET /schemas/ids/7", errorCode: 40403);
        Assert.Equal(8, await _registry.RegisterAsync("new", "\"bytes\""));
    }

    private async Task RegisterFormatsAsync()
    {
        const string Sale = """syntax = "proto3"; import "item.proto"; message Sale { map<string, Item> items = 1; }""";
        Assert.Equal(1, await _registry.RegisterAsync("avro", """{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}"""));
        Assert.Equal(2, await _registry.RegisterAsync("json", """{"type": "object", "title": "Größe"}""", "JSON"));
        Assert.Equal(3, await _registry.RegisterAsync("item", """syntax = "proto3"; message Item { int32 n = 1; }""", "PROTOBUF"));
        Assert.Equal(
            4,
            await _registry.RegisterAsync(
                "sale",
                Sale,
                "PROTOBUF",
                new
                {
                    name = "item.proto",
                    subject = "item",
                    version = 1,
                }
            )
        );
    }

    private Task<string[]> DumpAsync()
    {
        string[] paths = ["/subjects", "/schemas?deleted=true", "/config", "/config/json", "/mode", "/mode/avro"];
        return Task.WhenAll(paths.Select(async path => $"{path} {(await _registry.SendAsync($"GET {path}")).ToJsonString()}"));
    }

    private async Task CreateArchiveAsync()
    {
        const string Changes = """
            POST /subjects/hidden/versions {"schema":"\"int\"","metadata":{"properties":{"team":"a"}},"ruleSet":{"domainRules":[]}}
            DELETE /subjects/hidden/versions/1 null
            POST /subjects/retired/versions {"schema":"\"long\""}
            POST /subjects/erased/versions {"schema":"\"string\""}
            DELETE /subjects/erased null
            DELETE /subjects/erased?permanent=true null
            PUT /config {"compatibility":"FULL"}
            PUT /config/json {"compatibility":"NONE","normalize":false}
            PUT /mode {"mode":"READWRITE"}
            PUT /mode/avro {"mode":"READONLY"}
            """;
        using var broker = BrokerProcess.Start(_registry.Settings);
        await RegisterFormatsAsync();
        foreach (var parts in Changes.Split('\n').Select(line => line.Split(' ')))
        {
            await _registry.SendAsync($"{parts[0]} {parts[1]}", JsonNode.Parse(parts[2]));
        }

        // Other registries delete a subject with this record alone.
        using (var producer = new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = broker.Bootstrap }).Build())
        {
            const string Key = """{"keytype":"DELETE_SUBJECT","subject":"retired","magic":0}""";
            await producer.ProduceAsync("_schemas", new() { Key = Key, Value = """{"subject":"retired","version":1}""" });
        }

        var dump = await DumpAsync();
        Assert.Equal(0, broker.Terminate());
        Corpus.Pack(CorpusName, broker.DataFolder, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), dump);
    }
}
