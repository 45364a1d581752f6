using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.SchemaRegistry;
using static Barnabas.Client.Tests.Schemas.RegistryBroker;

namespace Barnabas.Client.Tests.Schemas;

public sealed record Payment(string OrderId, decimal Amount);

public sealed record Cancellation(string OrderId, string? Reason);

public sealed record LaterPayment(string OrderId, decimal Amount)
{
    public int Quantity { get; init; } = 1;

    public string Currency { get; init; } = "EUR";
}

public sealed class Refund(string orderId, decimal amount)
{
    public string OrderId { get; } = orderId;

    public decimal Amount { get; } = amount;
}

[JsonDerivedType(typeof(Tender), "any"), JsonDerivedType(typeof(Card), 1), JsonDerivedType(typeof(Voucher))]
public record Tender(DayOfWeek? Day = null);

public sealed record Card(Guid Id, byte[] Token, Tender?[] Earlier, (int, int)? Pair, object? Other) : Tender;

public sealed record Voucher(Dictionary<int, Payment?> Uses, double Rate, TimeSpan Validity, [property: JsonIgnore] int Hidden) : Tender
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Count { get; init; }
}

public sealed record Draft(string? OrderId, Payment? Paid, Dictionary<string, Payment>? Parts)
{
    public bool IsPaid => Paid is not null;
}

[JsonSerializable(typeof(Draft))]
[JsonSerializable(typeof(Tender))]
[JsonSerializable(typeof(Payment))]
[JsonSerializable(typeof(Cancellation))]
[JsonSerializable(typeof(LaterPayment))]
[JsonSerializable(typeof(Refund))]
[JsonSerializable(typeof(JsonElement))]
public sealed partial class PaymentJson : JsonSerializerContext;

[Collection(RegistryCollection.Name)]
public sealed class JsonValidationTests(RegistryBroker broker)
{
    private const string CamelCase = """
        {"type":"object","properties":{"orderId":{"type":"string"},"amount":{"type":"number"}},
         "required":["orderId","amount"],"additionalProperties":false}
        """;

    private static readonly SchemaSerdeOptions Latest = new() { UseLatestVersion = true };

    private readonly SchemaRegistryClient _registry = broker.Client;
    private readonly string _subject = broker.CreateName();

