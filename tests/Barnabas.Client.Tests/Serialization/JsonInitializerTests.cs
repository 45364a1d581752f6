using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Barnabas.Client.Serialization;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;

namespace Barnabas.Client.Tests.Serialization;

public sealed partial class JsonInitializerTests
{
    [Theory]
    [InlineData("""{"Item":"tea"}""")]
    [InlineData("""{"item":"tea","quantity":0,"currency":null}""")]
    [InlineData("""{"Item":"tea","Quantity":"3","Day":"Friday","Tags":["x"],"Secret":5,"Other":1}""")]
    [InlineData("""{"Item":"tea","Children":[{"Item":"rice"},{"Item":"salt","Quantity":0}],"Size":{"Width":2}}""")]
    public void Generated_code_reads_the_same_values_as_reflection(string json)
    {
        var bytes = Encoding.UTF8.GetBytes(json);

        AssertSame(Serdes.Json(Context.Default.Plain), Serdes.Json<Plain>());
        AssertSame(Serdes.Json(Context.Default.Positional), Serdes.Json<Positional>());
        AssertSame(Serdes.Json(new Context(new(JsonSerializerDefaults.Web)).Positional), Serdes.Json<Positional>());

        void AssertSame<T>(ISerde<T> generated, ISerde<T> reflection) =>
            Assert.Equal(
                Encoding.UTF8.GetString(Serialize(reflection, reflection.Deserialize(bytes, false))),
                Encoding.UTF8.GetString(Serialize(reflection, generated.Deserialize(bytes, false)))
            );
    }

    [Fact]
    public void Records_do_not_share_an_initial_value_and_required_members_stay_required()
    {
        var serde = Serdes.Json(Context.Default.Positional);
        var (first, second) = (serde.Deserialize("""{"Item":"a"}"""u8, false)!, serde.Deserialize("""{"Item":"b"}"""u8, false)!);

        Assert.Equal((1, "EUR", "a!", 7), (first.Quantity, first.Currency, first.Label, first.Secret));
        Assert.NotSame(first.Tags, second.Tags);
        Assert.Throws<JsonException>(() => Serdes.Json(Context.Default.Plain).Deserialize("""{"Quantity":1}"""u8, false));
    }

    [Fact]
    public void Accessor_with_a_body_receives_only_the_value_that_was_read() =>
        Assert.Equal(2, Serdes.Json(Context.Default.Guarded).Deserialize("""{"Item":"a","Count":2}"""u8, false)!.Count);

    internal sealed record Guarded(string Item)
    {
        public int Count
        {
            get;
            init => field = value > 0 ? value : throw new ArgumentOutOfRangeException(nameof(value));
        }
    }

    internal sealed record Plain
    {
        public required string Item { get; init; }

        [JsonNumberHandling(JsonNumberHandling.AllowReadingFromString)]
        public int Quantity { get; init; } = 1;

        public string? Currency { get; init; } = "EUR";

        public Plain[] Children { get; init; } = [];

        public Size Size { get; init; } = new(9);
    }

    internal abstract record Priced
    {
        public string? Currency { get; init; } = "EUR";
    }

    internal sealed record Positional(string Item) : Priced
    {
        [JsonNumberHandling(JsonNumberHandling.AllowReadingFromString)]
        public int Quantity { get; init; } = 1;

        [JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))]
        public DayOfWeek Day { get; init; } = DayOfWeek.Monday;

        public string Label { get; init; } = Item + "!";

        public List<string> Tags { get; init; } = [];

        [JsonIgnore]
        public int Secret { get; init; } = 7;

        public Positional[] Children { get; init; } = [];

        public Size? Size { get; init; }
    }

    [method: JsonConstructor]
    internal readonly record struct Size(int Width)
    {
        public int Height { get; init; } = 4;
    }

    [JsonSerializable(typeof(Guarded))]
    [JsonSerializable(typeof(Plain))]
    [JsonSerializable(typeof(Positional))]
    internal sealed partial class Context : JsonSerializerContext;
}
