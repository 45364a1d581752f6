using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Avro.Generic;
using Barnabas.Client.Avro;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.Protobuf;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Tests.Schemas;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using Shop;
using Ours = Barnabas.Client;

namespace Barnabas.Conformance.Schemas;

/// <summary>Exchanges records between the serializers of the Barnabas client and those of Confluent, in both directions.</summary>
public sealed class SerializerExchangeTests(RegistryFixture fixture) : IClassFixture<RegistryFixture>, IDisposable
{
    private static readonly Purchase Tea = new() { Item = "tea", Count = 2 };
    private static readonly JsonTypeInfo<Order> OrderType = (JsonTypeInfo<Order>)JsonSerializerOptions.Default.GetTypeInfo(typeof(Order));

    private readonly string _bootstrap = fixture.Broker.Bootstrap;
    private readonly string _topic = $"orders-{Guid.NewGuid():N}";
    private readonly CachedSchemaRegistryClient _theirs = new(new SchemaRegistryConfig { Url = fixture.Registry.Url });
    private readonly SchemaRegistryClient _ours = new(fixture.Registry.Url);

    private string Subject => $"{_topic}-value";

    public void Dispose()
    {
        _theirs.Dispose();
        _ours.Dispose();
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Avro_records_are_exchanged_with_an_ID_or_a_GUID()
    {
        var serde = await _ours.CreateAvroSerdeAsync<Purchase>(Subject);
        await SendOursAsync(serde, Tea);
        await SendTheirsAsync(new AvroSerializer<Purchase>(_theirs, new() { AutoRegisterSchemas = false }), Tea);
        await SendTheirsAsync(new AvroSerializer<Purchase>(_theirs, new() { SchemaIdStrategy = SchemaIdSerializerStrategy.Header }), Tea);

        Assert.Equal("tea", (await ReadTheirsAsync(new AvroDeserializer<GenericRecord>(_theirs)))["Item"]);
        Assert.Equal([Tea, Tea, Tea], await ReadOursAsync(serde, 3));
        Assert.Equal([1], await _theirs.GetSubjectVersionsAsync(Subject));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Json_records_are_exchanged_and_satisfy_the_exported_schema()
    {
        var serde = await _ours.CreateJsonSerdeAsync(Subject, OrderType);
        await SendOursAsync(serde, new("tea", null));
        var latest = new JsonSerializerConfig { AutoRegisterSchemas = false, UseLatestVersion = true };
        await SendTheirsAsync(new JsonSerializer<Order>(_theirs, latest), new("rice", null));
        await _theirs.UpdateCompatibilityAsync(Compatibility.None, Subject);
        await SendTheirsAsync(new JsonSerializer<Order>(_theirs), new("salt", "fine"));

        Assert.Equal(new("tea", null), await ReadTheirsAsync(new JsonDeserializer<Order>(_theirs, new JsonDeserializerConfig())));
        Assert.Equal([new("tea", null), new("rice", null), new("salt", "fine")], await ReadOursAsync(serde, 3));
    }

    [ProgramFact(Need.Node)]
    [Trait("Category", "Slow")]
    public async Task Records_of_all_formats_are_exchanged_with_Node()
    {
        var sale = new Sale
        {
            Items = { ["first"] = new() { Name = "tea" } },
            At = new() { Seconds = 60 },
        };
        var avro = await _ours.CreateAvroSerdeAsync<Purchase>("Avro-value");
        var json = await _ours.CreateJsonSerdeAsync("Json-value", OrderType);
        var sales = await _ours.CreateProtobufSerdeAsync<Sale>("Protobuf-value");
        var refunds = await _ours.CreateProtobufSerdeAsync<Sale.Types.Refund>("Protobuf-value");
        var notes = await _ours.CreateProtobufSerdeAsync<Sale.Types.Note>("Protobuf-value");
        string[] records = [Encode(avro, Tea), Encode(json, new("tea", null)), Encode(sales, sale), Encode(notes, new() { Text = "late" })];

        var result = Command.Run(
            "node",
            [Checkout.At("tests/Barnabas.Conformance/clients/node/exchange.mjs"), fixture.Registry.Url, .. records]
        );

        var replies = Array.ConvertAll(result.Succeeded().Text.Trim().Split('\n'), Convert.FromHexString);
        sale.Note = new() { Text = "gift" };
        Assert.Equal(Tea with { Item = "green tea" }, avro.Deserialize(replies[0], false));
        Assert.Equal(new("green tea", null), json.Deserialize(replies[1], false));
        Assert.Equal(sale, sales.Deserialize(replies[2], false));
        Assert.Equal("too late", refunds.Deserialize(replies[3], false)!.Reason);
    }

    private static string Encode<T>(SchemaSerde<T> serde, T value)
    {
        var output = new ArrayBufferWriter<byte>();
        serde.Serialize(value, output);
        return Convert.ToHexString(output.WrittenSpan);
    }

    private async Task SendOursAsync<T>(SchemaSerde<T> serde, T value)
    {
        await using var producer = new Ours.Producer<string, T>(new() { BootstrapServers = _bootstrap }, values: serde);
        await producer.SendAsync(_topic, "k", value);
    }

    private async Task<List<T?>> ReadOursAsync<T>(SchemaSerde<T> serde, int count)
    {
        using var limit = new CancellationTokenSource(Polling.Limit);
        var options = new Ours.ConsumerOptions { BootstrapServers = _bootstrap, OffsetReset = Ours.OffsetReset.Earliest };
        await using var consumer = new Ours.Consumer<string, T?>(options, values: serde);
        consumer.Assign(new Ours.TopicPartition(_topic, 0));
        return await consumer.ReadAsync(limit.Token).Take(count).Select(record => record.Value).ToListAsync();
    }

    private async Task SendTheirsAsync<T>(IAsyncSerializer<T> serializer, T value)
    {
        using var producer = new ProducerBuilder<string, T>(new ProducerConfig { BootstrapServers = _bootstrap })
            .SetValueSerializer(serializer)
            .Build();
        await producer.ProduceAsync(_topic, new() { Key = "k", Value = value });
    }

    private Task<T> ReadTheirsAsync<T>(IAsyncDeserializer<T> deserializer)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = _bootstrap,
            GroupId = _topic,
            EnableAutoCommit = false,
        };
        using var consumer = new ConsumerBuilder<string, byte[]>(config).Build();
        consumer.Assign(new TopicPartitionOffset(_topic, 0, 0));
        var message = consumer.Consume(Polling.Limit).Message;
        return deserializer.DeserializeAsync(message.Value, false, new(MessageComponentType.Value, _topic, message.Headers));
    }

    private sealed record Order(string Item, string? Note);
}
