using System.Buffers.Text;
using System.Text;
using Barnabas.Broker;
using Barnabas.Client.Avro;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using Barnabas.Embedded.Registry;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Schemas;

[Collection(RegistryCollection.Name)]
public sealed class RegistryClientTests(RegistryBroker broker)
{
    [Fact]
    public async Task Schemas_are_cached_up_to_the_limit()
    {
        var (first, second) = (await broker.RegisterAvroAsync("\"int\""), await broker.RegisterAvroAsync("\"long\""));
        var requests = 0;
        using var client = new SchemaRegistryClient(
            new SchemaRegistryOptions
            {
                Url = broker.Url,
                MaxCachedSchemas = 1,
                TokenProvider = () => $"{Interlocked.Increment(ref requests)}",
            }
        );

        await Task.WhenAll(client.FindSchemaAsync(first), client.FindSchemaAsync(first));
        Assert.Equal(("\"int\"", 1), ((await client.FindSchemaAsync(first))!.Text, requests));
        await client.FindSchemaAsync(second);
        await client.FindSchemaAsync(first);

        Assert.Equal(3, requests);
    }

    [Fact]
    public async Task Missing_ID_is_not_cached()
    {
        // No other test may register these schemas, because an existing schema keeps its ID.
        var next = await broker.RegisterAvroAsync(Purchase.Text.Replace("\"default\":1", "\"default\":9002")) + 1;
        using var client = Abandon("*");
        var reader = client.CreateAvroDeserializer<Purchase>();
        Assert.Throws<InvalidDataException>(() => reader.Deserialize(RegistryBroker.Frame(next, 0, 0), false));

        Assert.Equal(next, await broker.RegisterAvroAsync(Purchase.Text.Replace("\"default\":1", "\"default\":9003")));

        Assert.Equal(new(), reader.Deserialize(RegistryBroker.Frame(next, 0, 0), false));
    }

    [Theory, InlineData(""), InlineData("7B7D"), InlineData("0000000000"), InlineData("00FFFFFFFF")]
    public async Task Bytes_without_a_possible_ID_are_unreadable_and_not_retried(string hex)
    {
        var bytes = Convert.FromHexString(hex);

        var prepared = await broker.Client.CreateAvroDeserializer().PrepareAsync(bytes, default, default);

        Assert.Throws<InvalidDataException>(() => prepared.Deserialize(bytes, false));
    }

    [Theory, InlineData("007FFFFFFF", "5, 2147483647")]
    [InlineData("010102030405060708090A0B0C0D0E0F10", "01020304-0506-0708-090a-0b0c0d0e0f10")]
    public Task Missing_schema_is_retried_unless_it_is_abandoned(string hex, string ids) =>
        AssertRetriedUnlessAbandonedAsync(Convert.FromHexString(hex), ids);

    [Fact]
    public async Task Missing_reference_is_treated_like_a_missing_schema_until_it_returns()
    {
        var (subject, name) = (broker.CreateName(), typeof(Purchase).FullName!);
        await broker.Client.RegisterAsync(subject, new(SchemaFormat.Avro, Purchase.Text));
        var id = await broker.Client.RegisterAsync(broker.CreateName(), new(SchemaFormat.Avro, $"[\"{name}\"]", [new(name, subject, 1)]));

        // The API rejects this deletion, so the test writes the tombstone of another registry.
        await using var producer = new Producer<string, string?>(new() { BootstrapServers = broker.BootstrapServers });
        await producer.SendAsync("_schemas", $$"""{"keytype":"SCHEMA","subject":"{{subject}}","version":1,"magic":1}""", null);
        var bytes = RegistryBroker.Frame(id, 0, 0, 0);

        var reader = await AssertRetriedUnlessAbandonedAsync(bytes, $"{id}");
        await broker.Client.RegisterAsync(subject, new(SchemaFormat.Avro, Purchase.Text));

        await Polling.Until(() => Record.Exception(() => reader.Deserialize(bytes, false)) is null, () => Task.Delay(10));
    }

