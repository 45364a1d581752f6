using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;

namespace Barnabas.Client.Tests.Schemas;

/// <summary>Tests which absent properties make a JSON record unreadable.</summary>
[Collection(RegistryCollection.Name)]
public sealed partial class JsonPresenceTests(RegistryBroker broker)
{
    private const string Canceled = """{"OrderId":"42","Reason":"late"}""";

    private readonly SchemaRegistryClient _registry = broker.Client;

    [Fact]
    public async Task Writer_may_omit_the_defaults_that_its_schema_declares()
    {
        var omitting = new BasketJson(new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault });
        var writer = await _registry.CreateJsonSerdeAsync(broker.CreateName(), omitting.Basket);
        var bytes = Serialize(writer, new([new("a", 0)], new() { ["k"] = new("b", 0) }, new Cash(0), new("c", 0)));

        var basket = _registry.CreateJsonDeserializer(BasketJson.Default.Basket).Deserialize(bytes, false)!;

        Assert.DoesNotContain("Amount", Encoding.UTF8.GetString(bytes));
        Assert.Equal((new Payment("a", 0), new Cash(0)), (basket.Items[0], basket.Method));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"properties":{"OrderId":{},"Tip":{"properties":{"Amount":{}}}}}""")]
    [InlineData("""{"oneOf":[{"required":["OrderId","Amount"]},{"required":["OrderId"]}]}""")]
    public async Task Writer_that_does_not_declare_a_property_is_checked_record_by_record(string schema)
    {
        var id = await RegisterAsync(schema);
        var fresh = new JsonSerializerOptions(JsonSerializerDefaults.Web) { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

        AssertChecked(BasketJson.Default.Payment);
        AssertChecked(BasketJson.Default.Compact);
        AssertChecked((JsonTypeInfo<Compact>)fresh.GetTypeInfo(typeof(Compact)));

        void AssertChecked<T>(JsonTypeInfo<T> type)
        {
            var reader = _registry.CreateJsonDeserializer(type);
            Assert.Contains("Amount = 5", $"{Read(reader, id, """{"orderId":"42","\u0061mount":5}""")}");
            Assert.Matches(@"\$\.[Aa]mount.*ValidateJson", Assert.Throws<JsonException>(() => Read(reader, id, Canceled)).Message);
            Assert.Contains("Amount = 0", $"{Read(_registry.CreateJsonDeserializer(type, validateJson: false), id, Canceled)}");
        }
    }

    [Theory]
    [InlineData("""{"Items":[{"OrderId":"a","Amount":1},{"OrderId":"b"}]}""", "$.Items[1].Amount")]
    [InlineData("""{"Items":[],"ByKey":{"secret":{"OrderId":"b"}}}""", "$.ByKey.*.Amount")]
    [InlineData("""{"Items":[],"Method":{"$type":"cash"}}""", "$.Method.Amount")]
    [InlineData("""{"Items":[],"Last":{"OrderId":"b"}}""", "$.Last.Amount")]
    [InlineData("""{"Items":[],"Next":{"Next":null}}""", "$.Next.Items")]
    public async Task Nested_objects_are_checked(string json, string path)
    {
        var (id, reader) = (await RegisterAsync("{}"), _registry.CreateJsonDeserializer(BasketJson.Default.Basket));

        Assert.Contains(path, Assert.Throws<JsonException>(() => Read(reader, id, json)).Message);
    }

    [Theory, InlineData(401), InlineData(403), InlineData(404)]
    public void Reference_that_the_registry_withholds_is_a_warning_and_only_its_values_are_not_checked(int status)
    {
        const string Schema = """
            {"schemaType":"JSON","references":[{"name":"p.json","subject":"payment","version":1}],
             "schema":"{\"properties\":{\"Items\":{\"items\":{\"$ref\":\"p.json\"}}}}"}
            """;
        var (requests, warnings) = (0, new List<string>());
        using var server = new WebServer(_ =>
            requests++ == 0 ? (200, Schema) : (status, $$"""{"error_code":{{status}}01,"message":"no"}""")
        );
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = server.Url, OnWarning = warnings.Add });
        var reader = registry.CreateJsonDeserializer(BasketJson.Default.Basket);

        Assert.Equal(new("a", 0), Read(reader, 1, """{"Items":[{"OrderId":"a"}]}""")!.Items[0]);
        Assert.Contains("$.Last.Amount", Assert.Throws<JsonException>(() => Read(reader, 1, """{"Last":{"OrderId":"a"}}""")).Message);
        Assert.Contains("version 1 of payment", Assert.Single(warnings));
    }

    [Theory]
    [InlineData("""{"$ref":"https://example.invalid/payment.json"}""")]
    [InlineData("""{"$ref":"#payment","definitions":{"p":{"$id":"#payment","properties":{"Amount":{}}}}}""")]
    [InlineData("""{"$ref":"#/missing"}""")]
    [InlineData("""{"$ref":"#/$defs/base","properties":{"Amount":{}},"$defs":{"base":{}}}""")]
    [InlineData("""{"patternProperties":{"^Amount$":{}}}""")]
    [InlineData("""{"if":{"required":["OrderId"]},"then":{"properties":{"Amount":{}}}}""")]
    [InlineData("""{"anyOf":[{}],"oneOf":[{"properties":{"Amount":{}}}]}""")]
    [InlineData("not JSON")]
    public void Part_of_a_schema_that_is_not_understood_may_declare_any_property(string schema) =>
        Assert.Null(PresenceCheckBuilder.Build(BasketJson.Default.Payment, true, SchemaShape.Any, SchemaShapeParser.Parse(schema)));

    [Fact]
    public async Task Readers_schema_requires_a_property_unless_that_has_a_default_or_is_nullable()
    {
        var id = await RegisterAsync("{}");
        var strict = await CreateAsync(BasketJson.Default.Settable, """{"required":["OrderId","Amount","Currency","Note"]}""");
        var defaulted = await CreateAsync(BasketJson.Default.Settable, """{"required":["Amount"],"properties":{"Amount":{"default":0}}}""");
        var optional = await CreateAsync(BasketJson.Default.Payment, """{"properties":{"OrderId":{},"Amount":{}}}""");

        Assert.Contains("$.Amount", Assert.Throws<JsonException>(() => Read(strict, id, Canceled)).Message);
        Assert.Equal("EUR", Read(strict, id, """{"OrderId":"42","Amount":5}""")!.Currency);
        Assert.Equal("42", Read(defaulted, id, Canceled)!.OrderId);
        Assert.Throws<JsonException>(() => Read(optional, id, Canceled));
    }

    [Fact]
    public void Check_allocates_nothing_and_is_omitted_for_the_readers_own_schema()
    {
        var type = BasketJson.Default.Basket;
        var json = """{"items":[{"OrderId":"a","Amount":1}],"Method":{"$type":"cash","Amount":1},"Other":[{}]}"""u8;
        var check = PresenceCheckBuilder.Build(type, true, SchemaShape.Any, SchemaShape.Any)!;
        check.FindMissing(json);
        var before = GC.GetAllocatedBytesForCurrentThread();

        var missing = check.FindMissing(json);

        Assert.Equal((0, null), (GC.GetAllocatedBytesForCurrentThread() - before, missing));
        Assert.Null(PresenceCheckBuilder.Build(type, true, SchemaShape.Any, SchemaShapeParser.Parse(ExportedSchema.Create(type, null))));
    }

    [Fact]
    public async Task Names_of_generic_types_include_their_arguments()
    {
        var topic = broker.CreateName();
        var paid = await _registry.CreateJsonSerdeAsync(SubjectNames.TopicRecord(topic), BasketJson.Default.EnvelopePayment);
        var other = _registry.CreateJsonDeserializer(BasketJson.Default.EnvelopeCompact);
        var value = new Envelope<Payment>(new("42", 5));

        Assert.Equal(value, Serdes.BySchema<object>().Add(other).Add(paid).Deserialize(Serialize(paid, value), false));
        Assert.Contains($"{topic}-EnvelopeOfPayment", await _registry.ListSubjectsAsync());
        var byHeader = Serdes.ByHeader<object>("type").Add(other).Add(paid);
        Assert.Throws<ArgumentException>(() => byHeader.Add("EnvelopeOfCompact", other));
    }

    private static T? Read<T>(IDeserializer<T?> reader, int id, string json) =>
        reader.Deserialize(Frame(id, Encoding.UTF8.GetBytes(json)), false);

    private Task<int> RegisterAsync(string schema) => _registry.RegisterAsync(broker.CreateName(), new(SchemaFormat.Json, schema));

    private Task<SchemaSerde<T>> CreateAsync<T>(JsonTypeInfo<T> type, string schema) =>
        _registry.CreateJsonSerdeAsync(broker.CreateName(), type, new SchemaDefinition(SchemaFormat.Json, schema));

    internal record struct Compact(string OrderId, decimal Amount);

    internal sealed record Envelope<T>(T Data);

    [JsonDerivedType(typeof(Cash), "cash"), JsonDerivedType(typeof(Gift), "gift")]
    internal abstract record Method;

    internal sealed record Cash(decimal Amount) : Method;

    internal sealed record Gift : Method;

    internal sealed record Basket(Payment[] Items, Dictionary<string, Payment>? ByKey, Method? Method, Compact? Last, Basket? Next = null);

    internal sealed class Settable
    {
        public string OrderId { get; set; } = null!;

        public decimal Amount { get; set; }

        public string Currency { get; set; } = "EUR";

        public string? Note { get; set; }
    }

    [JsonSerializable(typeof(Basket))]
    [JsonSerializable(typeof(Settable))]
    [JsonSerializable(typeof(Envelope<Payment>))]
    [JsonSerializable(typeof(Envelope<Compact>))]
    internal sealed partial class BasketJson : JsonSerializerContext;
}
