using System.Net.Security;
using System.Security.Authentication;

namespace Barnabas.Client.Options;

/// <summary>
/// TLS settings that only configuration keys can set; code uses <see cref="ClientSecurity.ConfigureTls"/>. Owned by its options.
/// </summary>
internal sealed class TlsProperties
{
    public string? CaPem { get; set; }

    public string? CertificatePem { get; set; }

    public string? KeyPem { get; set; }

    /// <summary>False for <c>ssl.protocol=TLSv1.2</c>.</summary>
    public bool AllowsTls13 { get; set; } = true;

    /// <summary><see cref="SslProtocols.None"/> when <c>ssl.enabled.protocols</c> is not set.</summary>
    public SslProtocols EnabledProtocols { get; set; }

    /// <summary>The allowed cipher suites, or empty for the system default.</summary>
    public TlsCipherSuite[] CipherSuites { get; set; } = [];

    /// <summary>
    /// The TLS versions to offer. As in Java, <c>ssl.enabled.protocols</c> takes precedence over <c>ssl.protocol</c>.
    /// <see cref="SslProtocols.None"/> lets the system choose.
    /// </summary>
    public SslProtocols Protocols => EnabledProtocols != SslProtocols.None || AllowsTls13 ? EnabledProtocols : SslProtocols.Tls12;
}
