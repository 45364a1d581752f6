namespace Barnabas.Broker.Config;

/// <summary>A key that is there to protect something, and has no effect yet.</summary>
/// <param name="Name">The key, with or without the prefix of a listener.</param>
/// <param name="Harmless">The value that protects nothing; an empty one never does.</param>
/// <param name="Consequence">What is so in spite of the key.</param>
/// <param name="OnlyOfListener">True where only the key with the prefix of a listener protects.</param>
public sealed record ProtectingKey(string Name, string Harmless, string Consequence, bool OnlyOfListener = false);

/// <summary>
/// Keys that would make an operator believe that something is guarded, while nothing guards it: a start with one of them is refused. Keys
/// that only say how a protected listener works are not among them, because such a listener is refused itself; images set some of them
/// for open brokers too. Stateless.
/// </summary>
public static class ProtectingKeys
{
    private const string NoLogin = "nobody has to log in";

    /// <summary>All of them; whoever gives one its effect moves it down.</summary>
    public static IReadOnlyList<ProtectingKey> All { get; } =
    [
        new("create.topic.policy.class.name", "", "every topic may be created"),
        new("alter.config.policy.class.name", "", "every configuration may be set"),
        new("client.quota.callback.class", "", "no client is held to a quota"),
        new("quota.producer.default", "9223372036854775807", "no client is held to a quota"),
        new("quota.consumer.default", "9223372036854775807", "no client is held to a quota"),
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
            ? $"{name} protects nothing yet: this version does not have what it asks for, and {key.Consequence}; leave it out to go on without"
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
        value.AsSpan().Trim() is { Length: > 0 } text && !text.Equals(key.Harmless, StringComparison.OrdinalIgnoreCase);
}
