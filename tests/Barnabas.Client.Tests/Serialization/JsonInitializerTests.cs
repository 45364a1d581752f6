using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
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

    [Fact]
    public void Accessor_with_a_body_sees_the_properties_that_precede_it() =>
        Assert.Equal(20, Serdes.Json(Context.Default.Taxed).Deserialize("""{"Net":10,"Rate":2}"""u8, false)!.Gross);

    [Fact]
    public void Fallback_of_a_getter_is_not_an_initial_value() =>
        Assert.Equal("Ann", Serdes.Json(Context.Default.Account).Deserialize("""{"Owner":"Ann"}"""u8, false)!.Display);

    [Theory, InlineData(JsonIgnoreCondition.WhenWritingNull), InlineData(JsonIgnoreCondition.WhenWritingDefault)]
    public void Value_that_the_serde_omits_is_read_as_it_was_sent(JsonIgnoreCondition condition)
    {
        var serde = Serdes.Json(new Context(new() { DefaultIgnoreCondition = condition }).Account);
        var sent = new Account
        {
            Plan = null,
            Display = "",
            IsActive = false,
            Seats = 0,
        };

        Assert.Equal(sent, serde.Deserialize(Serialize(serde, sent), false));
        Assert.Equal("EUR", serde.Deserialize("{}"u8, false)!.Currency);
    }

    [Fact]
    public void Constructor_runs_again_only_for_an_absent_property_and_may_then_fail()
    {
        var serde = Serdes.Json(Context.Default.Encoded);
        var before = Encoded.Constructions;

        var complete = serde.Deserialize("""{"Token":"aGVsbG8=","Kind":"k"}"""u8, false)!;

        Assert.Equal(("hello", "k", 1), (complete.Token, complete.Kind, Encoded.Constructions - before));
        Assert.Equal("hello", serde.Deserialize("""{"Token":"aGVsbG8="}"""u8, false)!.Token);
    }

    [Fact]
    public void Options_that_are_not_read_only_keep_initial_values_and_changes_by_hand()
    {
        var changed = Resolve();
        changed.Properties.Single(each => each.Name == "currency").Name = "unit";

        Assert.Equal("EUR", Serdes.Json(Resolve()).Deserialize("""{"item":"a"}"""u8, false)!.Currency);
        Assert.Equal("NOK", Serdes.Json(changed).Deserialize("""{"item":"a","unit":"NOK"}"""u8, false)!.Currency);

        static JsonTypeInfo<Plain> Resolve() =>
            (JsonTypeInfo<Plain>)
                new JsonSerializerOptions(JsonSerializerDefaults.Web) { TypeInfoResolver = Context.Default }.GetTypeInfo(typeof(Plain));
    }

    internal sealed class Encoded
    {
        public Encoded(string token)
        {
            Constructions++;
            Token = Encoding.UTF8.GetString(Convert.FromBase64String(token));
        }

        public static int Constructions { get; private set; }

        public string Token { get; }

        public string? Kind { get; init; }
    }

    internal sealed record Guarded(string Item)
    {
        public int Count
        {
            get;
            init => field = value > 0 ? value : throw new ArgumentOutOfRangeException(nameof(value));
        }
    }

    internal sealed record Taxed
    {
        public int Rate { get; init; } = 1;

        public int Net
        {
            get;
            init => (field, Gross) = (value, value * Rate);
        }

        public int Gross { get; private set; }
    }

    internal sealed record Account
    {
        public string? Plan { get; init; } = "free";

        public string Owner { get; init; } = "";

        public string Display
        {
            get => field ?? Owner;
            init;
        }

        public bool IsActive { get; init; } = true;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Seats { get; init; } = 1;

        public string Currency { get; init; } = "EUR";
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

    [JsonSerializable(typeof(Account))]
    [JsonSerializable(typeof(Taxed))]
    [JsonSerializable(typeof(Encoded))]
    [JsonSerializable(typeof(Guarded))]
    [JsonSerializable(typeof(Plain))]
    [JsonSerializable(typeof(Positional))]
    internal sealed partial class Context : JsonSerializerContext;
}
