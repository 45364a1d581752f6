using System.Buffers.Binary;
using System.Net;
using System.Text;
using Avro.Generic;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Newtonsoft.Json.Linq;
using Message = Confluent.Kafka.Message<Confluent.Kafka.Null, byte[]>;

namespace Barnabas.Conformance.Schemas;

/// <summary>Runs Confluent's clients and serializers. Each deserializer has a new client, so no cache can supply a schema.</summary>
public sealed class ConfluentClientTests(RegistryFixture fixture) : IClassFixture<RegistryFixture>, IDisposable
{
    private const string First = """{"type":"record","name":"Order","fields":[{"name":"Item","type":"string"}]}""";

    private static readonly string Compatible = First.Replace("]", """,{"name":"Count","type":"int","default":1}]"""),
        Incompatible = First.Replace("string", "int");

    private readonly string _bootstrap = fixture.Broker.Bootstrap;
    private readonly string _topic = $"orders-{Guid.NewGuid():N}";
    private readonly CachedSchemaRegistryClient _client = new(new SchemaRegistryConfig { Url = fixture.Registry.Url });

    private string Subject => $"{_topic}-value";

    public void Dispose() => _client.Dispose();

    [ProgramFact]
    public async Task Avro_serializer_registers_compatible_versions_and_fails_on_an_incompatible_one()
    {
        foreach (var record in new[] { CreateRecord(First, "tea"), CreateRecord(Compatible, "rice", 2) })
        {
            Assert.Equal(record, await ReadAvroAsync(await SendAvroAsync(record)));
        }

        var failure = await Assert.ThrowsAnyAsync<KafkaException>(() => SendAvroAsync(CreateRecord(Incompatible, 1)));

        var rejection = Assert.IsType<SchemaRegistryException>(failure.InnerException);
        Assert.Equal((HttpStatusCode.Conflict, 40901), (rejection.Status, rejection.ErrorCode));
        Assert.Contains("Item", rejection.Message);
        Assert.Equal([1, 2], await _client.GetSubjectVersionsAsync(Subject));
    }