    [Fact]
    public async Task Old_record_gets_the_initial_values_of_added_properties()
    {
        var first = await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.Payment);
        var later = await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.LaterPayment);

        Assert.Equal(new("42", 5), later.Deserialize(Serialize(first, new("42", 5)), false));
    }

    [Fact]
    public async Task Record_without_a_property_that_the_readers_schema_requires_is_unreadable()
    {
        var cancellations = await _registry.CreateJsonSerdeAsync(broker.CreateName(), PaymentJson.Default.Cancellation);
        var payments = await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.Payment);
        var reflected = (JsonTypeInfo<Refund>)JsonSerializerOptions.Web.GetTypeInfo(typeof(Refund));
        var bytes = Serialize(cancellations, new("42", "late"));

        AssertUnreadable(() => payments.Deserialize(bytes, false));
        AssertUnreadable(() => _registry.CreateJsonDeserializer(PaymentJson.Default.Refund).Deserialize(bytes, false));
        AssertUnreadable(() => _registry.CreateJsonDeserializer(reflected).Deserialize(bytes, false));
        bytes = Serialize(payments, new("42", 5));
        Assert.Equal(5, _registry.CreateJsonDeserializer(reflected).Deserialize(bytes, false)!.Amount);
        Assert.Equal(new("42", null), cancellations.Deserialize(bytes, false));

        static void AssertUnreadable(Func<object?> read) =>
            Assert.Contains("amount", Assert.Throws<JsonException>(read).Message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Record_may_omit_what_a_given_schema_makes_optional()
    {
        var serde = await CreateAsync(PaymentJson.Default.Payment, """{"properties":{"Amount":{}},"required":["OrderId"]}""");

        Assert.Equal(new("42", 0), serde.Deserialize(Frame(serde.SchemaId, [.. """{"OrderId":"42"}"""u8]), false));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Type_with_other_names_than_the_latest_version_is_rejected_and_Confluent_reads_a_matching_one()
    {
        await _registry.RegisterAsync($"{_subject}-value", new(SchemaFormat.Json, CamelCase));
        using var theirs = new Confluent.SchemaRegistry.CachedSchemaRegistryClient([new("schema.registry.url", broker.Url)]);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            _registry.CreateJsonSerdeAsync($"{_subject}-value", PaymentJson.Default.Payment, Latest)
        );
        var serde = await _registry.CreateJsonSerdeAsync(
            $"{_subject}-value",
            new PaymentJson(new(JsonSerializerDefaults.Web)).Payment,
            Latest
        );

        Assert.Contains("$.OrderId, which the schema lacks. The schema has orderId", error.Message);
        var reader = new Confluent.SchemaRegistry.Serdes.JsonDeserializer<Dictionary<string, object>>(
            theirs,
            new Confluent.SchemaRegistry.Serdes.JsonDeserializerConfig()
        );
        var context = new Confluent.Kafka.SerializationContext(Confluent.Kafka.MessageComponentType.Value, _subject);
        Assert.Equal("42", (await reader.DeserializeAsync(Serialize(serde, new("42", 5)), false, context))["orderId"]);
    }

    [Theory]
    [InlineData("""{"type":"array"}""", "writes $ as")]
    [InlineData("""{"required":["Weight"]}""", "requires the property $.Weight")]
    [InlineData("""{"required":["item"]}""", "naming policy")]
    [InlineData("""{"properties":{"Item":{"type":["integer","null"]}}}""", "writes $.Item as")]
    [InlineData(
        """{"properties":{"To":{"$ref":"#/definitions/a~1b"}},"definitions":{"a/b":{"additionalProperties":false}}}""",
        "$.To.City"
    )]
    [InlineData("""{"oneOf":[{"type":"null"},{"required":["A"]}]}""", "$.A")]
    [InlineData("""{"allOf":[{},{"oneOf":[{"required":["A"]},{"required":["B"]}]}]}""", "$.A")]
    public async Task Given_schema_that_rejects_the_type_is_not_registered(string schema, string expected)
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => CreateAsync(ParcelJson.Default.Parcel, schema));

        Assert.Contains(expected, error.Message);
        Assert.DoesNotContain(_subject, await _registry.ListSubjectsAsync());
    }

    [Fact]
    public async Task References_are_compared_and_a_name_in_another_case_is_a_warning()
    {
        var (address, warnings) = (broker.CreateName(), new List<string>());
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, OnWarning = warnings.Add });
        await registry.RegisterAsync(address, new(SchemaFormat.Json, """{"properties":{"city":{"type":"string"}}}"""));
        var schema = new SchemaDefinition(SchemaFormat.Json, """{"properties":{"To":{"$ref":"a.json"}}}""", [new("a.json", address, 1)]);

        await registry.CreateJsonSerdeAsync(_subject, ParcelJson.Default.Parcel, schema);

        Assert.Contains("$.To.City", Assert.Single(warnings));
    }

    [Theory]
    [InlineData("""{"properties":{"orderId":{}}}""", "$.OrderId, which the schema lacks. The schema has orderId")]
    [InlineData("""{"properties":{"orderId":{}},"additionalProperties":false}""", "The schema has orderId")]
    [InlineData("""{"properties":{"order_id":{}}}""", "The schema has order_id")]
    [InlineData("""{"properties":{"OrderId":{"type":"integer"}}}""", "writes $.OrderId as")]
    [InlineData("""{"properties":{"Paid":{"properties":{"amount":{}}}}}""", "$.Paid.Amount")]
    [InlineData("""{"properties":{"Parts":{"additionalProperties":{"properties":{"amount":{}}}}}}""", "$.Parts.*.Amount")]
    [InlineData("""{"properties":{"OrderId":{},"Paid":{},"Parts":{}},"additionalProperties":false}""", null)]
    [InlineData("""{"anyOf":[{"properties":{"orderId":{}},"required":["Other"]},{"properties":{"OrderId":{}}}]}""", null)]
    public async Task Difference_in_a_property_that_may_be_omitted_is_a_warning(string schema, string? expected)
    {
        List<string> warnings = [];
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, OnWarning = warnings.Add });
        var json = new PaymentJson(new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, IgnoreReadOnlyProperties = true });
        await registry.RegisterAsync(_subject, new(SchemaFormat.Json, schema));

        await registry.CreateJsonSerdeAsync(_subject, json.Draft, Latest);

        Assert.Equal(expected is null ? 0 : 1, warnings.Count);
        Assert.All(warnings, warning => Assert.Contains(expected!, warning));
    }

    [Theory]
    [InlineData(
        """{"properties":{"Parts":{"additionalProperties":{"properties":{"OrderId":{"type":"string"}}}}}}""",
        "$.Parts.*.OrderId is"
    )]
    [InlineData("""{"properties":{"Parts":{"additionalProperties":false}}}""", "$.Parts.* is not in the schema")]
    public async Task Error_does_not_contain_the_key_of_a_dictionary(string schema, string expected)
    {
        var serde = await CreateAsync(PaymentJson.Default.Draft, schema);

        var error = Assert.Throws<JsonException>(() => Serialize(serde, new(null, null, new() { ["ann@example.com"] = new(null!, 1) })));

        Assert.Contains(expected, error.Message);
        Assert.DoesNotContain("ann@", error.Message);
    }

    [Fact]
    public async Task Value_that_breaks_a_derived_schema_is_one_warning_and_a_selected_schema_rejects_it()
    {
        List<string> warnings = [];
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, OnWarning = warnings.Add });
        var derived = await registry.CreateJsonSerdeAsync(_subject, ParcelJson.Default.Parcel);
        var same = await _registry.CreateJsonSerdeAsync(_subject, ParcelJson.Default.Parcel, Latest);
        var text = (await registry.FindSchemaAsync(derived.SchemaId))!.Text;
        await registry.RegisterAsync(_subject, new(SchemaFormat.Json, text.Insert(1, "\"description\":\"Written by hand\",")));
        var selected = await registry.CreateJsonSerdeAsync(_subject, ParcelJson.Default.Parcel, Latest);
        var lenient = await registry.CreateJsonSerdeAsync(_subject, ParcelJson.Default.Parcel, Latest with { ValidateJson = false });
        var parcel = new Parcel("tea", new(null!));

        Assert.Equal(Serialize(same, parcel), Serialize(derived, parcel));
        Assert.Equal(parcel, lenient.Deserialize(Serialize(lenient, parcel), false));
        Assert.Equal(parcel, derived.Deserialize(Serialize(derived, parcel), false));
        Assert.Contains("$.To.City is null, but the schema allows string", Assert.Single(warnings));
        Assert.Matches("City is null.*ValidateJson", Assert.Throws<JsonException>(() => Serialize(selected, parcel)).Message);
    }

    [Fact]
    public async Task Recursive_and_polymorphic_values_fit_their_derived_schema_without_allocation()
    {
        var serde = await _registry.CreateJsonSerdeAsync(_subject, ParcelJson.Default.Packaging);
        var json = Serialize(serde, new Box(new(new(null, []), new() { ["a"] = 1 }), []) { Others = [] })[Frame(0).Length..];
        var shape = SchemaShapeParser.Parse((await _registry.FindSchemaAsync(serde.SchemaId))!.Text);
        var before = GC.GetAllocatedBytesForCurrentThread();

        var violation = ValueCheck.FindViolation(shape, json);

        Assert.Equal((0, null), (GC.GetAllocatedBytesForCurrentThread() - before, violation));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Derived_schema_accepts_what_the_serializer_writes(bool isCustomized)
    {
        JsonSerializerOptions options = new(JsonSerializerDefaults.Web)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
            NumberHandling = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString,
            Converters = { new JsonStringEnumConverter<DayOfWeek>() },
        };
        var type = isCustomized ? new PaymentJson(options).Tender : PaymentJson.Default.Tender;
        var voucher = new Voucher(new() { [1] = new("42", 0.5m), [2] = null }, 1e30, TimeSpan.Zero, 1) { Day = DayOfWeek.Friday };
        var card = new Card(Guid.Empty, [1], [null, new(), voucher, new Card(Guid.Empty, [], [], null, null)], (1, 2), "text");
        var serde = await _registry.CreateJsonSerdeAsync(_subject, type);

        var bytes = Serialize(serde, card);

        Assert.Equal(Frame(serde.SchemaId, JsonSerializer.SerializeToUtf8Bytes(card, type)), bytes);
        Assert.Equal(4, Assert.IsType<Card>(serde.Deserialize(bytes, false)).Earlier.Length);
        Assert.Equal(serde.SchemaId, (await _registry.CreateJsonSerdeAsync(_subject, type, Latest)).SchemaId);
    }

    [Theory]
    [InlineData("""{"type":"integer"}""", "1.0", "1.5", "$ is number")]
    [InlineData("""{"enum":["é",2,null]}""", "\"\\u00e9\"", "3", "not one of")]
    [InlineData("""{"const":2}""", "2.0", "true", "not one of")]
    [InlineData("""{"items":{"required":["a"]}}""", """[{"a":[]},7]""", """[{"a":1},{"b":1}]""", "$[1] lacks the required property a")]
    [InlineData("""{"properties":{"a":{},"b":{}},"additionalProperties":false}""", """{"b":{},"a":1}""", """{"c":1}""", "$.* is not in")]
    [InlineData("""{"additionalProperties":{"type":"string"}}""", """{"a":""}""", """{"a":1}""", "$.* is integer")]
    [InlineData("""{"type":"object","patternProperties":{"^x":{}},"additionalProperties":false}""", """{"x":1}""", "1", "allows object")]
    [InlineData("""{"type":"array","prefixItems":[{}],"items":false}""", "[1]", "1", "allows array")]
    [InlineData("""{"oneOf":[{"type":"string"},{"type":"array","items":{"$ref":"#"}}]}""", """[[""]]""", "[[1]]", "no branch")]
    [InlineData("""{"type":"string","allOf":[{"$ref":"#"},{"$ref":"#/missing"},{"$ref":"other.json"}]}""", "\"\"", "1", "allows string")]
    [InlineData("""{"x":false,"items":{"$id":"b","x":{"type":"array"},"items":{"$ref":"#/x"}}}""", "[[[]]]", "[[1]]", "$[0][0]")]
    public void Value_is_checked_against_the_structure(string schema, string valid, string invalid, string expected)
    {
        var shape = SchemaShapeParser.Parse(schema);

        Assert.Null(ValueCheck.FindViolation(shape, Encoding.UTF8.GetBytes(valid)));
        Assert.Contains(expected, ValueCheck.FindViolation(shape, Encoding.UTF8.GetBytes(invalid)));
    }

    [Fact]
    public async Task Type_without_a_fixed_shape_is_checked_value_by_value()
    {
        var serde = await CreateAsync(PaymentJson.Default.JsonElement, CamelCase);

        Assert.True(serde.Serialize(JsonElement.Parse("""{"orderId":"42","amount":5}"""), new ArrayBufferWriter<byte>()));
        Assert.Throws<JsonException>(() => Serialize(serde, JsonElement.Parse("""{"orderId":"42"}""")));
    }

    private Task<SchemaSerde<T>> CreateAsync<T>(JsonTypeInfo<T> type, string schema) =>
        _registry.CreateJsonSerdeAsync(_subject, type, new SchemaDefinition(SchemaFormat.Json, schema));
}
