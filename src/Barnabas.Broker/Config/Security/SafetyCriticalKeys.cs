using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>A key that protects access or data.</summary>
/// <param name="Name">The key, which may also appear with a listener prefix.</param>
/// <param name="Harmless">Kafka's default value, which requests no protection. An empty value is harmless too.</param>
/// <param name="Consequence">What would happen if the key were ignored.</param>
/// <param name="RequiresListenerPrefix">Whether the key is safety-critical only with a listener prefix.</param>
public sealed record SafetyCriticalKey(string Name, string Harmless, string Consequence, bool RequiresListenerPrefix = false)
{
    /// <summary>Other values that are equivalent to what Barnabas does. A final <c>*</c> stands for any suffix.</summary>
    public IReadOnlyList<string> Equivalents { get; init; } = [];
}

/// <summary>
/// The keys that Barnabas must not ignore, because that could weaken security or lose data. A node does not start with an unsupported
/// value, and AlterConfigs rejects it. A test requires every other key without effect to be classified as harmless. Tiered storage is
/// checked by <see cref="StoredConfigCheck"/>, which can name the topics. Stateless.
/// </summary>
public static class SafetyCriticalKeys
{
    /// <summary>The package of Kafka's built-in security classes.</summary>
    internal const string KafkaSecurity = "org.apache.kafka.common.security.";

    private const string NoAuthentication = "clients would not have to authenticate",
        OtherCrypto = "TLS would use OpenSSL instead of that provider";

    /// <summary>The keys that are not implemented. A key moves to <see cref="Supported"/> when it is implemented.</summary>
    public static IReadOnlyList<SafetyCriticalKey> Unsupported { get; } =
    [
        new("create.topic.policy.class.name", "", "any topic could be created"),
        new("alter.config.policy.class.name", "", "any configuration could be set"),
        new("client.quota.callback.class", "", "its quotas would not be enforced"),
        new("quota.producer.default", "9223372036854775807", "its quota would not be enforced"),
        new("quota.consumer.default", "9223372036854775807", "its quota would not be enforced"),
        new(
            "principal.builder.class",
            KafkaSecurity + "authenticator.DefaultKafkaPrincipalBuilder",
            "principals would have different names, which DENY ACLs do not match"
        ),
        new("sasl.oauthbearer.jwt.validator.class", KafkaSecurity + "oauthbearer.DefaultJwtValidator", "its token checks would be skipped")
        {
            Equivalents = [KafkaSecurity + "oauthbearer.BrokerJwtValidator", KafkaSecurity + "oauthbearer.ClientJwtValidator"],
        },
        new("security.providers", "", "the algorithms and checks of those providers would not be used"),
        new("ssl.engine.factory.class", "", "its certificate checks would be skipped")
        {
            Equivalents = [KafkaSecurity + "ssl.DefaultSslEngineFactory"],
        },
        new("ssl.provider", "", OtherCrypto) { Equivalents = ["SunJSSE"] },
        new("ssl.secure.random.implementation", "", OtherCrypto) { Equivalents = ["DRBG", "NativePRNG*", "SHA1PRNG", "Windows-PRNG"] },
        new("ssl.keymanager.algorithm", "SunX509", "the node could present a different certificate")
        {
            Equivalents = ["NewSunX509", "PKIX", "IbmX509"],
        },
        new("ssl.trustmanager.algorithm", "PKIX", "its certificate checks would be skipped")
        {
            Equivalents = ["SunPKIX", "SunX509", "X509", "X.509", "IbmPKIX", "IbmX509"],
        },
        new("ssl.keystore.type", "JKS", "the key would not be read from that kind of store") { Equivalents = ["PKCS12", "PEM", "JCEKS"] },
        new("ssl.truststore.type", "JKS", "other CAs could be trusted") { Equivalents = ["PKCS12", "PEM", "JCEKS"] },
        new("transaction.two.phase.commit.enable", "false", "a prepared transaction could be aborted by its timeout"),
    ];

    /// <summary>The implemented keys. Misspelling one would silently disable its protection, so a misspelling fails startup.</summary>
    public static IReadOnlyList<SafetyCriticalKey> Supported { get; } =
    [
        new("ssl.client.auth", "none", "clients would not have to present a certificate"),
        new("authorizer.class.name", "", "every operation would be allowed"),
        new("super.users", "", "every operation would be allowed"),
        new("allow.everyone.if.no.acl.found", "true", "every operation would be allowed"),
        new("max.connection.creation.rate", "2147483647", "connections would be accepted at any rate"),
        new("sasl.enabled.mechanisms", "GSSAPI", NoAuthentication, RequiresListenerPrefix: true),
        new("sasl.jaas.config", "", NoAuthentication, RequiresListenerPrefix: true),
        new("sasl.server.callback.handler.class", "", NoAuthentication),
        new("sasl.oauthbearer.expected.audience", "", "tokens for other audiences would be accepted"),
        new("sasl.oauthbearer.expected.issuer", "", "tokens from other issuers would be accepted"),
        new("connections.max.reauth.ms", "0", "sessions would never expire"),
        new("barnabas.oauth.allowed.urls", "", "tokens could come from any URL"),
    ];

    /// <summary>Returns an error message if a setting requires an unsupported protection; otherwise null.</summary>
    public static string? Validate(string name, string value) =>
        Find(name) is { } key && RequestsProtection(key, value)
            ? $"{name} has a value that Barnabas does not support. If it were ignored, {key.Consequence}. "
                + "Remove the setting to run without that protection"
            : null;

    /// <summary>Returns the unsupported key with this name, ignoring a listener prefix, or null.</summary>
    internal static SafetyCriticalKey? Find(string name) => Find(Unsupported, name);

    /// <summary>Returns the unsupported or implemented key with this name, ignoring a listener prefix, or null.</summary>
    internal static SafetyCriticalKey? FindAny(string name) => Find(Unsupported, name) ?? Find(Supported, name);

    private static SafetyCriticalKey? Find(IReadOnlyList<SafetyCriticalKey> keys, string name)
    {
        var hasListenerPrefix = name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal);
        foreach (var key in keys)
        {
            if (
                name == key.Name
                    ? !key.RequiresListenerPrefix
                    : hasListenerPrefix && name.EndsWith("." + key.Name, StringComparison.Ordinal)
            )
            {
                return key;
            }
        }

        return null;
    }

    /// <summary>Returns whether a value requests the key's protection.</summary>
    internal static bool RequestsProtection(SafetyCriticalKey key, string value) =>
        value.Trim() is { Length: > 0 } text
        && !key
            .Equivalents.Append(key.Harmless)
            .Any(accepted =>
                accepted is [.. var prefix, '*']
                    ? text.StartsWith(prefix, StringComparison.Ordinal)
                    : text.Equals(accepted, StringComparison.OrdinalIgnoreCase)
            );
}