    [ProgramFact]
    public async Task Avro_serializer_uses_the_latest_version_and_its_reference()
    {
        const string Parcel = """{"type":"record","name":"Parcel","fields":[{"name":"content","type":"Order"}]}""";
        var inline = Parcel.Replace("\"Order\"", First);
        await _client.RegisterSchemaAsync("order", new Schema(First, SchemaType.Avro));
        await _client.RegisterSchemaAsync(Subject, new Schema(inline, SchemaType.Avro));
        var id = await _client.RegisterSchemaAsync(Subject, new Schema(Parcel, [new("Order", "order", 1)], SchemaType.Avro));
        var record = CreateRecord(inline, CreateRecord(First, "tea"));

        var message = await SendAvroAsync(record, new() { AutoRegisterSchemas = false, UseLatestVersion = true });

        Assert.Equal([1, 2], await _client.GetSubjectVersionsAsync(Subject));
        Assert.Equal(id, BinaryPrimitives.ReadInt32BigEndian(message.Value.AsSpan(1)));
        Assert.Equal(record, await ReadAvroAsync(message));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task GUID_in_a_header_identifies_the_schema()
    {
        var record = CreateRecord(First, "tea");

        var message = await SendAvroAsync(record, new() { SchemaIdStrategy = SchemaIdSerializerStrategy.Header });

        var guid = new Guid(message.Headers.GetLastBytes("__value_schema_id").AsSpan(1), bigEndian: true);
        Assert.Equal((await _client.GetLatestSchemaAsync(Subject)).Guid, $"{guid}");
        Assert.Equal(record, await ReadAvroAsync(message));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Json_serializer_registers_the_schema_of_a_class()
    {
        var message = await SendAsync(new JsonSerializer<Order>(_client), new("tea"));

        Assert.Equal(new("tea"), await ReadJsonAsync<Order>(message));
        Assert.Equal(SchemaType.Json, (await _client.GetLatestSchemaAsync(Subject)).SchemaType);
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Json_serializer_validates_with_a_referenced_schema()
    {
        await _client.RegisterSchemaAsync("item", new Schema("""{"type":"object","required":["name"]}""", SchemaType.Json));
        const string Text = """{"type":"object","properties":{"item":{"$ref":"item.json"}}}""";
        var serializer = new JsonSerializer<JObject>(_client, new Schema(Text, [new("item.json", "item", 1)], SchemaType.Json));

        var message = await SendAsync(serializer, JObject.Parse("""{"item":{"name":"tea"}}"""));

        Assert.Equal("tea", (string?)(await ReadJsonAsync<JObject>(message)).SelectToken("item.name"));
        var failure = await Assert.ThrowsAnyAsync<KafkaException>(() => SendAsync(serializer, JObject.Parse("""{"item":{}}""")));
        Assert.IsType<InvalidDataException>(failure.InnerException);
    }

    [ProgramFact]
    public async Task Client_finds_checks_and_configures_schemas()
    {
        Schema first = new(First, SchemaType.Avro),
            incompatible = new(Incompatible, SchemaType.Avro);
        Assert.Equal(40401, (await Assert.ThrowsAsync<SchemaRegistryException>(() => _client.GetLatestSchemaAsync(Subject))).ErrorCode);
        Assert.True(await _client.IsCompatibleAsync(Subject, first));
        var id = await fixture.Registry.RegisterAsync(Subject, First);

        Assert.Contains(Subject, await _client.GetAllSubjectsAsync());
        Assert.Equal(First, (await _client.GetSchemaAsync(id)).SchemaString);
        Assert.Equal(id, (await _client.GetRegisteredSchemaAsync(Subject, 1)).Id);
        Assert.Equal(id, await _client.GetSchemaIdAsync(Subject, first));
        Assert.Equal(1, (await _client.LookupSchemaAsync(Subject, first, true, normalize: true)).Version);
        Assert.Equal(Compatibility.Backward, await _client.GetCompatibilityAsync());
        Assert.False(await _client.IsCompatibleAsync(Subject, incompatible));
        Assert.Equal(Compatibility.None, await _client.UpdateCompatibilityAsync(Compatibility.None, Subject));
        Assert.Equal(Compatibility.None, await _client.GetCompatibilityAsync(Subject));
        Assert.True(await _client.IsCompatibleAsync(Subject, incompatible));
    }

    [ProgramFact(Need.Node)]
    [Trait("Category", "Slow")]
    public async Task Node_serializers_use_all_formats_and_exchange_records_with_dotnet()
    {
        var avro = await SendAvroAsync(CreateRecord(First, "tea"));

        // The validator of the Node.js client does not support draft 04, which the .NET serializer generates for a class.
        var schema = new Schema("""{"type":"object","required":["Item"]}""", SchemaType.Json);
        var json = await new JsonSerializer<Order>(_client, schema).SerializeAsync(new("tea"), new(MessageComponentType.Value, "dotnet"));
        var script = Checkout.At("tests/Barnabas.Conformance/clients/node/schemas.mjs");

        var result = Command.Run("node", [script, fixture.Registry.Url, Convert.ToHexString(avro.Value), Convert.ToHexString(json)]);

        var replies = result.Succeeded().Text.Trim().Split('\n').Select(hex => new Message { Value = Convert.FromHexString(hex) }).ToList();
        Assert.Equal("green tea", (await ReadAvroAsync(replies[0]))["Item"]);
        Assert.Equal(new("green tea"), await ReadJsonAsync<Order>(replies[1]));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Commands_exchange_records_with_the_serializers()
    {
        await SendAvroAsync(CreateRecord(First, "tea"));
        await SendAvroAsync(CreateRecord(Compatible, "rice", 2), new() { SchemaIdStrategy = SchemaIdSerializerStrategy.Header });
        var json = await new JsonSerializer<Order>(_client).SerializeAsync(new("salt"), new(MessageComponentType.Value, $"{_topic}-json"));
        RunCommand(Convert.ToHexString(json), "produce", "-f", "%v{hex}");

        var url = fixture.Registry.Url;
        var printed = RunCommand("", "consume", "--decode", "--registry", url, "--from", "start", "--exit");
        RunCommand("""{"Item":"oil","Count":3}""", "produce", "--schema", Subject, "--registry", url);
        RunCommand("""{"Item":"jam"}""", "produce", "--schema", $"{_topic}-json-value", "--registry", url);

        Assert.Equal(["""{"Item":"tea"}""", """{"Item":"rice","Count":2}""", """{"Item":"salt"}"""], printed.Trim().Split('\n'));
        Assert.Equal(CreateRecord(Compatible, "oil", 3), await ReadAvroAsync(Receive(new(_topic, 0, 3))));
        Assert.Equal(new("jam"), await ReadJsonAsync<Order>(Receive(new(_topic, 0, 4))));

        string RunCommand(string input, params string[] arguments) =>
            Command.Run(Checkout.Program, [.. arguments, _topic, "--brokers", _bootstrap], Encoding.UTF8.GetBytes(input)).Succeeded().Text;
    }

    private static GenericRecord CreateRecord(string schema, params object[] values)
    {
        var record = new GenericRecord((Avro.RecordSchema)Avro.Schema.Parse(schema));
        record.Schema.Fields.ForEach(field => record.Add(field.Name, values[field.Pos]));
        return record;
    }

    private Task<Message> SendAvroAsync(GenericRecord record, AvroSerializerConfig? config = null) =>
        SendAsync(new AvroSerializer<GenericRecord>(_client, config), record);

    // Produces a value, and returns the record that a consumer receives.
    private async Task<Message> SendAsync<T>(IAsyncSerializer<T> serializer, T value)
    {
        using var producer = new ProducerBuilder<Null, T>(new ProducerConfig { BootstrapServers = _bootstrap })
            .SetValueSerializer(serializer)
            .Build();
        return Receive((await producer.ProduceAsync(_topic, new() { Value = value })).TopicPartitionOffset);
    }

    private Message Receive(TopicPartitionOffset position)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = _bootstrap,
            GroupId = _topic,
            EnableAutoCommit = false,
        };
        using var consumer = new ConsumerBuilder<Null, byte[]>(config).Build();
        consumer.Assign(position);
        return consumer.Consume(Polling.Limit).Message;
    }

    private Task<GenericRecord> ReadAvroAsync(Message message) => ReadAsync(message, client => new AvroDeserializer<GenericRecord>(client));

    private Task<T> ReadJsonAsync<T>(Message message)
        where T : class => ReadAsync(message, client => new JsonDeserializer<T>(client, new JsonDeserializerConfig()));

    private async Task<T> ReadAsync<T>(Message message, Func<ISchemaRegistryClient, IAsyncDeserializer<T>> create)
    {
        using var client = new CachedSchemaRegistryClient(_client.Config);
        return await create(client).DeserializeAsync(message.Value, false, new(MessageComponentType.Value, _topic, message.Headers ?? []));
    }

    private sealed record Order(string Item);
}
