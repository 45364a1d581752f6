using System.ComponentModel;
using System.Net.Security;
using System.Security.Cryptography;
using Barnabas.Client.OAuth;
using Barnabas.Client.Options;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client;

/// <summary>The SASL mechanism with which a client authenticates (<c>sasl.mechanism</c>).</summary>
public enum SaslMechanism
{
    /// <summary>No SASL. The client is anonymous, or authenticates with a TLS certificate.</summary>
    None,

    /// <summary>PLAIN, which sends the password unencrypted. Use it only with TLS.</summary>
    Plain,

    /// <summary>SCRAM-SHA-256, which proves knowledge of the password without sending it.</summary>
    ScramSha256,

    /// <summary>SCRAM-SHA-512, which proves knowledge of the password without sending it.</summary>
    ScramSha512,

    /// <summary>OAUTHBEARER, with tokens from <see cref="ClientSecurity.OAuth"/> or <see cref="ClientSecurity.TokenProvider"/>.</summary>
    OAuthBearer,
}

/// <summary>The TLS and SASL settings of a client. Owned by its <see cref="ClientOptions"/>.</summary>
/// <remarks>An empty file name counts as null.</remarks>
public sealed class ClientSecurity
{
    private const int NonceBytes = 24,
        DefaultTokenTimeoutMs = 8000;

    // The configuration binder sets properties in the order of declaration. The aliases come first, so that the current names win.

    /// <summary>The former name of <see cref="UseTls"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool UsesTls
    {
        get => UseTls;
        set => UseTls = value;
    }

    /// <summary>The former name of <see cref="CaFile"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? AuthorityFile
    {
        get => CaFile;
        set => CaFile = value;
    }

    /// <summary>The former name of <see cref="TruststorePassword"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? AuthorityPassword
    {
        get => TruststorePassword;
        set => TruststorePassword = value;
    }

    /// <summary>The former name of <see cref="VerifyHostName"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChecksHostName
    {
        get => VerifyHostName;
        set => VerifyHostName = value;
    }

    /// <summary>The former name of <see cref="VerifyCertificate"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChecksCertificate
    {
        get => VerifyCertificate;
        set => VerifyCertificate = value;
    }

    /// <summary>The former name of <see cref="IsDelegationToken"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsToken
    {
        get => IsDelegationToken;
        set => IsDelegationToken = value;
    }

    /// <summary>The former name of <see cref="TokenProvider"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<string>? Token
    {
        get => TokenProvider;
        set => TokenProvider = value;
    }

    /// <summary>Whether connections use TLS (<c>security.protocol=SSL</c> or <c>SASL_SSL</c>). The default is false.</summary>
    public bool UseTls { get; set; }

    /// <summary>
    /// The PEM, PKCS#12 or JKS file of trusted certificate authorities (<c>ssl.truststore.location</c>, <c>ssl.ca.location</c>), or a
    /// directory of PEM files. Null, the default, uses the system's trust store.
    /// </summary>
    public string? CaFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>The password of a PKCS#12 or JKS <see cref="CaFile"/> (<c>ssl.truststore.password</c>), or null.</summary>
    public string? TruststorePassword { get; set; }

    /// <summary>
    /// The PEM, PKCS#12 or JKS file of the client certificate for mTLS (<c>ssl.keystore.location</c>, <c>ssl.certificate.location</c>), or
    /// null.
    /// </summary>
    public string? CertificateFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The private key file of a PEM certificate (<c>ssl.key.location</c>), or null if <see cref="CertificateFile"/> contains the key.
    /// </summary>
    public string? KeyFile
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The password of the private key (<c>ssl.key.password</c>), or null. It also opens the keystore, unless
    /// <see cref="KeystorePassword"/> is set.
    /// </summary>
    public string? KeyPassword { get; set; }

    /// <summary>
    /// The password of a PKCS#12 or JKS <see cref="CertificateFile"/> (<c>ssl.keystore.password</c>). Null, the default, uses
    /// <see cref="KeyPassword"/>.
    /// </summary>
    public string? KeystorePassword { get; set; }

    /// <summary>
    /// Whether the broker's certificate must match its host name (<c>ssl.endpoint.identification.algorithm</c>). The default is true.
    /// </summary>
    public bool VerifyHostName { get; set; } = true;

    /// <summary>
    /// Whether the broker's certificate is verified (<c>enable.ssl.certificate.verification</c>). The default is true. False lets any
    /// server impersonate a broker.
    /// </summary>
    public bool VerifyCertificate { get; set; } = true;

