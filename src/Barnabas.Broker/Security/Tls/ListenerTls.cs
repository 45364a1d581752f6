using Barnabas.Cluster.Security;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>The TLS state of a listener. Any thread may use it.</summary>
/// <param name="source">The keys and certificates.</param>
/// <param name="rules">The principal mapping; null if certificates do not identify the clients.</param>
/// <param name="caUsage">Tracks the CAs of client certificates.</param>
internal sealed class ListenerTls(TlsSource source, PrincipalMapping? rules, CaUsageTracker caUsage)
{
    /// <summary>The context for new connections.</summary>
    public TlsContext Context => source.Context;

    /// <inheritdoc cref="TlsSource.Stores"/>
    public (CertificateStore? Keystore, CertificateStore? Truststore) Stores => source.Stores;

    /// <summary>Tracks the CAs of client certificates.</summary>
    public CaUsageTracker CaUsage => caUsage;

    /// <summary>
    /// Returns the principal for a certificate subject. It is anonymous without a certificate, or if clients authenticate with SASL.
    /// </summary>
    /// <exception cref="PrincipalMappingException">No rule maps the subject.</exception>
    public Principal GetPrincipal(string? subject) =>
        rules is null || subject is null ? Principal.Anonymous : new Principal(Principal.UserType, rules.GetPrincipalName(subject));
}
