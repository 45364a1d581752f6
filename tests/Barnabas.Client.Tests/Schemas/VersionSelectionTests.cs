using Barnabas.Client.Avro;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.Protobuf;
using Barnabas.Client.SchemaRegistry;
using Google.Protobuf.WellKnownTypes;
using Shop;

namespace Barnabas.Client.Tests.Schemas;

[Collection(RegistryCollection.Name)]
public sealed class VersionSelectionTests(RegistryBroker broker)
{
    private static readonly SchemaSerdeOptions Latest = new() { UseLatestVersion = true };

    private readonly SchemaRegistryClient _registry = broker.Client;
    private readonly string _subject = broker.CreateName();

    [Fact]
    public async Task Avro_serde_takes_the_newest_matching_version_or_a_fixed_one()
    {
        var first = await RegisterAsync(SchemaFormat.Avro, Purchase.Text);
        var second = await RegisterAsync(SchemaFormat.Avro, Purchase.Text.Replace("\"default\":1", "\"default\":2"));
        var third = await RegisterAsync(SchemaFormat.Avro, Purchase.Text.Replace("]}]}", """]},{"name":"N","type":"int","default":0}]}"""));

        Assert.Equal(second, await SelectAsync(Latest));
        Assert.Equal(first, await SelectAsync(new() { Version = 1 }));
        Assert.Equal(first, await SelectAsync(new() { SchemaId = first }));
        await AssertRejectedAsync(new() { Version = 3 }, "Version 3 of");
        await AssertRejectedAsync(new() { SchemaId = third }, "Version 3 of");
        await AssertRejectedAsync(new() { SchemaId = await broker.RegisterAvroAsync("\"int\"") }, "No version of");
        await Assert.ThrowsAsync<SchemaRegistryException>(() => SelectAsync(new() { Version = 4 }));
        await Assert.ThrowsAsync<ArgumentException>(() => SelectAsync(Latest with { Version = 1 }));
        await Assert.ThrowsAsync<ArgumentException>(() => SelectAsync(new() { Version = 1, SchemaId = first }));
        Assert.Throws<ArgumentOutOfRangeException>(() => Latest with { SchemaId = 0 });

        using var http = new HttpClient();
        (await http.DeleteAsync($"{broker.Url}/subjects/{_subject}/versions/2")).EnsureSuccessStatusCode();
        Assert.Equal(first, await SelectAsync(Latest));
        Assert.Equal(second, await SelectAsync(new() { SchemaId = second }));

        async Task<int> SelectAsync(SchemaSerdeOptions options) =>
            (await _registry.CreateAvroSerdeAsync<Purchase>(_subject, options)).SchemaId;

        async Task AssertRejectedAsync(SchemaSerdeOptions options, string expected) =>
            Assert.Contains(expected, (await Assert.ThrowsAsync<InvalidOperationException>(() => SelectAsync(options))).Message);
    }