    /// <summary>Customizes the TLS options of each connection, after all other settings are applied.</summary>
    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; set; }

    /// <summary>The SASL mechanism (<c>sasl.mechanism</c>). The default is <see cref="SaslMechanism.None"/>.</summary>
    public SaslMechanism Sasl { get; set; }

    /// <summary>The user name for PLAIN and SCRAM (<c>sasl.username</c>, or <c>username</c> in <c>sasl.jaas.config</c>).</summary>
    public string Username { get; set; } = "";

    /// <summary>The password for PLAIN and SCRAM (<c>sasl.password</c>, or <c>password</c> in <c>sasl.jaas.config</c>).</summary>
    public string Password { get; set; } = "";

    /// <summary>
    /// Whether the SCRAM user name and password are the ID and the Base64 HMAC of a delegation token (<c>tokenauth</c> in
    /// <c>sasl.jaas.config</c>). The default is false.
    /// </summary>
    public bool IsDelegationToken { get; set; }

    /// <summary>
    /// Returns a token for <see cref="SaslMechanism.OAuthBearer"/>. It is called for each connection, and before each re-authentication,
    /// even on an idle connection. It runs on a client thread and may block.
    /// </summary>
    public Func<string>? TokenProvider { get; set; }

    /// <summary>
    /// The identity provider and the credentials with which the client requests its tokens for <see cref="SaslMechanism.OAuthBearer"/>.
    /// Set either these or <see cref="TokenProvider"/>.
    /// </summary>
    public OAuthClientCredentials OAuth { get; } = new();

    /// <summary>
    /// The SASL extensions that are sent with each token (<c>sasl.oauthbearer.extensions</c>, or <c>extension_NAME</c> in
    /// <c>sasl.jaas.config</c>). A name consists of ASCII letters, and a value of printable ASCII characters. The default is none.
    /// </summary>
    public IDictionary<string, string> SaslExtensions { get; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Whether <c>security.protocol</c> includes SASL; null when it is not set.</summary>
    internal bool? NeedsSasl { get; set; }

    /// <summary>The value of <c>sasl.mechanism</c>; null when it is not set.</summary>
    internal SaslMechanism? ConfiguredMechanism { get; set; }

    /// <summary>
    /// For each <c>sasl.*</c> key that is set, the error to throw if SASL is used, or null if the key's value is supported.
    /// </summary>
    internal OrderedDictionary<string, string?> SaslErrors { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether the configuration has an empty protocol, which may be a variable that was left unset by mistake.</summary>
    internal bool HasEmptyProtocol { get; set; }

    internal TlsProperties Tls { get; } = new();

    internal Func<string, SslClientAuthenticationOptions>? ToTls(Action<string>? warn = null)
    {
        if (!UseTls)
        {
            return null;
        }

        CryptoLibrary.Check("TLS needs");
        return TlsSettings.From(this, warn);
    }

    internal ISaslMechanism? ToSasl(Action<string>? warn = null, int tokenTimeoutMs = DefaultTokenTimeoutMs)
    {
        var mechanism = CreateMechanism(warn, tokenTimeoutMs);
        BearerSettings.CheckUnused(this, warn);
        return mechanism;
    }

    private ISaslMechanism? CreateMechanism(Action<string>? warn, int tokenTimeoutMs) =>
        Sasl switch
        {
            _ when (Sasl != SaslMechanism.None || NeedsSasl != false)
                    && SaslErrors.Values.OfType<string>().FirstOrDefault() is { } problem => throw new ArgumentException(problem),
            not SaslMechanism.None when HasEmptyProtocol && NeedsSasl is null && !UseTls => throw new ArgumentException(
                "SecurityProtocol is empty, so the credentials would be sent without TLS. Set it to SaslSsl, SaslPlaintext or Plaintext"
            ),
            SaslMechanism.None => NeedsSasl == true
                ? throw new ArgumentException("security.protocol requires SASL: also set sasl.mechanism")
                : null,
            SaslMechanism.Plain => new PlainMechanism(Username, Password),
            SaslMechanism.ScramSha256 => ToScram(ScramHash.Sha256),
            SaslMechanism.ScramSha512 => ToScram(ScramHash.Sha512),
            SaslMechanism.OAuthBearer => BearerSettings.CreateMechanism(this, tokenTimeoutMs, warn),
            _ => throw new ArgumentException($"unknown SASL mechanism {Sasl}"),
        };

    private ScramMechanism ToScram(ScramHash hash)
    {
        CryptoLibrary.Check($"{hash.Name} needs");
        return new ScramMechanism(hash, Username, Password, CreateNonce, IsDelegationToken);
    }

    internal static string CreateNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes));
}
