using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using Barnabas.Base;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Extensions.Logging.Abstractions;
using Kafka = Confluent.Kafka;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests OAuth client credentials and SASL extensions with a token endpoint on loopback and a real broker.</summary>
[Collection(BrokersCollection.Name)]
public sealed class OAuthTests : IDisposable
{
    private const string Secret = "s3cret+/&",
        Module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";

    private readonly BrokersFixture _brokers;
    private readonly string _token = CreateToken("billing");
    private readonly ConcurrentQueue<string> _messages = new();
    private readonly WebServer _provider;
    private readonly ProtocolProxy _proxy;

    public OAuthTests(BrokersFixture brokers)
    {
        _brokers = brokers;
        _provider = new(_ => Issue(_token));
        _proxy = new(brokers.Secure(BrokerKind.Barnabas).SaslPort)
        {
            Intercept = exchange =>
            {
                if (exchange.Api == ApiKey.SaslAuthenticate)
                {
                    _messages.Enqueue(Encoding.UTF8.GetString(exchange.GetRequest<SaslAuthenticateRequest>().AuthBytes));
                }
            },
        };
    }

    [Fact]
    public async Task Confluent_configuration_yields_the_same_requests_as_in_Confluents_producer()
    {
        var config = new Kafka.ProducerConfig
        {
            BootstrapServers = _proxy.BootstrapServers,
            SecurityProtocol = Kafka.SecurityProtocol.SaslPlaintext,
            SaslMechanism = Kafka.SaslMechanism.OAuthBearer,
            SaslOauthbearerMethod = Kafka.SaslOauthbearerMethod.Oidc,
            SaslOauthbearerTokenEndpointUrl = _provider.Url,
            SaslOauthbearerClientId = "billing",
            SaslOauthbearerClientSecret = Secret,
            SaslOauthbearerScope = "kafka",
            SaslOauthbearerExtensions = "logicalCluster=lkc-1,identityPoolId=pool=2",
            Partitioner = Kafka.Partitioner.ConsistentRandom,
        };
        using (var theirs = new Kafka.ProducerBuilder<string, string>(config).Build())
        {
            await theirs.ProduceAsync(_brokers.NewTopic(BrokerKind.Barnabas), new() { Value = "v" }).WaitAsync(Polling.Limit);
        }

        var (request, message) = (_provider.Requests.First(), _messages.First());
        _provider.Requests.Clear();
        _messages.Clear();

        await SendAsync(ProducerOptions.FromProperties(config));

        var ours = Assert.Single(_provider.Requests);
        Assert.Equal((request.Headers["Authorization"], request.Body), (ours.Headers["Authorization"], ours.Body));
        Assert.Equal([message], _messages.Distinct());
    }

    [Theory]
    [InlineData("sasl.jaas.config", $"{Module} clientId=\"billing\" clientSecret=\"{Secret}\" scope=\"a b\" extension_pool=\"p 1\";")]
    [InlineData(
        "sasl.oauthbearer.client.credentials.client.id",
        "billing",
        "sasl.oauthbearer.client.credentials.client.secret",
        Secret,
        "sasl.oauthbearer.scope",
        "a b",
        "sasl.jaas.config",
        $"{Module} clientId=\"overridden\" extension_pool=\"p 1\";"
    )]
    [InlineData(
        "Security:OAuth:ClientId",
        "billing",
        "Security:OAuth:ClientSecret",
        Secret,
        "Security:OAuth:Scope",
        "a b",
        "Security:SaslExtensions:pool",
        "p 1"
    )]
    public async Task Java_keys_JAAS_options_and_properties_authenticate_alike(params string[] settings)
    {
        string[] all =
        [
            .. (string[])["bootstrap.servers", _proxy.BootstrapServers, "sasl.mechanism", "OAUTHBEARER"],
            .. (string[])["sasl.oauthbearer.token.endpoint.url", _provider.Url, .. settings],
        ];
        var hosted = new HostedClientSettings(all.Chunk(2).Select(pair => KeyValuePair.Create(pair[0], (string?)pair[1])));

        await SendAsync(hosted.CreateProducerOptions(NullLogger.Instance));

        var request = Assert.Single(_provider.Requests);
        Assert.Equal(($"billing:{Secret}", "grant_type=client_credentials&scope=a+b"), (GetCredentials(request), request.Body));
        Assert.Equal([$"n,,\u0001auth=Bearer {_token}\u0001pool=p 1\u0001\u0001"], _messages.Distinct());
    }

    [Fact]
    public async Task Credentials_are_URL_encoded_or_replaced_with_an_assertion_on_request()
    {
        using var folder = new TempFolder();
        var options = CreateOptions();
        options.Set("sasl.oauthbearer.header.urlencode", "true");
        await SendAsync(options);
        await File.WriteAllTextAsync(options.Security.OAuth.AssertionFile = folder.At("assertion"), "a.b.c\n");
        await SendAsync(options);

        Assert.Equal("billing:s3cret%2B%2F%26", GetCredentials(_provider.Requests.First()));
        Assert.EndsWith("&client_assertion=a.b.c&grant_type=client_credentials&client_id=billing", _provider.Requests.Last().Body);
        Assert.DoesNotContain("Authorization", _provider.Requests.Last().Headers);
    }

