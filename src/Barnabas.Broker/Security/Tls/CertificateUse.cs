using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Checks whether a node's certificate suits its purpose. Stateless.</summary>
public static class CertificateUse
{
    private const string AnyUse = "2.5.29.37.0", ServerUse = "1.3.6.1.5.5.7.3.1", ClientUse = "1.3.6.1.5.5.7.3.2";

    /// <summary>Returns the reason why peers will reject the certificate, or null.</summary>
    /// <param name="certificate">The node's certificate.</param>
    /// <param name="host">The advertised host, or null for the node's outgoing connections.</param>
    public static string? Shortcoming(X509Certificate2 certificate, string? host)
    {
        var uses = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault()?.EnhancedKeyUsages;
        var isFor = uses?.OfType<Oid>().Select(use => use.Value).ToList();
        return isFor is not null && !isFor.Contains(AnyUse) && !isFor.Contains(host is null ? ClientUse : ServerUse)
            ? host is null
                ? "the certificate is not valid for client authentication, so other nodes will reject it; set barnabas.ssl.client.keystore.location to a keystore with a client certificate"
                : "the certificate is not valid for server authentication, so clients will reject it"
            : host is not null && !certificate.MatchesHostname(host)
                ? $"the certificate does not include the advertised host {host}, so clients will reject it" : null;
    }

    /// <summary>Returns the DNS names and IP addresses among a certificate's subject alternative names.</summary>
    public static HashSet<string> NamesOf(X509Certificate2 certificate) => [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString())))];
}
