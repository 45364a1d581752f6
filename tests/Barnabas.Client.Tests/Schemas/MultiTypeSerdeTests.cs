using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using Avro;
using Avro.Generic;
using Barnabas.Client.Avro;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.Protobuf;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;
using Confluent.SchemaRegistry.Serdes;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Shop;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;
using Strategy = Confluent.SchemaRegistry.SubjectNameStrategy;

namespace Barnabas.Client.Tests.Schemas;

[Collection(RegistryCollection.Name)]
public sealed class MultiTypeSerdeTests(RegistryBroker broker) : IDisposable
{
    private static readonly Payment Paid = new("42", 5);
    private static readonly Cancellation Canceled = new("42", "late");
    private static readonly Purchase Tea = new() { Item = "tea", Count = 2 };
    private static readonly MultiTypeSerde<object> Json = Serdes
        .ByHeader<object>("type")
        .Add(Serdes.Json(PaymentJson.Default.Payment))
        .Add("canceled", Serdes.Json(PaymentJson.Default.Cancellation))
        .Add("former", Serdes.Json(PaymentJson.Default.Cancellation));

    private readonly Confluent.SchemaRegistry.CachedSchemaRegistryClient _theirs = new([new("schema.registry.url", broker.Url)]);
    private readonly SchemaRegistryClient _registry = broker.Client;
    private readonly string _topic = broker.CreateName();

    private Confluent.Kafka.SerializationContext Context => new(Confluent.Kafka.MessageComponentType.Value, _topic, []);

    public void Dispose() => _theirs.Dispose();

