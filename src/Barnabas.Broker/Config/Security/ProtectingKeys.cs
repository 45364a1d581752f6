using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>A key that protects access or data.</summary>
/// <param name="Name">The key, with or without the prefix of a listener.</param>
/// <param name="Harmless">Kafka's default, which protects nothing beyond what Barnabas does anyway. An empty value is harmless too.</param>
/// <param name="Consequence">What happens if the key is ignored.</param>
/// <param name="OnlyOfListener">True where only the key with the prefix of a listener protects.</param>
public sealed record ProtectingKey(string Name, string Harmless, string Consequence, bool OnlyOfListener = false)
{
    /// <summary>Other values that are equivalent to what Barnabas does. A final <c>*</c> stands for any suffix.</summary>
    public IReadOnlyList<string> Equivalents { get; init; } = [];
}

/// <summary>
/// Keys that Barnabas does not implement and must not ignore, because that could weaken security or lose data. A node refuses to start with
/// such a setting, and AlterConfigs rejects it. A test requires every other key without effect to be classified as harmless. Tiered storage
/// is checked by <see cref="StoredConfigCheck"/>, which can name the topics. Stateless.
/// </summary>
public static class ProtectingKeys
{
    /// <summary>The package of Kafka's built-in security classes.</summary>
    internal const string KafkaSecurity = "org.apache.kafka.common.security.";

    private const string NoLogin = "nobody has to log in", OtherCrypto = "TLS would use OpenSSL instead of that provider";

    /// <summary>The keys that are not implemented. A key that gains its effect moves to <see cref="Working"/>.</summary>
    public static IReadOnlyList<ProtectingKey> All { get; } =
    [
        new("create.topic.policy.class.name", "", "every topic could be created"),
        new("alter.config.policy.class.name", "", "every configuration could be set"),
        new("client.quota.callback.class", "", "its quotas would not be enforced"),
        new("quota.producer.default", "9223372036854775807", "its quota would not be enforced"),
        new("quota.consumer.default", "9223372036854775807", "its quota would not be enforced"),
        new("principal.builder.class", KafkaSecurity + "authenticator.DefaultKafkaPrincipalBuilder",
            "principals would get other names, which DENY ACLs do not match"),
        new("sasl.oauthbearer.jwt.validator.class", KafkaSecurity + "oauthbearer.DefaultJwtValidator",
            "its checks of tokens would be skipped")
        {
            Equivalents = [KafkaSecurity + "oauthbearer.BrokerJwtValidator", KafkaSecurity + "oauthbearer.ClientJwtValidator"],
        },
        new("security.providers", "", "the algorithms and checks of those providers would not be used"),
        new("ssl.engine.factory.class", "", "its checks of certificates would be skipped")
        {
            Equivalents = [KafkaSecurity + "ssl.DefaultSslEngineFactory"],
        },
        new("ssl.provider", "", OtherCrypto) { Equivalents = ["SunJSSE"] },
        new("ssl.secure.random.implementation", "", OtherCrypto) { Equivalents = ["DRBG", "NativePRNG*", "SHA1PRNG", "Windows-PRNG"] },
        new("ssl.keymanager.algorithm", "SunX509", "the node would present another certificate")
        {
            Equivalents = ["NewSunX509", "PKIX", "IbmX509"],
        },
        new("ssl.trustmanager.algorithm", "PKIX", "its checks of certificates would be skipped")
        {
            Equivalents = ["SunPKIX", "SunX509", "X509", "X.509", "IbmPKIX", "IbmX509"],
        },
        new("ssl.keystore.type", "JKS", "the key would not come from that store") { Equivalents = ["PKCS12", "PEM", "JCEKS"] },
        new("ssl.truststore.type", "JKS", "other CAs could be trusted") { Equivalents = ["PKCS12", "PEM", "JCEKS"] },
        new("transaction.two.phase.commit.enable", "false", "a prepared transaction could be aborted by its timeout"),
    ];

    /// <summary>Those that work: with one that is misspelt nothing is guarded either, and a start is refused.</summary>
    public static IReadOnlyList<ProtectingKey> Working { get; } =
    [
        new("ssl.client.auth", "none", "nobody has to show a certificate"),
        new("authorizer.class.name", "", "everybody may do everything"),
        new("super.users", "", "everybody may do everything"),
        new("allow.everyone.if.no.acl.found", "true", "everybody may do everything"),
        new("max.connection.creation.rate", "2147483647", "connections are taken at any rate"),
        new("sasl.enabled.mechanisms", "GSSAPI", NoLogin, OnlyOfListener: true),
        new("sasl.jaas.config", "", NoLogin, OnlyOfListener: true),
        new("sasl.server.callback.handler.class", "", NoLogin),
        new("sasl.oauthbearer.expected.audience", "", "tokens for others are taken"),
        new("sasl.oauthbearer.expected.issuer", "", "tokens of others are taken"),
        new("connections.max.reauth.ms", "0", "sessions never end"),
        new("barnabas.oauth.allowed.urls", "", "tokens may come from any address"),
    ];

    /// <summary>Why a start with this key and value is refused, as one sentence; null when it is not.</summary>
    public static string? Problem(string name, string value) =>
        Find(name) is { } key && Protects(key, value)
            ? $"{name} protects nothing yet: Barnabas does not support this value, and if it were ignored, {key.Consequence}. "
                + "Remove the setting to run without that protection"
            : null;

    /// <summary>The protecting key of that name, through the prefix of a listener; null when there is none.</summary>
    internal static ProtectingKey? Find(string name) => Find(All, name);

    /// <summary>As <see cref="Find(string)"/>, among those that work too.</summary>
    internal static ProtectingKey? FindAny(string name) => Find(All, name) ?? Find(Working, name);

    private static ProtectingKey? Find(IReadOnlyList<ProtectingKey> keys, string name)
    {
        var isOfListener = name.StartsWith(ConfigLoader.ListenerPrefix, StringComparison.Ordinal);
        foreach (var key in keys)
        {
            if (name == key.Name ? !key.OnlyOfListener : isOfListener && name.EndsWith("." + key.Name, StringComparison.Ordinal))
            {
                return key;
            }
        }

        return null;
    }

    /// <summary>True for a value that asks for protection.</summary>
    internal static bool Protects(ProtectingKey key, string value) =>
        value.Trim() is { Length: > 0 } text && !key.Equivalents.Append(key.Harmless).Any(accepted => accepted is [.. var prefix, '*']
            ? text.StartsWith(prefix, StringComparison.Ordinal) : text.Equals(accepted, StringComparison.OrdinalIgnoreCase));
}
