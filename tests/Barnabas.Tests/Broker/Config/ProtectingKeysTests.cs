using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Controller;

namespace Barnabas.Tests.Broker.Config;

public sealed class ProtectingKeysTests
{
    [Theory]
    [InlineData("create.topic.policy.class.name", "com.example.Policy")]
    [InlineData("alter.config.policy.class.name", "com.example.Policy")]
    [InlineData("client.quota.callback.class", "com.example.Quotas")]
    [InlineData("quota.producer.default", "1000")]
    [InlineData("principal.builder.class", "com.example.DefaultKafkaPrincipalBuilder")]
    [InlineData("listener.name.external.principal.builder.class", "com.example.Strict")]
    [InlineData("sasl.oauthbearer.jwt.validator.class", "com.example.Strict")]
    [InlineData("listener.name.external.oauthbearer.sasl.oauthbearer.jwt.validator.class", "com.example.Strict")]
    [InlineData("ssl.engine.factory.class", "com.example.Strict")]
    [InlineData("ssl.trustmanager.algorithm", "SPIFFE"), InlineData("ssl.provider", "BCJSSE"), InlineData("ssl.truststore.type", "PKCS11")]
    [InlineData("security.providers", "com.example.Fips")]
    [InlineData("transaction.two.phase.commit.enable", "true")]
    public void Unsupported_protective_setting_fails_startup(string key, string value)
    {
        var message = LoadError(key, value);
        Assert.Contains($"{key} has a value that Barnabas does not support", message);
        Assert.DoesNotContain('\n', message);
    }

    /// <summary>In CVE-2023-30450, a misspelled TLS key was silently ignored.</summary>
    [Theory]
    [InlineData("authorizer.class.nam")]
    [InlineData("authorizer.class")]
    [InlineData("authoriser.class.name")]
    [InlineData("authorizer_class_name")]
    [InlineData("client.quota.callback.class.name")]
    [InlineData("create.topics.policy.class.name")]
    [InlineData("super.user")]
    [InlineData("listener.name.external.ssl.client.aut")]
    [InlineData("listener.name.external.sasl.jaas.confg")]
    public void Misspelled_protective_key_fails_startup(string key) =>
        Assert.Contains("resembles the safety-critical key", LoadError(key, "com.example.Guard"));

    [Fact]
    public void Misspelled_protective_variable_fails_startup() =>
        Assert.Contains(
            "resembles the safety-critical key authorizer.class.name",
            Assert
                .Throws<StartupException>(() =>
                    ConfigLoader.Load(new ConfigInputs { Environment = [new("KAFKA_AUTHORIZER_CLAS_NAME", "a")] })
                )
                .Message
        );

    [Fact]
    public void Every_protective_key_accepts_its_neutral_value()
    {
        foreach (var key in SafetyCriticalKeys.Unsupported)
        {
            var name = key.RequiresListenerPrefix ? "listener.name.a." + key.Name : key.Name;
            Assert.Null(SafetyCriticalKeys.Validate(name, key.Harmless));
            Assert.Null(SafetyCriticalKeys.Validate(name, " "));
            Assert.NotNull(SafetyCriticalKeys.Validate(name, "5"));
            Assert.Equal(ConfigTable.Broker.Find(key.Name)?.Default ?? key.Harmless, key.Harmless);
        }
    }

    [Theory]
    [InlineData("principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder")]
    [InlineData("ssl.engine.factory.class", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory")]
    [InlineData("sasl.oauthbearer.jwt.validator.class", "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator")]
    [InlineData("ssl.secure.random.implementation", "NativePRNGNonBlocking"), InlineData("ssl.keystore.type", "pkcs12")]
    public void Value_that_is_equivalent_to_what_Barnabas_does_is_accepted_also_from_a_provider(string key, string value)
    {
        Assert.Equal(value, BrokerConfig.FromSettings(KeyValuePair.Create(key, value)).Text(key));
        var provided = ConfigLoader.Load(
            new ConfigInputs
            {
                Environment = [new("VALUE", value)],
                Flags =
                [
                    new(key, "${env:VALUE}"),
                    new("config.providers", "env"),
                    new("config.providers.env.class", "org.apache.kafka.common.config.provider.EnvVarConfigProvider"),
                ],
            }
        );
        Assert.Equal(value, provided.Text(key));
    }

    [Fact]
    public void Revocation_checks_in_KAFKA_OPTS_fail_startup() =>
        Assert.Contains(
            "revoked",
            Assert
                .Throws<StartupException>(() =>
                    ConfigLoader.Load(new ConfigInputs { Environment = [new("KAFKA_OPTS", "-Dcom.sun.net.ssl.checkRevocation=true")] })
                )
                .Message
        );

    [Theory]
    [InlineData("listener.name.external.ssl.engine.factory.class", "com.example.Strict", true)]
    [InlineData("ssl.trustmanager.algorithm", "SPIFFE", true)]
    [InlineData("max.connection.creation.rate", "10", false)]
    [InlineData("listener.name.external.ssl.client.auth", "none", false)]
    public void Unsupported_protective_setting_is_rejected_at_run_time(string key, string value, bool isRejected)
    {
        var outcome = ConfigEdits.Broker(
            BrokerConfig.FromSettings(),
            isClusterWide: false,
            [],
            [new ConfigChange(key, ConfigChangeKind.Set, value)]
        );
        Assert.Equal(isRejected, outcome.Message?.Contains($"{key} has a value that Barnabas does not support") == true);
    }

    /// <summary>Forces the author of a new key to decide whether it is protective.</summary>
    [Fact]
    public void Every_key_with_a_security_related_name_is_classified()
    {
        string[] keywords = ["authoriz", ".auth", "reauth", "policy", "quota", "acl", "super", "rate", "callback", "allow", "expected"];
        string[] harmless =
        [
            // Sizes of measurement windows.
            "quota.window",
            "replication.quota",
            "copy.quota",
            "fetch.quota",
            // Delays and policies that are unrelated to security.
            "connection.failed.authentication.delay.ms",
            "group.consumer.migration.policy",
            "log.cleanup.policy",
            // Settings for this node as a client.
            "sasl.client.callback.handler.class",
            "sasl.login.callback.handler.class",
            // These relax a check that another key enables.
            "allow.unverified",
            // Replication throttles and explicit opt-outs.
            "replication.throttled.rate",
            "barnabas.insecure.allow.public",
            "barnabas.http.allow.public",
            "barnabas.authorizer.shadow",
            "ssl.allow.",
            "allow.unverified.",
        ];
        var unclassified = ConfigTable
            .Broker.Keys.Select(key => key.Name)
            .Where(name => keywords.Any(name.Contains) && !harmless.Any(name.Contains) && SafetyCriticalKeys.FindAny(name) is null);
        Assert.Empty(unclassified);
    }

    private static string LoadError(string key, string value) =>
        Assert.Throws<StartupException>(() => ConfigLoader.Load(new ConfigInputs { Flags = [new(key, value)] })).Message;
}