    [Theory, InlineData("1;2"), InlineData("1,*")]
    public void Invalid_abandoned_IDs_are_rejected(string ids) => Assert.Throws<ArgumentException>(() => Abandon(ids));

    [Fact]
    public async Task Wrong_path_or_a_timeout_is_an_error_and_not_a_missing_schema()
    {
        using var relay = new Relay(new Uri(broker.Url).Port) { IsStalled = true };
        using var wrong = new SchemaRegistryClient(broker.Url + "/other");
        using var stalled = new SchemaRegistryClient(
            new SchemaRegistryOptions { Url = $"http://127.0.0.1:{relay.Port}", Timeout = TimeSpan.FromMilliseconds(20) }
        );

        Assert.Equal(404, (await Assert.ThrowsAsync<SchemaRegistryException>(() => wrong.FindSchemaAsync(1))).RegistryCode);
        Assert.Contains(
            "within 20 ms",
            (await Assert.ThrowsAsync<SchemaRegistryException>(() => stalled.FindSchemaAsync(Guid.Empty))).Message
        );
    }

    [Fact]
    public void Security_options_that_cannot_take_effect_are_rejected()
    {
        SchemaRegistryOptions[] invalid =
        [
            new(),
            new() { Url = "http://me:secret@127.0.0.1" },
            new() { Url = broker.Url, Password = "secret" },
            new()
            {
                Url = broker.Url,
                Username = "me",
                TokenProvider = () => "secret",
            },
            new() { Url = broker.Url, CaFile = "ca.pem" },
        ];

        Assert.All(invalid, options =>
            Assert.DoesNotContain("secret", Assert.Throws<ArgumentException>(() => new SchemaRegistryClient(options)).Message)
        );
    }

    [Theory, InlineData("TLS"), InlineData("SASL")]
    [Trait("Category", "Slow")]
    public async Task Client_authenticates_as_on_the_listener(string listener)
    {
        using var secure = new SecureListeners();
        var config = secure.CreateBrokerConfig(port: 0, controllerPort: 0);
        config["barnabas.registry.listener.name"] = listener;
        await using var secured = await EmbeddedBroker.StartAsync(new() { Config = config });
        var options = new SchemaRegistryOptions { Url = secured.StartSchemaRegistry() };
        if (listener == "TLS")
        {
            Assert.Contains("CaFile", (await Assert.ThrowsAsync<SchemaRegistryException>(ListAsync)).Message);
            options.CaFile = secure.CaFile;
        }

        Assert.Equal(401, (await Assert.ThrowsAsync<SchemaRegistryException>(ListAsync)).Status);
        if (listener == "TLS")
        {
            (options.Username, options.Password) = (SecureListeners.User, SecureListeners.Password);
        }
        else
        {
            var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
            options.TokenProvider = () =>
                $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"me","iat":{{now}},"exp":{{now + 600}}}""")}.";
        }

        await ListAsync();

        static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));

        async Task ListAsync()
        {
            using var client = new SchemaRegistryClient(options);
            Assert.Empty(await client.ListSubjectsAsync());
        }
    }

    private SchemaRegistryClient Abandon(string ids) => new(new SchemaRegistryOptions { Url = broker.Url, AbandonedSchemaIds = ids });

    /// <summary>Returns the deserializer that waits for the schema.</summary>
    private async Task<IDeserializer<Purchase?>> AssertRetriedUnlessAbandonedAsync(byte[] bytes, string ids)
    {
        var waiting = broker.Client.CreateAvroDeserializer<Purchase>();
        var error = await Assert.ThrowsAsync<SchemaRegistryException>(async () => await waiting.PrepareAsync(bytes, default, default));
        Assert.Contains(nameof(SchemaRegistryOptions.AbandonedSchemaIds), error.Message);

        using var client = Abandon(ids);
        var prepared = await client.CreateAvroDeserializer().PrepareAsync(bytes, default, default);
        Assert.Throws<InvalidDataException>(() => prepared.Deserialize(bytes, false));
        return waiting;
    }
}
