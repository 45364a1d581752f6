using System.Runtime.Versioning;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Tests how SASL settings are read, and the errors that they cause at startup.</summary>
public sealed class SaslConfigReaderTests
{
    private const string Security = "org.apache.kafka.common.security.",
        Plain = Security + "plain.PlainLoginModule required ",
        Jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config=" + Plain;

    [Fact]
    public void Most_specific_key_takes_precedence()
    {
        var login = Read(
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
            Jaas + "user_a=b user_c=\"d e\" username=f password=g;",
            "connections.max.reauth.ms=1",
            "listener.name.sasl_plaintext.connections.max.reauth.ms=2",
            "listener.name.sasl_plaintext.scram-sha-256.connections.max.reauth.ms=3"
        );
        Assert.Equal([("PLAIN", 2L), ("SCRAM-SHA-256", 3L)], login.Mechanisms.Select(offered => (offered.Mechanism, offered.MaxSessionMs)));
        Assert.Equal(new Dictionary<string, string> { ["a"] = "b", ["c"] = "d e" }, login.Mechanisms[0].Passwords);
    }

    [Theory]
    [InlineData("SASL_PLAINTEXT uses SASL", "sasl.enabled.mechanisms=")]
    [InlineData("GSSAPI (Kerberos)", "")]
    [InlineData("no users are configured; set listener.name.sasl_plaintext.plain.sasl.jaas.config=", "sasl.enabled.mechanisms=PLAIN")]
    [InlineData(
        "must specify plain.PlainLoginModule",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=com.example.Login required a=s3cret;"
    )]
    [InlineData("the terminating semicolon is missing", "sasl.enabled.mechanisms=PLAIN", Jaas + "user_a=s3cret")]
    [InlineData(
        "a Java plugin that Barnabas cannot load",
        "sasl.enabled.mechanisms=SCRAM-SHA-256",
        "sasl.server.callback.handler.class=com.example.Users"
    )]
    [InlineData(
        "a Java plugin that Barnabas cannot load",
        "sasl.enabled.mechanisms=SCRAM-SHA-256",
        "sasl.server.callback.handler.class=com.example.ScramServerCallbackHandler"
    )]
    [InlineData("sasl.login.class is com.example.Login", "sasl.enabled.mechanisms=SCRAM-SHA-256", "sasl.login.class=com.example.Login")]
    [InlineData(
        "must specify plain.PlainLoginModule",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=com.example.LdapPlainLoginModule required user_a=b;"
    )]
    [InlineData("token signatures cannot be verified", "sasl.enabled.mechanisms=OAUTHBEARER")]
    [InlineData(
        "expected.issuer is not set",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "sasl.oauthbearer.jwks.endpoint.url=https://id.example.org/keys"
    )]
    [InlineData(
        "expected.audience is not set",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "sasl.oauthbearer.jwks.endpoint.url=https://id.example.org/keys",
        "sasl.oauthbearer.expected.issuer=x"
    )]
    public void Invalid_settings_are_rejected_in_one_line_without_secrets(string reason, params string[] settings)
    {
        var message = Assert.Throws<StartupException>(() => Read(settings)).Message;
        Assert.Contains(reason, message);
        Assert.DoesNotContain("s3cret", message);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    [
        ConfigKey("sasl.server.callback.handler.class"),
        ConfigKey("sasl.oauthbearer.expected.issuer"),
        ConfigKey("sasl.oauthbearer.expected.audience")
    ]
    [
        ConfigKey("sasl.oauthbearer.jwks.endpoint.url"),
        ConfigKey("sasl.oauthbearer.clock.skew.seconds"),
        ConfigKey("sasl.oauthbearer.sub.claim.name")
    ]
    public void Token_validation_follows_the_settings_and_unsigned_tokens_are_opt_in()
    {
        var signed = Read(
            "sasl.enabled.mechanisms=OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url=file:///keys.json",
            "sasl.oauthbearer.expected.issuer=x",
            "sasl.oauthbearer.expected.audience=a,b",
            "sasl.oauthbearer.clock.skew.seconds=7",
            "sasl.oauthbearer.sub.claim.name=upn"
        )
            .Mechanisms[0]
            .Bearer!;
        Assert.Equal(
            ("x", 7000, "upn", "file:///keys.json"),
            (signed.Rules.Issuer, signed.Rules.SkewMs, signed.Rules.UserClaim, signed.JwksUrl!.ToString())
        );
        Assert.Equal(["a", "b"], signed.Rules.Audiences);
        Assert.Null(
            Read(
                "sasl.enabled.mechanisms=OAUTHBEARER",
                $"sasl.server.callback.handler.class={Security}oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
            )
                .Mechanisms[0]
                .Bearer!.JwksUrl
        );
    }

    [Theory]
    [InlineData("issuer", "audience"), InlineData("audience", "issuer")]
    [ConfigKey("sasl.oauthbearer.allow.unverified.issuer"), ConfigKey("sasl.oauthbearer.allow.unverified.audience")]
    public void Claim_is_unverified_only_if_explicitly_allowed(string claim, string other)
    {
        string[] settings =
        [
            "sasl.enabled.mechanisms=OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url=file:///keys.json",
            $"sasl.oauthbearer.expected.{other}=x",
        ];
        Assert.Throws<StartupException>(() => Read(settings));
        Assert.NotNull(Read([.. settings, $"sasl.oauthbearer.allow.unverified.{claim}=true"]).Mechanisms[0].Bearer);
    }

    [Fact]
    [ConfigKey("barnabas.jaas.file")]
    public void JAAS_entries_are_read_from_the_file_in_KAFKA_OPTS()
    {
        using var folder = new TempFolder();
        File.WriteAllText(
            folder.At("jaas.conf"),
            $"KafkaServer {{ {Plain}user_a=\"b\"; }}; sasl_plaintext.KafkaServer {{ {Plain}user_c=\"d\"; }};"
        );
        var config = Load(
            [new("KAFKA_OPTS", $"-Xmx1G -Djava.security.auth.login.config={folder.At("jaas.conf")} -Dx=y")],
            "sasl.enabled.mechanisms=PLAIN",
            "listeners=SASL_PLAINTEXT://127.0.0.1:0,OTHER://127.0.0.1:0",
            "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,OTHER:SASL_PLAINTEXT"
        );
        Assert.Equal("d", SaslConfigReader.Read(config, "SASL_PLAINTEXT").Mechanisms[0].Passwords["c"]);
        Assert.Equal("b", SaslConfigReader.Read(config, "OTHER").Mechanisms[0].Passwords["a"]);
    }

    [Theory]
    [
        InlineData("listener.name.plaintext.sasl.enabled.mechanisms", "PLAIN"),
        InlineData("listener.name.plaintext.plain.sasl.jaas.config", "x required a=s3cret;")
    ]
    public void SASL_key_for_a_listener_without_SASL_is_rejected(string key, string value)
    {
        var message = Assert.Throws<StartupException>(() => BrokerConfig.FromSettings([new(key, value)])).Message;
        Assert.Contains("listener PLAINTEXT does not use SASL", message);
        Assert.DoesNotContain("s3cret", message);
    }

    [Fact]
    public void SASL_listener_may_bind_to_a_public_address()
    {
        var config = BrokerConfig.FromSettings([new("listeners", "SASL_PLAINTEXT://0.0.0.0:9092")]);
        Assert.Equal("0.0.0.0:9092", config.Listeners[0].Bind.ToString());
        Assert.Throws<StartupException>(() => BrokerConfig.FromSettings([new("listeners", "PLAINTEXT://0.0.0.0:9092")]));
    }

    [PeerFact(Need.Unix), UnsupportedOSPlatform("windows")]
    public void World_readable_file_with_passwords_causes_a_warning()
    {
        using var folder = new TempFolder();
        var file = folder.At("server.properties");
        File.WriteAllText(file, $"listeners=SASL_PLAINTEXT://127.0.0.1:0\n{Jaas}user_a=s3cret;\n");
        foreach (var isWorldReadable in new[] { true, false })
        {
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | (isWorldReadable ? UnixFileMode.OtherRead : 0));
            var warnings = new List<string>();
            ConfigLoader.Load(new ConfigInputs { File = file }, warnings.Add);
            Assert.Equal(
                isWorldReadable,
                warnings.Exists(warning => warning.StartsWith($"{file} contains passwords", StringComparison.Ordinal))
            );
        }
    }