    [Fact]
    public async Task Json_serde_skips_versions_that_reject_its_type_or_have_another_format()
    {
        await DisableCompatibilityAsync();
        await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.Payment);
        var wider = await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.LaterPayment);
        await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.Cancellation);
        await RegisterAsync(SchemaFormat.Avro, Purchase.Text);

        Assert.Equal(wider.SchemaId, (await _registry.CreateJsonSerdeAsync(_subject, PaymentJson.Default.Payment, Latest)).SchemaId);
    }

    [Theory, InlineData("message Other {}"), InlineData("message Item {}"), InlineData("message Item { int32 name = 1; }")]
    public async Task Protobuf_serde_skips_a_version_without_its_message_or_fields(string later)
    {
        await DisableCompatibilityAsync();
        await RegisterProtobufAsync("message Item { string name = 1; }");
        var wider = await RegisterProtobufAsync("message Item { string name = 1; int32 count = 2; }");
        await RegisterProtobufAsync(later);

        Assert.Equal(wider, (await _registry.CreateProtobufSerdeAsync<Item>(_subject, Latest)).SchemaId);
    }

    [Fact]
    public async Task Protobuf_serde_warns_about_a_missing_field_and_rejects_a_field_that_would_be_misread()
    {
        List<string> warnings = [];
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, OnWarning = warnings.Add });
        await DisableCompatibilityAsync();
        await RegisterProtobufAsync("message Sale { message Note { int32 text = 1; } Note note = 1; }");
        await Assert.ThrowsAsync<InvalidOperationException>(() => registry.CreateProtobufSerdeAsync<Sale>(_subject, Latest));

        var id = await RegisterProtobufAsync("message Sale { message Note { string text = 1; } Note note = 1; }");

        Assert.Equal(id, (await registry.CreateProtobufSerdeAsync<Sale>(_subject, Latest)).SchemaId);
        Assert.Contains("lacks the field shop.Sale.items", Assert.Single(warnings));
    }

    [Fact]
    public async Task Protobuf_serde_accepts_a_wider_field_and_rejects_a_narrower_one()
    {
        await RegisterAsync(
            SchemaFormat.Protobuf,
            """
            syntax = "proto3"; package google.protobuf;
            message Int32Value { int64 value = 1; } message Int64Value { int32 value = 1; } message UInt32Value { int32 value = 1; }
            """
        );

        await _registry.CreateProtobufSerdeAsync<Int32Value>(_subject, Latest);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _registry.CreateProtobufSerdeAsync<Int64Value>(_subject, Latest));
        await Assert.ThrowsAsync<InvalidOperationException>(() => _registry.CreateProtobufSerdeAsync<UInt32Value>(_subject, Latest));
    }

    [Theory]
    [InlineData("message Mixin { string root = 1; string name = 2; }")]
    [InlineData("message ListValue { repeated Money values = 1; } message Money { string currency = 1; }")]
    [InlineData("message FieldMask { string paths = 1; }")]
    public async Task Protobuf_serde_rejects_swapped_numbers_another_message_and_a_lost_repetition(string messages)
    {
        await RegisterAsync(SchemaFormat.Protobuf, $"""syntax = "proto3"; package google.protobuf; {messages}""");

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            messages.Split(' ')[1] switch
            {
                nameof(Mixin) => _registry.CreateProtobufSerdeAsync<Mixin>(_subject, Latest),
                nameof(ListValue) => _registry.CreateProtobufSerdeAsync<ListValue>(_subject, Latest),
                _ => _registry.CreateProtobufSerdeAsync<FieldMask>(_subject, Latest),
            }
        );

        Assert.Contains("Its field 1 ", error.Message);
    }

    [Theory]
    [InlineData("proto3", "string root = 1;", "Mixin.root has the number 2")]
    [InlineData("proto3", "string name = 1; string root = 3;", "Mixin.root has the number 2")]
    public async Task Protobuf_serde_rejects_a_version_whose_reader_gets_other_values(string syntax, string fields, string expected)
    {
        await RegisterAsync(SchemaFormat.Protobuf, $$"""syntax = "{{syntax}}"; package google.protobuf; message Mixin { {{fields}} }""");

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => _registry.CreateProtobufSerdeAsync<Mixin>(_subject, Latest));

        Assert.Contains(expected, error.Message);
    }

    [Theory]
    [InlineData("message Field { enum Kind { TYPE_UNKNOWN = 0; TYPE_FLOAT = 1; } Kind kind = 1; }")]
    [InlineData("enum Other { TYPE_UNKNOWN = 0; TYPE_FLOAT = 1; } message Field { Other kind = 1; }")]
    public async Task Protobuf_serde_rejects_an_enum_value_with_another_number(string text)
    {
        await RegisterAsync(SchemaFormat.Protobuf, $"""syntax = "proto3"; package google.protobuf; {text}""");

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => _registry.CreateProtobufSerdeAsync<Field>(_subject, Latest));

        Assert.Contains("TYPE_FLOAT has the number 2", error.Message);
    }

    [Theory]
    [InlineData("proto3", "oneof either { string name = 1; string root = 2; }", "oneof")]
    [InlineData("proto2", """optional string name = 1 [default = "x"]; optional string root = 2;""", "omits")]
    [InlineData("proto2", "required string name = 1; optional string root = 2;", "omits")]
    public async Task Protobuf_serde_warns_of_a_version_that_misreads_only_some_values(string syntax, string fields, string expected)
    {
        await RegisterAsync(SchemaFormat.Protobuf, $$"""syntax = "{{syntax}}"; package google.protobuf; message Mixin { {{fields}} }""");
        List<string> warnings = [];
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, OnWarning = warnings.Add });

        await registry.CreateProtobufSerdeAsync<Mixin>(_subject, Latest);

        Assert.Contains(expected, Assert.Single(warnings));
    }

    [Fact]
    public async Task Protobuf_serde_accepts_a_renamed_field_and_a_oneof_that_loses_no_value()
    {
        await RegisterAsync(
            SchemaFormat.Protobuf,
            """
            syntax = "proto3"; package google.protobuf;
            message Mixin { optional string title = 1; oneof either { string root = 2; string other = 3; } }
            message Value { oneof renamed { double number_value = 2; string string_value = 3; } }
            """
        );

        await _registry.CreateProtobufSerdeAsync<Mixin>(_subject, Latest);
        await _registry.CreateProtobufSerdeAsync<Value>(_subject, Latest);
    }

    private Task<int> RegisterAsync(SchemaFormat format, string text) => _registry.RegisterAsync(_subject, new(format, text));

    private Task<int> RegisterProtobufAsync(string text) =>
        RegisterAsync(SchemaFormat.Protobuf, $"""syntax = "proto3"; package shop; {text}""");

    private async Task DisableCompatibilityAsync()
    {
        using var http = new HttpClient();
        using var body = new StringContent("""{"compatibility":"NONE"}""", null, "application/json");
        (await http.PutAsync($"{broker.Url}/config/{_subject}", body)).EnsureSuccessStatusCode();
    }
}
