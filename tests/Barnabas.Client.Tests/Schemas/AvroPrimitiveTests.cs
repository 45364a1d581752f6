using System.Buffers;
using Barnabas.Client.Avro;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;

namespace Barnabas.Client.Tests.Schemas;

[Collection(RegistryCollection.Name)]
public sealed class AvroPrimitiveTests(RegistryBroker broker) : IDisposable
{
    private readonly CachedSchemaRegistryClient _theirs = new(new SchemaRegistryConfig { Url = broker.Url });

    public void Dispose() => _theirs.Dispose();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Primitives_have_the_bytes_and_schemas_of_Confluents_serializers()
    {
        await ExchangeAsync("", "Grüße 😀", new string('x', 200));
        await ExchangeAsync(0, -1, int.MinValue, int.MaxValue);
        await ExchangeAsync(64L, long.MinValue, long.MaxValue);
        await ExchangeAsync(1.5f, float.NaN);
        await ExchangeAsync(-0.1, double.PositiveInfinity);
        await ExchangeAsync(true, false);
        await ExchangeAsync<byte[]>([2, 7], [0, 255, 3], new byte[200], []);
    }

    [Fact]
    public async Task Only_a_nullable_type_reads_null()
    {
        var optional = await broker.Client.CreateAvroPrimitiveSerdeAsync<int?>(broker.CreateName());
        var plain = await broker.Client.CreateAvroPrimitiveSerdeAsync<int>(broker.CreateName());

        Assert.Equal(Serialize(plain, 7), Serialize(optional, 7));
        Assert.Equal(7, optional.Deserialize(Serialize(plain, 7), false));
        Assert.False(optional.Serialize(null, new ArrayBufferWriter<byte>()));
        Assert.Null(optional.Deserialize([], true));
        Assert.Contains("Int32?", Assert.Throws<FormatException>(() => plain.Deserialize([], true)).Message);
    }

    [Fact]
    public async Task Writers_type_is_promoted_or_rejected()
    {
        var (number, bytes) = (await broker.RegisterAvroAsync("\"int\""), await broker.RegisterAvroAsync("\"bytes\""));
        var subject = broker.CreateName();
        var union = await broker.Client.RegisterAsync(subject, new(SchemaRegistry.SchemaFormat.Avro, """["null","bytes"]"""));
        var text = broker.Client.CreateAvroPrimitiveDeserializer<string>();
        var branch = await broker.Client.CreateAvroPrimitiveSerdeAsync<byte[]>(subject, new() { UseLatestVersion = true });

        Assert.Equal(3L, broker.Client.CreateAvroPrimitiveDeserializer<long>().Deserialize(Frame(number, 6), false));
        Assert.Equal("é", text.Deserialize(Frame(bytes, [.. "é"u8]), false));
        Assert.Equal(Frame(union, 2, 2, 65), Serialize(branch, [65]));
        Assert.Equal("A", text.Deserialize(Frame(union, 2, 2, 65), false));
        Assert.Null(text.Deserialize(Frame(union, 0), false));
        Assert.Contains("cannot read", Assert.Throws<InvalidDataException>(() => text.Deserialize(Frame(number, 6), false)).Message);
        Assert.Throws<NotSupportedException>(broker.Client.CreateAvroPrimitiveDeserializer<Guid>);
        Assert.Throws<NotSupportedException>(broker.Client.CreateAvroPrimitiveDeserializer<DayOfWeek>);
    }

    /// <summary>Each client registers one subject and only looks up the other, so both must have the same schema.</summary>
    private async Task ExchangeAsync<T>(params T[] values)
    {
        var (ours, theirs) = (broker.CreateName(), broker.CreateName());
        await broker.Client.CreateAvroPrimitiveSerdeAsync<T>($"{ours}-key");
        var context = new SerializationContext(MessageComponentType.Key, ours);
        await new AvroSerializer<T>(_theirs).SerializeAsync(values[0], new(MessageComponentType.Key, theirs));
        var serde = await broker.Client.CreateAvroPrimitiveSerdeAsync<T>($"{theirs}-key", new() { AutoRegister = false });
        var writer = new AvroSerializer<T>(_theirs, new AvroSerializerConfig { AutoRegisterSchemas = false });
        foreach (var value in values)
        {
            var bytes = await writer.SerializeAsync(value, context);

            Assert.Equal(bytes, Serialize(serde, value));
            Assert.Equal(value, serde.Deserialize(bytes, false));
            Assert.Equal(value, await new AvroDeserializer<T>(_theirs).DeserializeAsync(Serialize(serde, value), false, context));
        }
    }
}
