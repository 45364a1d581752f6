using Barnabas.Broker.Config.Loading;

namespace Barnabas.Broker.Config.Security;

/// <summary>The source of a keystore or truststore: a file, or PEM text in the configuration. Immutable.</summary>
/// <param name="Location">The file, or null.</param>
/// <param name="Text">The PEM text, or null.</param>
/// <param name="Password">The store's password, or null.</param>
/// <param name="KeyPassword">The private key's password, or null if it has no separate one.</param>
internal sealed record StoreSettings(string? Location, string? Text, string? Password, string? KeyPassword)
{
    /// <summary>The PEM file of the private key for a keystore that contains none, or null.</summary>
    public string? KeyLocation { get; init; }

    /// <summary>Returns a description that contains no secrets.</summary>
    public override string ToString() => Location ?? "the certificates in the configuration";
}

/// <summary>The <c>ssl.</c> settings for a listener, or for connections to that listener on other nodes. Immutable.</summary>
/// <param name="Keystore">The keystore, or null.</param>
/// <param name="Truststore">The truststore, or null to use the system's CAs.</param>
/// <param name="Protocols"><c>ssl.enabled.protocols</c>.</param>
/// <param name="Ciphers"><c>ssl.cipher.suites</c>; empty for OpenSSL's defaults.</param>
internal sealed record TlsSettings(StoreSettings? Keystore, StoreSettings? Truststore, string Protocols, string Ciphers)
{
    /// <summary>The key of <see cref="StoreSettings.KeyLocation"/>.</summary>
    public const string KeyLocationKey = "barnabas.ssl.keystore.key.location";

    private const string ClientKeys = "barnabas.ssl.client.";

    /// <summary>Whether client certificates are requested or required.</summary>
    public ClientAuthMode ClientCertificate { get; init; }

    /// <summary>Whether the server's host name is verified.</summary>
    public bool VerifiesHostName { get; init; } = true;

    /// <summary><c>ssl.allow.dn.changes</c>: whether a dynamically configured keystore may have another subject.</summary>
    public bool AllowsOtherSubject { get; init; }

    /// <summary><c>ssl.allow.san.changes</c>: whether a dynamically configured keystore may drop host names.</summary>
    public bool AllowsOtherNames { get; init; }

    /// <summary>Returns the settings for a listener's incoming connections.</summary>
    public static TlsSettings ForListener(BrokerConfig config, ListenerConfig listener) =>
        Read(config, listener.Name) with
        {
            ClientCertificate = ClientCertificates.GetMode(config, listener.Name, listener.Protocol),
        };

    /// <summary>Returns the settings for connections to a listener of other nodes, which may use a separate client keystore.</summary>
    public static TlsSettings ForPeerConnections(BrokerConfig config, string listener)
    {
        var settings = Read(config, listener);
        return config.Text(ClientKeys + "keystore.location") is not { Length: > 0 } location
            ? settings
            : settings with
            {
                Keystore = new StoreSettings(
                    location,
                    null,
                    config.Text(ClientKeys + "keystore.password"),
                    config.Text(ClientKeys + "key.password")
                ),
            };
    }

    /// <summary>Reads the keys that clients have too. <paramref name="find"/> returns a key's value, or null if it is empty.</summary>
    public static TlsSettings Read(Func<string, string?> find)
    {
        var inline = find("ssl.keystore.certificate.chain") is { } chain ? chain + "\n" + find("ssl.keystore.key") : null;
        return new TlsSettings(
            Store(find("ssl.keystore.location"), inline, find("ssl.keystore.password"), find("ssl.key.password")),
            Store(find("ssl.truststore.location"), find("ssl.truststore.certificates"), find("ssl.truststore.password"), null),
            find("ssl.enabled.protocols") ?? "",
            find("ssl.cipher.suites") ?? ""
        )
        {
            VerifiesHostName = find("ssl.endpoint.identification.algorithm") is not null,
        };
    }

    private static TlsSettings Read(BrokerConfig config, string listener)
    {
        string? Text(string key) => GetListenerValue(config, listener, key) is { Length: > 0 } text ? text : null;
        var settings = Read(Text);
        return settings with
        {
            Keystore = settings.Keystore is { } keystore ? keystore with { KeyLocation = Text(KeyLocationKey) } : null,
            AllowsOtherSubject = bool.Parse(Text("ssl.allow.dn.changes")!),
            AllowsOtherNames = bool.Parse(Text("ssl.allow.san.changes")!),
        };
    }

    private static StoreSettings? Store(string? location, string? text, string? password, string? keyPassword) =>
        location is null && text is null ? null : new StoreSettings(location, location is null ? text : null, password, keyPassword);

    /// <summary>Returns the value of a key for a listener. The key with the listener's prefix takes precedence.</summary>
    private static string? GetListenerValue(BrokerConfig config, string listener, string key) =>
        config.Find(ConfigLoader.GetListenerPrefix(listener) + key) ?? config.Text(key);
}
