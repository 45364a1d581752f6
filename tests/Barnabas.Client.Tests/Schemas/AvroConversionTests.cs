using System.Globalization;
using Avro;
using Avro.Generic;
using Barnabas.Client.Avro;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;

namespace Barnabas.Client.Tests.Schemas;

[Collection(RegistryCollection.Name)]
public sealed class AvroConversionTests(RegistryBroker broker)
{
    private const string Cents = """{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}""",
        Mills = """{"type":"fixed","name":"D","size":4,"logicalType":"decimal","precision":9,"scale":3}""";

    [Theory, InlineData("0", 0), InlineData("12.5", 1250), InlineData("15.000", 1500), InlineData("-0.0100", -1)]
    [InlineData("9999999", 999999900), InlineData("0.000000000000", 0)]
    public async Task Decimal_is_rescaled_wherever_it_occurs(string text, int cents)
    {
        var (value, exact) = (decimal.Parse(text, CultureInfo.InvariantCulture), new AvroDecimal(cents, 2));
        var nested = $$"""{"type":"map","values":{"type":"array","items":["null",{{Cents}}]} }""";
        var generated = await broker.Client.CreateAvroSerdeAsync<Basket>(broker.CreateName());

        Assert.Equal(await WriteAsync(Cents, exact), await WriteAsync(Cents, new AvroDecimal(value)));
        Assert.Equal(await WriteAsync(nested, Nest(exact)), await WriteAsync(nested, Nest(value)));
        Assert.Equal(
            Serialize(generated, new Basket { Values = { [0] = exact } }),
            Serialize(generated, new Basket { Values = { [0] = new AvroDecimal(value) } })
        );

        static Dictionary<string, object> Nest(object number) => new() { ["k"] = new[] { number } };
    }

    [Theory, InlineData(1, 3), InlineData(12345, 3), InlineData(10_000_000, 0), InlineData(1, int.MaxValue), InlineData(1, int.MinValue)]
    public Task Decimal_that_would_lose_a_digit_is_rejected(int unscaled, int scale) =>
        Assert.ThrowsAsync<AvroException>(() => WriteAsync(Cents, new AvroDecimal(unscaled, scale)));

    [Fact]
    public async Task Union_prefers_the_branch_that_needs_no_conversion()
    {
        Assert.Equal([2, 0, 0, 0, 10], await WriteAsync($"[{Cents},{Mills}]", new AvroDecimal(0.010m)));
        Assert.Equal([0, 2, 10], await WriteAsync($"[{Cents},{Mills}]", 0.1m));
        Assert.Equal([2, 0, 0, 0, 1], await WriteAsync($"[{Cents},{Mills}]", 0.0010m));
        Assert.Equal([2, 2], await WriteAsync("""["long","int"]""", 1));
    }

    [Fact]
    public async Task Name_of_a_fixed_decimal_takes_a_decimal()
    {
        var type = $$"""["null",{"type":"array","items":{{Mills}} },{"type":"map","values":"D"}]""";

        var bytes = await WriteAsync(type, new Dictionary<string, object> { [""] = -0.1m });

        Assert.Equal([4, 2, 0, 255, 255, 255, 156, 0], bytes);
    }

    [Fact]
    public async Task Other_representation_of_a_number_or_a_time_is_converted()
    {
        var time = new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.FromHours(2));

        await AssertSameAsync("""["null","long"]""", 1, 1L);
        await AssertSameAsync("\"double\"", 1, 1.0);
        await AssertSameAsync("\"double\"", 0.5f, 0.5);
        await AssertSameAsync("""{"type":"long","logicalType":"timestamp-millis"}""", time, time.UtcDateTime);
        await AssertSameAsync("""{"type":"int","logicalType":"date"}""", new DateOnly(2020, 1, 2), time.Date);
        await AssertSameAsync("""{"type":"int","logicalType":"time-millis"}""", new TimeOnly(3, 4, 5), time.TimeOfDay);
        await Assert.ThrowsAsync<AvroException>(() => WriteAsync("""{"type":"long","logicalType":"local-timestamp-millis"}""", time));
        await Assert.ThrowsAsync<AvroException>(() => WriteAsync("\"float\"", 0.1));

        async Task AssertSameAsync(string type, object value, object exact) =>
            Assert.Equal(await WriteAsync(type, exact), await WriteAsync(type, value));
    }

    private async Task<byte[]> WriteAsync(string type, object value)
    {
        var record = new GenericRecord(
            (RecordSchema)AvroSchemas.Parse($$"""{"type":"record","name":"R","fields":[{"name":"f","type":{{type}} }]}""")
        );
        record.Add("f", value);
        return Serialize(await broker.Client.CreateAvroSerdeAsync(broker.CreateName(), record.Schema), record)[Frame(0).Length..];
    }
}