    [Theory]
    [InlineData(401, """{"error":"invalid_client","error_description":"s3cret"}""", "HTTP 401: invalid_client; check")]
    [InlineData(302, "", "HTTP 302")]
    [InlineData(200, "<html>", "contains no valid token")]
    [InlineData(200, """{"access_token":"a\u0001b=c"}""", "contains no valid token")]
    public async Task Rejection_by_the_provider_fails_the_record_without_revealing_the_secret(int status, string body, string cause)
    {
        _provider.Respond = _ => (status, body);
        var error = await Assert.ThrowsAsync<BarnabasException>(() => SendAsync(CreateOptions()));
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, error.Error);
        Assert.Contains(cause, error.Message);
        Assert.DoesNotContain("s3cret", $"{error}");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Record_outlasts_an_outage_of_the_provider()
    {
        _provider.Respond = _ => _provider.Requests.Count == 1 ? (503, "") : Issue(_token);
        await SendAsync(CreateOptions());
        Assert.Equal(2, _provider.Requests.Count);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Token_that_the_broker_rejects_is_replaced_before_it_expires()
    {
        _provider.Respond = _ => Issue(_provider.Requests.Count == 1 ? CreateToken(user: "") : _token);
        var topic = _brokers.NewTopic(BrokerKind.Barnabas);
        await using var producer = new Producer<string, string>(CreateOptions());
        await Polling.Until(async () => await Record.ExceptionAsync(() => producer.SendAsync(topic, "k", "v").AsTask()) is null);
        Assert.Equal(2, _provider.Requests.Count);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task New_sessions_use_new_tokens_without_failing_a_record()
    {
        _provider.Respond = _ => Issue(CreateToken($"billing-{_provider.Requests.Count}"), seconds: 1);
        var topic = _brokers.NewTopic(BrokerKind.Barnabas);
        await using var producer = new Producer<string, string>(CreateOptions());
        await Polling.Until(async () =>
        {
            await producer.SendAsync(topic, "k", "v");
            return _messages.Distinct().Count() >= 3;
        });
    }

    [Fact]
    public async Task Provider_with_a_private_CA_is_trusted_only_through_its_own_setting()
    {
        using var folder = new TempFolder();
        var authority = new TestCertificateAuthority();
        using var provider = new WebServer(_ => Issue(_token), authority.Issue());
        await File.WriteAllTextAsync(folder.At("ca.pem"), authority.Pem);
        (string Key, string Value)[] trusting =
        [
            ("https.ca.location", folder.At("ca.pem")),
            ("https.ca.pem", authority.Pem),
            ("sasl.jaas.config", $"{Module} ssl.truststore.location=\"{folder.At("ca.pem").Replace('\\', '/')}\";"),
        ];

        var error = await Assert.ThrowsAsync<BarnabasException>(() => SendWithAsync("https.ca.pem", new TestCertificateAuthority().Pem));
        Assert.Equal((ErrorCode.SaslAuthenticationFailed, 0), (error.Error, provider.Requests.Count));
        foreach (var (key, value) in trusting)
        {
            await SendWithAsync(key, value);
        }

        Task SendWithAsync(string key, string value)
        {
            var options = CreateOptions();
            options.Security.OAuth.TokenEndpointUrl = provider.Url;
            options.Set(key, value);
            return SendAsync(options);
        }
    }

    [Theory]
    [InlineData("sasl.oauthbearer.client.id", "", "OAuth.ClientId")]
    [InlineData("sasl.oauthbearer.client.secret", "", "OAuth.ClientSecret")]
    [InlineData("sasl.oauthbearer.token.endpoint.url", "", "needs TokenProvider, or OAuth.TokenEndpointUrl")]
    [InlineData("sasl.oauthbearer.token.endpoint.url", "https://me:s3cret@127.0.0.1/", "without credentials")]
    [InlineData("sasl.oauthbearer.extensions", "s3cret", "name=value")]
    [InlineData("sasl.oauthbearer.extensions", "auth=s3cret", "'auth' is invalid")]
    [InlineData("sasl.oauthbearer.extensions", "pool_id=s3cret", "'pool_id' is invalid")]
    [InlineData("sasl.oauthbearer.extensions", "pool=s3cret\u0001auth=x", "extension pool is invalid")]
    [InlineData("sasl.oauthbearer.config", "extension_pool=1 password=s3cret", "TokenProvider")]
    [InlineData("sasl.oauthbearer.assertion.private.key.pem", "s3cret", "TokenProvider")]
    [InlineData("sasl.oauthbearer.jwt.retriever.class", "org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever", "grant")]
    [InlineData("sasl.jaas.config", $"{Module} ssl.keystore.password=\"s3cret\";", "ssl.keystore.password is not supported")]
    public void Invalid_setting_is_rejected_without_revealing_its_value(string key, string value, string advice)
    {
        var options = CreateOptions();
        var error = Assert.Throws<ArgumentException>(() =>
        {
            options.Set(key, value);
            options.ToConnectionSettings();
        });
        Assert.Contains(advice, error.Message);
        Assert.DoesNotContain("s3cret", error.Message);
    }

    [Fact]
    public void Token_endpoint_that_would_not_be_used_is_reported()
    {
        var (options, warnings) = (CreateOptions(), new List<string>());
        options.Security.TokenProvider = () => _token;
        Assert.Contains("both set", Assert.Throws<ArgumentException>(options.ToConnectionSettings).Message);
        options.Security.Sasl = SaslMechanism.None;
        Assert.Contains("sasl.mechanism=OAUTHBEARER", Assert.Throws<ArgumentException>(options.ToConnectionSettings).Message);
        (options.Security.Sasl, options.OnWarning) = (SaslMechanism.Plain, warnings.Add);
        options.ToConnectionSettings();
        Assert.EndsWith("is not used with Plain", Assert.Single(warnings));
    }

    [Fact]
    public void Token_endpoint_without_TLS_causes_a_warning_if_a_CA_is_set()
    {
        var (options, warnings) = (CreateOptions(), new List<string>());
        (options.Security.OAuth.CaFile, options.OnWarning) = ("ca.pem", warnings.Add);
        options.ToConnectionSettings();
        Assert.Contains("sent unencrypted", Assert.Single(warnings));
    }

    [Fact]
    public async Task Registry_client_sends_the_same_bearer_headers_as_Confluents()
    {
        using var registry = new WebServer(_ => (200, """{"schema":"\"string\""}"""));
        var config = new Confluent.SchemaRegistry.SchemaRegistryConfig
        {
            Url = registry.Url,
            BearerAuthCredentialsSource = Confluent.SchemaRegistry.BearerAuthCredentialsSource.OAuthBearer,
            BearerAuthTokenEndpointUrl = _provider.Url,
            BearerAuthClientId = "billing",
            BearerAuthClientSecret = Secret,
            BearerAuthScope = "schemas",
            BearerAuthLogicalCluster = "lsrc-1",
            BearerAuthIdentityPoolId = "pool-2",
        };
        using var theirs = new Confluent.SchemaRegistry.CachedSchemaRegistryClient(config);
        await theirs.GetSchemaAsync(1);
        _provider.Requests.Clear();

        using var ours = new SchemaRegistryClient(SchemaRegistryOptions.FromProperties(config));
        await ours.FindSchemaAsync(1);
        await ours.FindSchemaAsync(2);

        Assert.Equal($"billing:{Secret}", GetCredentials(Assert.Single(_provider.Requests)));
        var expected = registry
            .Requests.First()
            .Headers.Where(header => header.Value is "lsrc-1" or "pool-2" || header.Value.EndsWith(_token));
        Assert.Equal(3, expected.Count());
        Assert.All(expected, header => Assert.Equal(header.Value, registry.Requests.Last().Headers[header.Key]));

        _provider.Respond = _ => (503, "");
        using var later = new SchemaRegistryClient(SchemaRegistryOptions.FromProperties(config));
        Assert.Contains("HTTP 503", (await Assert.ThrowsAsync<SchemaRegistryException>(() => later.FindSchemaAsync(1))).Message);
    }

    public void Dispose()
    {
        _proxy.Dispose();
        _provider.Dispose();
    }

    private static (int Status, string Body) Issue(string token, int seconds = 600) =>
        (200, $$"""{"token_type":"Bearer","expires_in":{{seconds}},"access_token":"{{token}}"}""");

    /// <summary>Returns an unsigned token, which the fixture's broker accepts.</summary>
    private static string CreateToken(string user)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        return $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"{{user}}","iat":{{now}},"exp":{{now + 600}}}""")}.";

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }

    private static string GetCredentials(WebRequestSeen request) =>
        Encoding.UTF8.GetString(Convert.FromBase64String(request.Headers["Authorization"]["Basic ".Length..]));

    private ProducerOptions CreateOptions() =>
        new()
        {
            BootstrapServers = _proxy.BootstrapServers,
            KeyHash = default,
            Security =
            {
                Sasl = SaslMechanism.OAuthBearer,
                OAuth =
                {
                    TokenEndpointUrl = _provider.Url,
                    ClientId = "billing",
                    ClientSecret = Secret,
                },
            },
        };

    private async Task SendAsync(ProducerOptions options)
    {
        await using var producer = new Producer<string, string>(options);
        await producer.SendAsync(_brokers.NewTopic(BrokerKind.Barnabas), "k", "v");
    }
}
