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
    public void Type_with_accessor_bodies_keeps_its_initial_values()
    {
        var serde = Serdes.Json(Context.Default.Trimmed);

        var (first, second) = (serde.Deserialize("""{"Id":" a "}"""u8, false)!, serde.Deserialize("""{"Quantity":0}"""u8, false)!);

        Assert.Equal(("a", 1, "EUR"), (first.Id, first.Quantity, first.Currency));
        Assert.Equal(("none", 0), (second.Id, second.Quantity));
        Assert.Equal(10, Serdes.Json(Context.Default.Taxed).Deserialize("""{"Net":10}"""u8, false)!.Gross);
    }

    [Fact]
    public void Lazy_getter_does_not_run_before_the_object_is_complete() =>
        Assert.Equal("TEA", Serdes.Json(Context.Default.Slugged).Deserialize("""{"Name":"Tea"}"""u8, false)!.Slug);

    [Fact]
    public void Constructor_runs_once_with_the_values_of_the_record()
    {
        var before = Encoded.Constructions;

        var value = Serdes.Json(Context.Default.Encoded).Deserialize("""{"Token":"aGVsbG8="}"""u8, false)!;

        Assert.Equal(("hello", "text", 1), (value.Token, value.Kind, Encoded.Constructions - before));
    }

    [Theory, InlineData(JsonObjectCreationHandling.Replace), InlineData(JsonObjectCreationHandling.Populate)]
    public void Callbacks_setters_and_extension_data_see_a_constructed_object(JsonObjectCreationHandling handling)
    {
        var serde = Serdes.Json(new Context(new() { PreferredObjectCreationHandling = handling }).Observed);

        var value = serde.Deserialize("""{"B":2,"x":1,"Log":["no"],"A":1,"y":2,"Id":"i"}"""u8, false)!;

        Assert.Equal(["before i 7", "B", "A", "after"], value.Log);
        Assert.Equal((1, 2, 3L), (value.Rest["X"].GetInt32(), value.Rest["Y"].GetInt32(), value.Limit));
    }

    [Fact]
    public void Strict_options_still_apply_and_a_failed_read_does_not_affect_the_next()
    {
        var strict = new Context(new() { RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true });
        var serde = Serdes.Json(strict.Positional);

        Assert.Throws<JsonException>(() => serde.Deserialize("""{"Quantity":5}"""u8, false));
        Assert.Throws<JsonException>(() => serde.Deserialize("""{"Quantity":5,"Item":null}"""u8, false));
        Assert.Throws<JsonException>(() => serde.Deserialize("""{"Item":"a","Label":null}"""u8, false));
        Assert.Equal(1, serde.Deserialize("""{"Item":"a"}"""u8, false)!.Quantity);
    }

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
    public void Constructor_that_decodes_its_argument_receives_the_value_that_was_read()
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

    [Fact]
    public void Populated_collections_keep_their_entries_and_a_setter_with_a_body_gets_no_null()
    {
        var serde = Serdes.Json(new Context(new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault }).Populated);

        var value = serde.Deserialize("""{"Fixed":[2],"Replaceable":[2],"Name":" a "}"""u8, false)!;

        Assert.Equal([1, 2, 1, 2], [.. value.Fixed, .. value.Replaceable!]);
        Assert.Equal(("a", 0, null, 5), (value.Name, value.Count, value.Limit, value.Settable));
    }

    internal sealed class Populated
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int> Fixed { get; } = [1];

        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<int>? Replaceable { get; init; } = [1];

        public string? Name
        {
            get;
            init => field = value!.Trim();
        }

        public int Count { get; init; } = 4;

        public int? Limit { get; init; } = 4;

        public int Settable { get; set; } = 5;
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

        public string? Kind { get; init; } = "text";
    }

    internal sealed class Slugged
    {
        private string? _slug;

        public string Slug
        {
            get => _slug ??= Name.ToUpperInvariant();
            init => _slug = value;
        }

        public string Name { get; init; } = "";
    }

    internal sealed record Trimmed
    {
        public string Id
        {
            get;
            init => field = value.Trim();
        } = "none";

        public int Quantity { get; init; } = 1;

        public string Currency
        {
            get => field.ToUpperInvariant();
            init;
        } = "eur";
    }

    internal sealed record Observed(string Id, long Limit = 3) : IJsonOnDeserializing, IJsonOnDeserialized
    {
        public List<string> Log { get; } = [];

        public int Count { get; init; } = 7;

        public int A
        {
            get => Log.IndexOf("A");
            set => Log.Add("A");
        }

        public int B
        {
            get => Log.IndexOf("B");
            set => Log.Add("B");
        }

        [JsonExtensionData]
        public Dictionary<string, JsonElement> Rest { get; set; } = new(StringComparer.OrdinalIgnoreCase);

        public void OnDeserializing() => Log.Add($"before {Id} {Count}");

        public void OnDeserialized() => Log.Add("after");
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

    [JsonSerializable(typeof(Populated))]
    [JsonSerializable(typeof(Slugged))]
    [JsonSerializable(typeof(Trimmed))]
    [JsonSerializable(typeof(Observed))]
    [JsonSerializable(typeof(Account))]
    [JsonSerializable(typeof(Taxed))]
    [JsonSerializable(typeof(Encoded))]
    [JsonSerializable(typeof(Guarded))]
    [JsonSerializable(typeof(Plain))]
    [JsonSerializable(typeof(Positional))]
    internal sealed partial class Context : JsonSerializerContext;
}
