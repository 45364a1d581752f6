using System.Text;
using System.Text.Json.Serialization;
using Barnabas.Base.Bytes;
using Barnabas.Client.Serialization;

namespace Barnabas.Client.Tests.Serialization;

public sealed partial class SerdeTests
{
    public static TheoryData<object, string> RecordedFromJava =>
        new()
        {
            { "Grüße 😀", "4772c3bcc39f6520f09f9880" },
            { (short)-2, "fffe" },
            { 1_234_567_890, "499602d2" },
            { long.MinValue + 1, "8000000000000001" },
            { 1.5e-3f, "3ac49ba6" },
            { -Math.PI, "c00921fb54442d18" },
            {
                Guid.Parse("00112233-4455-6677-8899-aabbccddeeff"),
                "30303131323233332d343435352d363637372d383839392d616162626363646465656666"
            },
        };

    [Theory]
    [MemberData(nameof(RecordedFromJava))]
    public void Serialized_bytes_match_Java(object value, string hex)
    {
        switch (value)
        {
            case string text:
                Assert.Equal((hex, text), RoundTrip(text));
                break;
            case short number:
                Assert.Equal((hex, number), RoundTrip(number));
                break;
            case int number:
                Assert.Equal((hex, number), RoundTrip(number));
                break;
            case long number:
                Assert.Equal((hex, number), RoundTrip(number));
                break;
            case float number:
                Assert.Equal((hex, number), RoundTrip(number));
                break;
            case double number:
                Assert.Equal((hex, number), RoundTrip(number));
                break;
            default:
                Assert.Equal((hex, (Guid)value), RoundTrip((Guid)value));
                break;
        }
    }

    [Fact]
    public void Null_and_empty_values_are_distinct()
    {
        Assert.Equal((null, null), RoundTrip<string?>(null));
        Assert.Equal(("", ""), RoundTrip<string?>(""));
        Assert.Equal((null, null), RoundTrip<byte[]?>(null));
        Assert.Equal(("", []), RoundTrip<byte[]?>([]));
        Assert.Equal((null, null), RoundTrip<long?>(null));
        Assert.Equal(("0000000000000007", 7L), RoundTrip<long?>(7));
    }

    [Fact]
    public void Number_with_the_wrong_size_or_null_is_rejected()
    {
        Assert.Contains(
            "3 bytes as Int32, which has 4",
            Assert.Throws<FormatException>(() => Serdes.Int32.Deserialize(new byte[3], false)).Message
        );
        Assert.Contains("Int32?", Assert.Throws<FormatException>(() => Serdes.Int32.Deserialize(default, true)).Message);
    }

    [Fact]
    public void Json_uses_source_generated_type_info()
    {
        var serde = Serdes.Json(OrderContext.Default.Order);
        using var output = new ByteWriter();
        Assert.True(serde.Serialize(new Order("book", 2), output));
        Assert.True(serde.Serialize(new Order("pen", 1), output));
        Assert.Equal("""{"Item":"book","Count":2}{"Item":"pen","Count":1}""", Encoding.UTF8.GetString(output.Written));
        Assert.Equal(new Order("cup", 3), serde.Deserialize("""{"Item":"cup","Count":3}"""u8, false));
        Assert.False(serde.Serialize(null, output));
        Assert.Null(serde.Deserialize(default, true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Json_reads_names_in_any_case_and_rejects_an_object_of_another_type(bool isGenerated)
    {
        var serde = isGenerated ? Serdes.Json(OrderContext.Default.Order) : Serdes.Json<Order>();
        using var output = new ByteWriter();
        serde.Serialize(new Order("book", 2), output);

        Assert.Equal("""{"Item":"book","Count":2}""", Encoding.UTF8.GetString(output.Written));
        Assert.Equal(new Order("cup", 3), serde.Deserialize("""{"added":{"x":[1]},"item":"cup","count":3}"""u8, false));
        Assert.Equal(new Order("cup", 0), serde.Deserialize("""{"\u0069tem":"cup"}"""u8, false));
        Assert.NotNull(serde.Deserialize("{}"u8, false));
        Assert.Null(serde.Deserialize("null"u8, false));
        var error = Assert.Throws<System.Text.Json.JsonException>(() => serde.Deserialize("""{"customer":{"item":"d"}}"""u8, false));
        Assert.Contains("none of the properties", error.Message);
    }

    [Fact]
    public void Json_by_reflection_keeps_public_fields_and_takes_options()
    {
        using var output = new ByteWriter();
        Serdes.Json<(int, string)>().Serialize((1, "a"), output);
        Serdes.Json<Order>(System.Text.Json.JsonSerializerOptions.Web).Serialize(new Order("pen", 1), output);

        Assert.Equal("""{"Item1":1,"Item2":"a"}{"item":"pen","count":1}""", Encoding.UTF8.GetString(output.Written));
    }

    [Fact]
    public void Type_without_a_serde_is_rejected_with_a_suggestion() =>
        Assert.Contains("Serdes.Json(MyContext.Default.Order)", Assert.Throws<NotSupportedException>(() => Serdes.For<Order>()).Message);

    private static (string? Hex, T Value) RoundTrip<T>(T value)
    {
        var serde = Serdes.For<T>();
        using var output = new ByteWriter();
        var hasValue = serde.Serialize(value, output);
        return (hasValue ? Convert.ToHexStringLower(output.Written) : null, serde.Deserialize(output.Written, !hasValue));
    }

    internal sealed record Order(string Item, int Count);

    [JsonSerializable(typeof(Order))]
    internal sealed partial class OrderContext : JsonSerializerContext;
}
