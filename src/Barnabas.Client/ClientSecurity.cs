using System.ComponentModel;
using System.Net.Security;
using System.Security.Cryptography;
using Barnabas.Client.Options;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client;

/// <summary>How a client says who it is.</summary>
public enum SaslMechanism
{
    /// <summary>Not at all, or by its certificate.</summary>
    None,

    /// <summary>User name and password as they are: only with TLS.</summary>
    Plain,

    /// <summary>User name and a proof that the client has the password.</summary>
    ScramSha256,

    /// <inheritdoc cref="ScramSha256"/>
    ScramSha512,

    /// <summary>A token that <see cref="ClientSecurity.TokenProvider"/> fetches.</summary>
    OAuthBearer,
}

/// <summary>How the connections of a client are protected. Belongs to its <see cref="ClientOptions"/>.</summary>
public sealed class ClientSecurity
{
    private const int NonceBytes = 24;

    /// <summary>True for TLS.</summary>
    public bool UseTls { get; set; }

    /// <summary>A file with the certificates of the authorities that are trusted, PEM, PKCS#12 or JKS; null for those of the machine.</summary>
    public string? CaFile { get; set; }

    /// <summary>For a PKCS#12 or JKS file of <see cref="CaFile"/>.</summary>
    public string? TruststorePassword { get; set; }

    /// <summary>A file with the client's own certificate, PEM, PKCS#12 or JKS, where brokers want one.</summary>
    public string? CertificateFile { get; set; }

    /// <summary>The key of a PEM certificate, where it is not in the same file.</summary>
    public string? KeyFile { get; set; }

    /// <summary>For an encrypted key, or a PKCS#12 or JKS file of <see cref="CertificateFile"/>.</summary>
    public string? KeyPassword { get; set; }

    /// <summary>
    /// The password of a PKCS#12 or JKS <see cref="CertificateFile"/> whose key has another one; null for <see cref="KeyPassword"/>.
    /// </summary>
    public string? KeystorePassword { get; set; }

    /// <summary>False to take a certificate that was given to another host.</summary>
    public bool VerifyHostName { get; set; } = true;

    /// <summary>False to take any certificate: then anybody may be the broker.</summary>
    public bool VerifyCertificate { get; set; } = true;

    /// <summary>Called last, for what has no setting here.</summary>
    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; set; }

    /// <summary>How the client says who it is.</summary>
    public SaslMechanism Sasl { get; set; }

    /// <summary>For <see cref="SaslMechanism.Plain"/> and SCRAM.</summary>
    public string Username { get; set; } = "";

    /// <inheritdoc cref="Username"/>
    public string Password { get; set; } = "";

    /// <summary>True where name and password are the id and the key (HMAC) of a delegation token, for SCRAM.</summary>
    public bool IsDelegationToken { get; set; }

    /// <summary>
    /// Fetches a token for <see cref="SaslMechanism.OAuthBearer"/>: for each connection, and again before the broker stops to take the last one,
    /// records or not. Runs on a thread of the client's, which it may block.
    /// </summary>
    public Func<string>? TokenProvider { get; set; }

    /// <summary>Whether <c>security.protocol</c> includes SASL; null when it is not set.</summary>
    internal bool? NeedsSasl { get; set; }

    /// <summary>The value of <c>sasl.mechanism</c>; null when it is not set.</summary>
    internal SaslMechanism? ConfiguredMechanism { get; set; }

    /// <summary>By key, why its value cannot be honored if SASL is used; null for a key without a problem.</summary>
    internal OrderedDictionary<string, string?> SaslProblems { get; } = new(StringComparer.Ordinal);

    internal TlsProperties Tls { get; } = new();

    internal Func<string, SslClientAuthenticationOptions>? ToTls()
    {
        if (!UseTls)
        {
            return null;
        }

        CryptoLibrary.Check("TLS needs");
        return TlsSettings.From(this);
    }

    internal ISaslMechanism? ToSasl() => Sasl switch
    {
        _ when (Sasl != SaslMechanism.None || NeedsSasl != false) && SaslProblems.Values.OfType<string>().FirstOrDefault() is { } problem =>
            throw new ArgumentException(problem),
        SaslMechanism.None =>
            NeedsSasl == true ? throw new ArgumentException("security.protocol wants SASL: set sasl.mechanism too") : null,
        SaslMechanism.Plain => new PlainMechanism(Username, Password),
        SaslMechanism.ScramSha256 => ToScram(ScramHash.Sha256),
        SaslMechanism.ScramSha512 => ToScram(ScramHash.Sha512),
        SaslMechanism.OAuthBearer => new BearerMechanism(
            TokenProvider ?? throw new ArgumentException($"{nameof(SaslMechanism.OAuthBearer)} needs {nameof(TokenProvider)}, or sasl.oauthbearer.token.endpoint.url=file:///…")),
        _ => throw new ArgumentException($"there is no SASL mechanism {Sasl}"),
    };

    private ScramMechanism ToScram(ScramHash hash)
    {
        CryptoLibrary.Check($"{hash.Name} needs");
        return new ScramMechanism(hash, Username, Password, NewNonce, IsDelegationToken);
    }

    private static string NewNonce() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(NonceBytes));

    /// <summary>The former name of <see cref="UseTls"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool UsesTls { get => UseTls; set => UseTls = value; }

    /// <summary>The former name of <see cref="CaFile"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? AuthorityFile { get => CaFile; set => CaFile = value; }

    /// <summary>The former name of <see cref="TruststorePassword"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? AuthorityPassword { get => TruststorePassword; set => TruststorePassword = value; }

    /// <summary>The former name of <see cref="VerifyHostName"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChecksHostName { get => VerifyHostName; set => VerifyHostName = value; }

    /// <summary>The former name of <see cref="VerifyCertificate"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChecksCertificate { get => VerifyCertificate; set => VerifyCertificate = value; }

    /// <summary>The former name of <see cref="IsDelegationToken"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsToken { get => IsDelegationToken; set => IsDelegationToken = value; }

    /// <summary>The former name of <see cref="TokenProvider"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<string>? Token { get => TokenProvider; set => TokenProvider = value; }
}
