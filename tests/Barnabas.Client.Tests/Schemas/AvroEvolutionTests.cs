using System.Globalization;
using System.Numerics;
using Avro;
using Avro.Generic;
using Barnabas.Client.Avro;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;

namespace Barnabas.Client.Tests.Schemas;

/// <summary>
/// Compares the bytes and values of random, evolving schemas with an oracle. BARNABAS_SEED selects the first pair of schemas, and
/// BARNABAS_AVRO_ROUNDS sets the number of pairs (300).
/// </summary>
[Collection(RegistryCollection.Name)]
public sealed class AvroEvolutionTests(RegistryBroker broker)
{
    private const int ValuesPerRound = 6;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Evolved_schema_reads_the_right_value_or_rejects_the_record()
    {
        var (rounds, readable) = (ReadOption("BARNABAS_AVRO_ROUNDS") ?? 300, 0);
        foreach (var seed in Enumerable.Range(ReadOption("BARNABAS_SEED") ?? 0, rounds))
        {
            var generator = new AvroGenerator(new(seed));
            var (writer, reader) = generator.CreateSchemas();
            try
            {
                readable += await CountReadableAsync(generator, writer, reader);
            }
            catch (Exception error)
            {
                Assert.Fail($"BARNABAS_SEED={seed}\nWriter: {writer}\nReader: {reader}\n{error}");
            }
        }

        Assert.True(readable > rounds * ValuesPerRound / 2, $"Only {readable} records were readable, so few values were compared.");
    }

    private static int? ReadOption(string name) => int.TryParse(Environment.GetEnvironmentVariable(name), out var given) ? given : null;

    private static object? CreateValue(AvroDatum datum, AvroModel type, Schema schema) =>
        schema switch
        {
            UnionSchema union => CreateValue(datum, datum.Type, union[type.Children.IndexOf(datum.Type)]),
            RecordSchema record => CreateRecord(datum, record),
            ArraySchema array => datum.Items.Select(each => CreateValue(each, type.Children[0], array.ItemSchema)).ToArray(),
            MapSchema map => datum
                .Items.Index()
                .ToDictionary(each => $"{each.Index}", each => CreateValue(each.Item, type.Children[0], map.ValueSchema)),
            EnumSchema symbols => new GenericEnum(symbols, (string)datum.Value!),
            FixedSchema sized => new GenericFixed(sized, (byte[])datum.Value!),
            _ => AvroOracle.ConvertScalar(datum, type),
        };

    private static GenericRecord CreateRecord(AvroDatum datum, RecordSchema schema)
    {
        var record = new GenericRecord(schema);
        schema.Fields.ForEach(each =>
            record.Add(each.Pos, CreateValue(datum.Items[each.Pos], datum.Type.Fields[each.Pos].Type, each.Schema))
        );
        return record;
    }

    private static string Print(object? value) =>
        value switch
        {
            GenericRecord record =>
                $"{record.Schema.Fullname}({string.Join(',', record.Schema.Fields.Select(each => Print(record[each.Name])))})",
            object[] items => $"[{string.Join(',', items.Select(Print))}]",
            Dictionary<string, object> map => $"map({string.Join(',', map.Select(each => $"{each.Key}={Print(each.Value)}"))})",
            GenericEnum symbol => symbol.Schema.Fullname + Print(symbol.Value),
            GenericFixed bytes when bytes.Schema.GetProperty("precision") is null => bytes.Schema.Fullname + Print(bytes.Value),

            // An application applies the scale of its own schema to these bytes.
            GenericFixed bytes => Print(
                new AvroDecimal(
                    new BigInteger(bytes.Value, isBigEndian: true),
                    int.Parse(bytes.Schema.GetProperty("scale") ?? "0", CultureInfo.InvariantCulture)
                )
            ),
            _ => AvroOracle.PrintScalar(value),
        };

    private async Task<int> CountReadableAsync(AvroGenerator generator, AvroModel writer, AvroModel reader)
    {
        var schema = (RecordSchema)AvroSchemas.Parse($"{writer}");
        var serde = await broker.Client.CreateAvroSerdeAsync(broker.CreateName(), schema);
        var evolved = await broker
            .Client.CreateAvroDeserializer((RecordSchema)AvroSchemas.Parse($"{reader}"))
            .PrepareAsync(Frame(serde.SchemaId), default, default);
        var readable = 0;
        for (var i = 0; i < ValuesPerRound; i++)
        {
            var (datum, oracle) = (generator.CreateDatum(writer), new AvroOracle());
            Assert.Equal(Frame(serde.SchemaId, datum.Encode(writer, hasSizedBlocks: false)), Serialize(serde, CreateRecord(datum, schema)));

            var bytes = Frame(serde.SchemaId, datum.Encode(writer, hasSizedBlocks: i % 2 == 1));
            Assert.Equal(oracle.Read(datum, writer), Print(serde.Deserialize(bytes, false)));

            var expected = oracle.Read(datum, reader);
            try
            {
                Assert.Equal(expected, Print(evolved.Deserialize(bytes, false)));
                readable++;
            }
            catch (Exception error) when (error is AvroException or InvalidDataException)
            {
                Assert.True(oracle.MayReject || expected.Contains(AvroOracle.Unreadable), $"Expected {expected}, but: {error}");
            }
        }

        return readable;
    }
}