    [PeerTheory(Need.Unix), UnsupportedOSPlatform("windows")]
    [InlineData("listener.name.a.scram-sha-256.sasl.jaas.config=scram.ScramLoginModule required;", false)]
    [InlineData("listener.name.a.scram-sha-256.sasl.jaas.config=scram.ScramLoginModule required username=a password=b;", true)]
    [InlineData("listener.name.a.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required clientId=a;", false)]
    [InlineData("listener.name.a.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required clientId=a clientSecret=b;", true)]
    [InlineData("ssl.truststore.certificates=-----BEGIN CERTIFICATE-----", false)]
    [InlineData("ssl.keystore.password=", false), InlineData("ssl.keystore.password=b", true)]
    [InlineData("KafkaServer { scram.ScramLoginModule required; };", false)]
    [InlineData("KafkaServer { plain.PlainLoginModule required user_a=b; };", true)]
    public void Readable_file_is_reported_only_if_it_holds_a_password(string text, bool isReported)
    {
        using var folder = new TempFolder();
        var (file, warnings) = (folder.At("settings"), new List<string>());
        File.WriteAllText(file, text);
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        var isJaas = text.StartsWith("KafkaServer", StringComparison.Ordinal);
        ConfigLoader.Load(
            isJaas ? new ConfigInputs { Flags = [new("barnabas.jaas.file", file)] } : new ConfigInputs { File = file },
            warnings.Add
        );
        Assert.Equal(isReported, warnings.Exists(warning => warning.Contains("contains passwords", StringComparison.Ordinal)));
    }

    [Fact]
    public void Per_listener_SASL_message_size_limit_is_applied() =>
        Assert.Equal(
            1000,
            Read("sasl.enabled.mechanisms=SCRAM-SHA-256", "listener.name.sasl_plaintext.sasl.server.max.receive.size=1000").MaxFrameBytes
        );

    private static ListenerSaslConfig Read(params string[] settings) =>
        SaslConfigReader.Read(Load([], [.. settings, "listeners=SASL_PLAINTEXT://127.0.0.1:0"]), "SASL_PLAINTEXT");

    private static BrokerConfig Load(KeyValuePair<string, string>[] environment, params string[] settings) =>
        ConfigLoader.Load(
            new ConfigInputs
            {
                Environment = environment,
                Flags = settings
                    .Where(setting => setting.Length > 0)
                    .Select(setting => setting.Split('=', 2))
                    .Select(parts => KeyValuePair.Create(parts[0], parts[1])),
            }
        );
}
