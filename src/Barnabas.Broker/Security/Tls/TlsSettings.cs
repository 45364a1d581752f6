using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Where a key store or trust store is: a file, or text in the configuration itself. Immutable.</summary>
/// <param name="Location">The file; null for none.</param>
/// <param name="Text">PEM; null for none.</param>
/// <param name="Password">Of the store; null for none.</param>
/// <param name="KeyPassword">Of the private key; null where it has none of its own.</param>
internal sealed record StoreSettings(string? Location, string? Text, string? Password, string? KeyPassword)
{
    /// <summary>For messages: without a secret.</summary>
    public override string ToString() => Location ?? "the certificates in the configuration";
}

/// <summary>What the keys under <c>ssl.</c> say for one listener, or for the links to one. Immutable.</summary>
/// <param name="Own">The node's key and certificate; null for none.</param>
/// <param name="Trusted">The authorities whose certificates are taken; null for those of the machine.</param>
/// <param name="Protocols"><c>ssl.enabled.protocols</c>.</param>
/// <param name="Ciphers"><c>ssl.cipher.suites</c>; empty for what OpenSSL offers.</param>
internal sealed record TlsSettings(StoreSettings? Own, StoreSettings? Trusted, string Protocols, string Ciphers)
{
    private const string ClientKeys = "barnabas.ssl.client.";

    /// <summary>Asks clients for a certificate.</summary>
    public CertificateNeed ClientCertificate { get; init; }

    /// <summary>True to take only certificates that name the host which was connected to.</summary>
    public bool ChecksHost { get; init; } = true;

    /// <summary><c>ssl.allow.dn.changes</c>: a store that is named at run time may be of another subject.</summary>
    public bool AllowsOtherSubject { get; init; }

    /// <summary><c>ssl.allow.san.changes</c>: it may leave out hosts.</summary>
    public bool AllowsOtherNames { get; init; }

    /// <summary>For the connections that come to a listener.</summary>
    public static TlsSettings OfListener(BrokerConfig config, ListenerConfig listener) => Of(config, listener.Name) with
    {
        ClientCertificate = ClientCertificates.NeedOf(config, listener.Name, listener.Protocol),
    };

    /// <summary>For this node's own connections to a listener of others. They may have a key store of their own.</summary>
    public static TlsSettings OfLinks(BrokerConfig config, string listener)
    {
        var settings = Of(config, listener);
        return config.Text(ClientKeys + "keystore.location") is not { Length: > 0 } location ? settings : settings with
        {
            Own = new StoreSettings(location, null, config.Text(ClientKeys + "keystore.password"), config.Text(ClientKeys + "key.password")),
        };
    }

    private static TlsSettings Of(BrokerConfig config, string listener)
    {
        string? Text(string key) => TextOf(config, listener, key) is { Length: > 0 } text ? text : null;
        var inline = Text("ssl.keystore.certificate.chain") is { } chain ? chain + "\n" + Text("ssl.keystore.key") : null;
        return new TlsSettings(
            Store(Text("ssl.keystore.location"), inline, Text("ssl.keystore.password"), Text("ssl.key.password")),
            Store(Text("ssl.truststore.location"), Text("ssl.truststore.certificates"), Text("ssl.truststore.password"), null),
            Text("ssl.enabled.protocols") ?? "", Text("ssl.cipher.suites") ?? "")
        {
            ChecksHost = Text("ssl.endpoint.identification.algorithm") is not null,
            AllowsOtherSubject = bool.Parse(Text("ssl.allow.dn.changes")!),
            AllowsOtherNames = bool.Parse(Text("ssl.allow.san.changes")!),
        };
    }

    private static StoreSettings? Store(string? location, string? text, string? password, string? keyPassword) =>
        location is null && text is null ? null : new StoreSettings(location, location is null ? text : null, password, keyPassword);

    /// <summary>A listener's own value goes before the one for all.</summary>
    private static string? TextOf(BrokerConfig config, string listener, string key) => config.Find(ConfigLoader.PrefixOf(listener) + key) ?? config.Text(key);
}