    [Theory, InlineData(null), InlineData("id")]
    public async Task Serializers_see_the_topic_and_change_a_copy_of_the_headers(string? id)
    {
        KeyValuePair<string, byte[]?>[] headers = [new("seen", [1]), new("other", null), new("seen", [2])];
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = broker.BootstrapServers },
            new Echo(),
            new Echo()
        );
        await producer.SendAsync(new(broker.CreateName(), "k", "v") { Headers = [new("earlier", null)] });

        await producer.SendAsync(new(_topic, "k", "v") { Headers = headers, Id = id });

        var record = await Hosts.ReadFirstAsync(broker.Port, _topic);
        Assert.Equal($"k {_topic} True seen,other,seen", Encoding.UTF8.GetString(record.Key!));
        Assert.Equal($"v {_topic} False other,seen", Encoding.UTF8.GetString(record.Value!));
        Assert.Equal(id is null ? ["other", "seen"] : ["other", "seen", "barnabas.id"], record.Headers.Select(each => each.Key));
        Assert.Equal("v"u8.ToArray(), record.Headers[1].Value);
        Assert.Equal([1], headers[0].Value!);
    }

    [Fact]
    public async Task Header_selects_the_type_and_an_unknown_type_is_unreadable()
    {
        await using var producer = new Producer<string, object?>(new() { BootstrapServers = broker.BootstrapServers }, values: Json);
        await using var raw = Producers.To(broker.Port);
        await producer.SendAsync(new(_topic, "k", Canceled) { Headers = [new("type", "Payment"u8.ToArray())] });
        await producer.SendAsync(_topic, "k", Paid);
        await producer.SendAsync(_topic, "k", null);
        await raw.SendAsync(new(_topic, "k", """{"OrderId":"7"}""") { Headers = [new("type", "former"u8.ToArray())] });
        await raw.SendAsync(new(_topic, "k", "{}") { Headers = [new("type", "shipped"u8.ToArray())] });

        Assert.Equal([Canceled, Paid, null, new Cancellation("7", null)], await ReadAsync(Json, 4));
        Assert.Equal("canceled"u8.ToArray(), Assert.Single((await Hosts.ReadFirstAsync(broker.Port, _topic)).Headers).Value);
        var error = await Assert.ThrowsAsync<RecordException>(() => ReadAsync(Json, 5));
        Assert.Contains("names the type shipped, but the serde reads Payment, canceled, former", error.InnerException!.Message);
        var unknown = await Assert.ThrowsAsync<NotSupportedException>(async () => await producer.SendAsync(_topic, "k", Tea));
        Assert.Contains("Purchase", unknown.Message);
    }

    [Fact]
    public async Task Missing_header_and_invalid_composition_are_explained()
    {
        var bare = await Json.PrepareAsync("{}"u8, default, default);
        var untitled = await _registry.CreateJsonSerdeAsync(_topic, PaymentJson.Default.Payment);
        var json = Serdes.BySchema<object>().Add(_registry.CreateJsonDeserializer(PaymentJson.Default.Payment));
        var noTitle = await json.PrepareAsync(Serialize(untitled, Paid), default, default);
        var noId = await json.PrepareAsync("{}"u8, default, default);

        Assert.Contains("no header type", Assert.Throws<InvalidDataException>(() => bare.Deserialize("{}"u8, false)).Message);
        Assert.Contains("no title", Assert.Throws<InvalidDataException>(() => noTitle.Deserialize([], false)).Message);
        Assert.Contains("schema ID", Assert.Throws<InvalidDataException>(() => noId.Deserialize([], false)).Message);
        Assert.Throws<InvalidOperationException>(() => Serialize(Json, Paid));
        Assert.Throws<InvalidOperationException>(() => Json.Deserialize("{}"u8, false));
        Assert.Throws<ArgumentException>(() => Json.Add(untitled));
        Assert.Throws<ArgumentException>(() => Serdes.BySchema<object>().Add(untitled));
        Assert.Throws<NotSupportedException>(() => Serialize(Serdes.BySchema<object>().Add("Other", untitled), Paid));
        Assert.Throws<ArgumentException>(() => json.Add(Serdes.Text));
        Assert.Throws<ArgumentException>(() => json.Add(_registry.CreateAvroDeserializer<Purchase>()));
        await Assert.ThrowsAsync<ArgumentException>(() => _registry.CreateAvroPrimitiveSerdeAsync<int>(SubjectNames.Record));
    }

    [Theory, InlineData(Strategy.Record), InlineData(Strategy.TopicRecord)]
    public async Task Avro_types_are_exchanged_with_Confluent(Strategy strategy)
    {
        var subject = strategy == Strategy.Record ? SubjectNames.Record : SubjectNames.TopicRecord(_topic);
        var (first, second) = (CreateRecord("a.Created"), CreateRecord("b.Created"));
        var serde = Serdes
            .BySchema<object>()
            .Add(await _registry.CreateAvroSerdeAsync<Purchase>(subject))
            .Add(await _registry.CreateAvroSerdeAsync(subject, first.Schema))
            .Add(await _registry.CreateAvroSerdeAsync(subject, second.Schema));
        var config = new AvroSerializerConfig { SubjectNameStrategy = strategy, AutoRegisterSchemas = false };

        Assert.Equal(await new AvroSerializer<Purchase>(_theirs, config).SerializeAsync(Tea, Context), Serialize(serde, Tea));
        Assert.Equal(await new AvroSerializer<GenericRecord>(_theirs, config).SerializeAsync(second, Context), Serialize(serde, second));

        // The first record of each schema is prepared asynchronously, and this one has its schema only in a header.
        config.SchemaIdStrategy = Confluent.SchemaRegistry.SchemaIdSerializerStrategy.Header;
        var context = Context;
        var bytes = await new AvroSerializer<Purchase>(_theirs, config).SerializeAsync(Tea, context);
        await using var raw = new Producer<string, byte[]>(new() { BootstrapServers = broker.BootstrapServers });
        await raw.SendAsync(new(_topic, "k", bytes) { Headers = [new(context.Headers[0].Key, context.Headers[0].GetValueBytes())] });
        await raw.SendAsync(_topic, "k", Serialize(serde, second));
        await raw.SendAsync(_topic, "k", Serialize(serde, first));
        await raw.SendAsync(_topic, "k", Frame(await broker.RegisterAvroAsync($"{CreateRecord("c.Created").Schema}"), 2));

        Assert.Equal([Tea, second, first], await ReadAsync(serde, 3));
        Assert.Contains("type c.Created", (await Assert.ThrowsAsync<RecordException>(() => ReadAsync(serde, 4))).InnerException!.Message);
    }

    [Fact]
    public async Task Branch_of_an_Avro_union_selects_the_type()
    {
        var (other, latest) = (CreateRecord("a.Created"), new SchemaSerdeOptions { UseLatestVersion = true });
        await _registry.RegisterAsync(_topic, new(SchemaFormat.Avro, $"[{other.Schema},{Purchase.Text}]"));
        var serde = Serdes
            .BySchema<object>()
            .Add(await _registry.CreateAvroSerdeAsync<Purchase>(_topic, latest))
            .Add(await _registry.CreateAvroSerdeAsync(_topic, other.Schema, latest));

        Assert.Equal([Tea, other], ((object[])[Tea, other]).Select(each => serde.Deserialize(Serialize(serde, each), false)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Json_types_are_exchanged_with_Confluent()
    {
        var subject = SubjectNames.TopicRecord(_topic);
        var serde = Serdes
            .BySchema<object>()
            .Add(await _registry.CreateJsonSerdeAsync(subject, PaymentJson.Default.Payment))
            .Add(_registry.CreateJsonDeserializer(PaymentJson.Default.Cancellation));
        var own = new JsonSerializerConfig { SubjectNameStrategy = Strategy.TopicRecord };
        var latest = new JsonSerializerConfig(own.ToDictionary()) { AutoRegisterSchemas = false, UseLatestVersion = true };

        var paid = await new JsonSerializer<Payment>(_theirs, latest).SerializeAsync(Paid, Context);
        var canceled = await new JsonSerializer<Cancellation>(_theirs, own).SerializeAsync(Canceled, Context);

        Assert.Equal([Paid, Canceled], new[] { serde.Deserialize(paid, false), serde.Deserialize(canceled, false) });
        var reader = new JsonDeserializer<Payment>(_theirs, new JsonDeserializerConfig { SubjectNameStrategy = Strategy.TopicRecord });
        Assert.Equal(Paid, await reader.DeserializeAsync(Serialize(serde, Paid), false, Context));
        Assert.Throws<NotSupportedException>(() => Serialize(serde, Canceled));
    }

    [Fact]
    public async Task Protobuf_messages_of_one_file_are_selected_without_allocation()
    {
        var subject = SubjectNames.TopicRecord(_topic);
        var refunds = await _registry.CreateProtobufSerdeAsync<Sale.Types.Refund>(subject);
        var serde = Serdes.BySchema<IMessage>().Add(await _registry.CreateProtobufSerdeAsync<Sale>(subject)).Add(refunds);
        IMessage[] messages = [new Sale { Note = new() }, new Sale.Types.Refund { Reason = "late" }];

        Assert.Equal(messages, messages.Select(each => serde.Deserialize(Serialize(serde, each), false)));
        Assert.Contains($"{_topic}-shop.Sale.Refund", await _registry.ListSubjectsAsync());
        Assert.IsType<Sale.Types.Refund>(serde.Deserialize(Frame(refunds.SchemaId, 4, 0, 2), false));
        var bytes = Serialize(serde, messages[1]);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var isReady = serde.PrepareAsync(bytes, default, default).IsCompletedSuccessfully;
        Assert.Equal((0, true), (GC.GetAllocatedBytesForCurrentThread() - before, isReady));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Host_sends_and_handles_several_types_and_dead_letters_an_unknown_one(bool isByHeader)
    {
        var (seen, subject) = (new ConcurrentQueue<object>(), SubjectNames.TopicRecord(_topic));
        await Hosts.WriteAsync(broker.Port, _topic, ("k", "unknown"));
        var host = await Hosts.StartAsync(broker.Port, (_, barnabas) => barnabas
                .AddSchemaRegistry(options => options.Url = broker.Url)
                .AddSchemaSerde(
                    async (registry, token) =>
                        (isByHeader ? Serdes.ByHeader<object>("type") : Serdes.BySchema<object>())
                            .Add(await registry.CreateJsonSerdeAsync(subject, PaymentJson.Default.Payment, cancellationToken: token))
                            .Add(await registry.CreateJsonSerdeAsync(subject, PaymentJson.Default.Cancellation, cancellationToken: token))
                            .ToSchemaSerde()
                )
                .AddProducer<string, object>()
                .AddConsumer<string, object>(
                    _topic,
                    _topic,
                    (record, _) =>
                    {
                        seen.Enqueue(record.Value);
                        return default;
                    },
                    options => options.DeadLetterTopic = $"{_topic}.dead"
                ));
        var producer = host.Services.GetRequiredService<IProducer<string, object>>();

        await producer.SendAsync(_topic, "k", Paid);
        await producer.SendAsync(_topic, "k", Canceled);

        await Polling.Until(() => seen.Count == 2, () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.Equal([Paid, Canceled], seen);
        Assert.Equal("unknown"u8.ToArray(), (await Hosts.ReadFirstAsync(broker.Port, $"{_topic}.dead")).Value);
    }

    private static GenericRecord CreateRecord(string name)
    {
        var record = new GenericRecord(
            (RecordSchema)Schema.Parse($$"""{"type":"record","name":"{{name}}","fields":[{"name":"n","type":"int"}]}""")
        );
        record.Add("n", 1);
        return record;
    }

    private async Task<List<object?>> ReadAsync(IDeserializer<object?> serde, int count)
    {
        await using var consumer = new Consumer<string, object?>(
            new() { BootstrapServers = broker.BootstrapServers, OffsetReset = OffsetReset.Earliest },
            values: serde
        );
        consumer.Assign(new TopicPartition(_topic, 0));
        return await consumer.ReadAsync().Take(count).Select(each => each.Value).ToListAsync().AsTask().WaitAsync(Polling.Limit);
    }

    private sealed class Echo : IContextualSerializer<string>
    {
        public bool Serialize(string value, IBufferWriter<byte> output) => throw new InvalidOperationException("The context is missing.");

        public bool Serialize(string value, IBufferWriter<byte> output, SerializerContext context)
        {
            var names = string.Join(',', context.Headers.Select(each => each.Key));
            context.SetHeader("seen", Encoding.UTF8.GetBytes(value));
            return Serdes.Text.Serialize($"{value} {context.Topic} {context.IsKey} {names}", output);
        }
    }
}
