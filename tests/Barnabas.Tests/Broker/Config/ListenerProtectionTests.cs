using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Cluster.Controller;

namespace Barnabas.Tests.Broker.Config;

/// <summary>
/// Checks that no listener is exposed without the operator's consent. These tests only load configurations and open no sockets.
/// </summary>
public sealed class ListenerProtectionTests
{
    private const string Allowed = BrokerConfig.AllowPublicKey + "=true",
        Tokens = "listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-512,oauthbearer",
        Unsigned =
            "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=node;";

    [Theory]
    [InlineData(Unsigned)]
    [InlineData("sasl.server.callback.handler.class=unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")]
    public void Unsigned_tokens_do_not_count_as_authentication(string setting)
    {
        const string Public = "listeners=SASL_SSL://0.0.0.0:9092";
        Assert.Contains("it accepts unsigned tokens", Assert.Throws<StartupException>(() => CreateConfig(Public, Tokens, setting)).Message);
        Assert.True(CreateConfig("listeners=SASL_SSL://:9092", Tokens, setting).Listeners[0].IsRestrictedToLoopback);
        Assert.All(
            [
                CreateConfig(Public, Tokens, setting, Allowed),
                CreateConfig(Public, setting),
                CreateConfig(Public, Tokens, setting, "sasl.oauthbearer.jwks.endpoint.url=file:///keys.json"),
            ],
            config => Assert.Equal("0.0.0.0:9092", config.Listeners[0].Bind.ToString())
        );
    }

    [Theory]
    [InlineData("SSL", "ssl.client.auth=required", "listener.name.ssl.ssl.client.auth=none")]
    [InlineData("SSL", "listener.name.ssl.ssl.client.auth=required", "listener.name.ssl.ssl.client.auth=requested")]
    [InlineData("SASL_SSL", "sasl.enabled.mechanisms=SCRAM-SHA-512", Tokens, Unsigned)]
    public void Dynamic_change_cannot_remove_authentication_from_a_public_listener(string name, string protection, params string[] changes)
    {
        Assert.Contains($"would expose listener {name} to other hosts", GetError(CreateConfig($"listeners={name}://:9092", protection)));
        Assert.Null(GetError(CreateConfig($"listeners={name}://:9092", protection, Allowed)));
        Assert.Null(GetError(CreateConfig($"listeners={name}://127.0.0.1:9092", protection)));

        string? GetError(BrokerConfig config) =>
            ConfigEdits
                .Broker(
                    config,
                    isClusterWide: false,
                    [],
                    [.. Pairs(changes).Select(pair => new ConfigChange(pair.Key, ConfigChangeKind.Set, pair.Value))]
                )
                .Message;
    }

    /// <summary>Such a setting was accepted by another node, or was stored while the listener was bound to loopback.</summary>
    [Theory]
    [InlineData("listener.name.ssl.ssl.client.auth=none")]
    [InlineData("ssl.client.auth=requested")]
    [InlineData(Tokens, Unsigned)]
    public void Stored_settings_that_would_expose_a_listener_are_ignored_and_the_rest_apply(params string[] stored)
    {
        string[] rest =
        [
            "listener.name.ssl.ssl.truststore.location=new.pem",
            "listener.name.sasl_ssl.plain.sasl.jaas.config=PlainLoginModule required user_a=b;",
        ];
        var config = CreateConfig(
            "listeners=SSL://0.0.0.0:9092,SASL_SSL://0.0.0.0:9093",
            "ssl.client.auth=required",
            "sasl.enabled.mechanisms=SCRAM-SHA-512"
        );
        Assert.Equal(Pairs(rest), config.WithDynamic([], Pairs([.. stored, .. rest])).Dynamic);
        Assert.Empty(config.WithDynamic(Pairs(stored), []).DynamicDefault);
    }

    [Theory]
    [InlineData(true, "ssl.client.auth=required")]
    [InlineData(false, "ssl.client.auth=required", "listener.name.sasl_ssl.ssl.client.auth=none")]
    [InlineData(false, "listener.name.ssl.ssl.client.auth=required")]
    public void Warns_if_global_client_auth_does_not_apply_to_a_listener(bool expectsWarning, params string[] settings)
    {
        var warnings = new List<string>();
        ConfigLoader.Load(
            new ConfigInputs { Flags = Pairs(["listeners=SSL://127.0.0.1:0,SASL_SSL://127.0.0.1:0", .. settings]) },
            warnings.Add
        );
        Assert.Equal(
            expectsWarning,
            warnings.Exists(warning => warning.Contains("set listener.name.sasl_ssl.ssl.client.auth to", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void Dedicated_broker_accepts_client_auth_for_a_TLS_controller_listener()
    {
        Assert.False(Broker("SSL").HasController);
        Assert.Contains("no TLS listener with that name", Assert.Throws<StartupException>(() => Broker("PLAINTEXT")).Message);

        static BrokerConfig Broker(string protocol) =>
            CreateConfig(
                "process.roles=broker",
                "controller.quorum.bootstrap.servers=127.0.0.1:1",
                "listener.name.controller.ssl.client.auth=required",
                $"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:{protocol}"
            );
    }

    private static BrokerConfig CreateConfig(params string[] settings) => BrokerConfig.FromSettings(Pairs(settings));

    private static Dictionary<string, string> Pairs(params string[] settings) =>
        settings.Select(setting => setting.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);
}
