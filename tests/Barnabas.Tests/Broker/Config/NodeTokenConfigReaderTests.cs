using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.OAuth;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Tests how the settings for a node's OAuth token are read, and the errors that they cause at startup.</summary>
public sealed class NodeTokenConfigReaderTests
{
    private const string Endpoint = "sasl.oauthbearer.token.endpoint.url=https://id.example.org/token",
        Id = "sasl.oauthbearer.client.credentials.client.id=a",
        Secret = "sasl.oauthbearer.client.credentials.client.secret=s3cret",
        Jaas =
            "listener.name.inside.oauthbearer.sasl.jaas.config="
            + "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ";

    [Fact]
    [ConfigKey("sasl.oauthbearer.scope"), ConfigKey("sasl.login.refresh.window.factor"), ConfigKey("sasl.login.refresh.buffer.seconds")]
    [
        ConfigKey("sasl.login.refresh.min.period.seconds"),
        ConfigKey("sasl.login.retry.backoff.max.ms"),
        ConfigKey("sasl.login.read.timeout.ms")
    ]
    [ConfigKey("sasl.login.refresh.window.jitter"), ConfigKey("sasl.login.retry.backoff.ms"), ConfigKey("sasl.login.connect.timeout.ms")]
    public void Config_keys_override_JAAS_options()
    {
        var token = Read(
            Endpoint,
            Id,
            Jaas + "clientId=b clientSecret=\"s 3\" scope=x ssl.truststore.location=\"/ca.pem\";",
            "listener.name.inside.oauthbearer.sasl.oauthbearer.scope=y z",
            "sasl.login.refresh.window.factor=0.5",
            "sasl.login.refresh.window.jitter=0.2",
            "sasl.login.refresh.buffer.seconds=7",
            "sasl.login.refresh.min.period.seconds=6",
            "sasl.login.retry.backoff.ms=5",
            "sasl.login.retry.backoff.max.ms=50",
            "sasl.login.connect.timeout.ms=1000",
            "sasl.login.read.timeout.ms=2000"
        );
        Assert.Equal(
            ("a", "s 3", "y z", "/ca.pem", 3000L),
            (token.ClientId, token.ClientSecret, token.Scope, token.Truststore?.Path, token.TimeoutMs)
        );
        Assert.Equal(
            new TokenRenewal
            {
                WindowFactor = 0.5,
                Jitter = 0.2,
                BufferMs = 7000,
                MinPeriodMs = 6000,
                RetryMs = 5,
                MaxRetryMs = 50,
            },
            token.Renewal
        );
        Assert.DoesNotContain("s 3", token.ToString());
    }

    [Fact]
    public void Token_file_needs_no_secret_and_unsigned_token_needs_no_endpoint()
    {
        Assert.True(Read("sasl.oauthbearer.token.endpoint.url=file:///run/token").Endpoint!.IsFile);
        var unsigned = Read(
            Jaas
                + "unsecuredLoginStringClaim_upn=node unsecuredLoginPrincipalClaimName=upn "
                + "unsecuredLoginListClaim_scope=\"|a|b\" unsecuredLoginNumberClaim_n=\"1.5\";"
        );
        Assert.Null(unsigned.Endpoint);
        Assert.True(BearerToken.TryRead(UnsignedToken.Create(unsigned.Unsigned!, 1_000_000), out var token));
        Assert.Equal(
            ("node", 4_600_000L, 1_000_000L, 1.5),
            (token.GetString(unsigned.UserClaim), token.GetTimeMs("exp"), token.GetTimeMs("iat"), token.Jwt.GetPayloadValue<double>("n"))
        );
        Assert.Equal(["a", "b"], token.GetStrings("scope"));
    }

    [Theory]
    [InlineData("no token to authenticate to listener INSIDE of other nodes; set sasl.oauthbearer.token.endpoint.url", "")]
    [InlineData("would have no principal; add unsecuredLoginStringClaim_sub=", Jaas + "unsecuredLoginStringClaim_name=x;")]
    [InlineData("is id.example.org, which is not a valid URL", "sasl.oauthbearer.token.endpoint.url=id.example.org")]
    [InlineData("client.id, or the option clientId", Endpoint, Secret)]
    [InlineData("client.secret, or the option clientSecret", Endpoint, Id)]
    [InlineData(
        "io.example.Login, a Java plugin that Barnabas cannot load",
        Endpoint,
        Id,
        Secret,
        "sasl.login.callback.handler.class=io.example.Login"
    )]
    [InlineData(
        "JwtBearerJwtRetriever, a Java plugin that Barnabas cannot load",
        Endpoint,
        Id,
        Secret,
        "sasl.oauthbearer.jwt.retriever.class=org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever"
    )]
    [InlineData("cannot sign client assertions", Endpoint, Id, Secret, "sasl.oauthbearer.assertion.claim.iss=a")]
    public void Invalid_settings_are_rejected_in_one_line_without_secrets(string reason, params string[] settings)
    {
        var message = Assert.Throws<StartupException>(() => Read(settings)).Message;
        Assert.Contains(reason, message);
        Assert.DoesNotContain("s3cret", message);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    [ConfigKey("barnabas.oauth.allowed.urls")]
    public void Allowed_URLs_in_KAFKA_OPTS_are_enforced()
    {
        KeyValuePair<string, string> AllowUrls(string addresses) =>
            new("KAFKA_OPTS", $"-Xmx1G -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={addresses} -Dx=y");
        Assert.NotNull(
            NodeTokenConfigReader
                .Read(Load([AllowUrls("https://id.example.org/keys,https://id.example.org/token")], Endpoint, Id, Secret), "INSIDE")
                .Endpoint
        );
        foreach (var others in (string[])["", "https://id.example.org/keys", "https://id.example.org/token/"])
        {
            var message = Assert
                .Throws<StartupException>(() => NodeTokenConfigReader.Read(Load([AllowUrls(others)], Endpoint, Id, Secret), "INSIDE"))
                .Message;
            Assert.Contains("not among the URLs that environment variable KAFKA_OPTS allows", message);
        }

        // The list also applies to the JWKS endpoint.
        var keys = Load(
            [AllowUrls("https://id.example.org/token")],
            "sasl.enabled.mechanisms=OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url=https://id.example.org/keys"
        );
        Assert.Contains("not among the URLs", Assert.Throws<StartupException>(() => SaslConfigReader.Read(keys, "INSIDE")).Message);
    }

    private static NodeTokenConfig Read(params string[] settings) => NodeTokenConfigReader.Read(Load([], settings), "INSIDE");

    private static BrokerConfig Load(KeyValuePair<string, string>[] environment, params string[] settings) =>
        ConfigLoader.Load(
            new ConfigInputs
            {
                Environment = environment,
                Flags = (
                    (string[])
                        [
                            "listeners=INSIDE://127.0.0.1:0",
                            "listener.security.protocol.map=INSIDE:SASL_PLAINTEXT",
                            "inter.broker.listener.name=INSIDE",
                            .. settings,
                        ]
                )
                    .Where(setting => setting.Length > 0)
                    .Select(setting => setting.Split('=', 2))
                    .Select(parts => KeyValuePair.Create(parts[0], parts[1])),
            }
        );
}
