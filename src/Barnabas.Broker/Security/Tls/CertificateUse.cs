using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Checks whether a node's certificate suits its purpose. Stateless.</summary>
public static class CertificateUse
{
    private const string AnyUsageOid = "2.5.29.37.0",
        ServerAuthOid = "1.3.6.1.5.5.7.3.1",
        ClientAuthOid = "1.3.6.1.5.5.7.3.2";

    /// <summary>Returns the reason why peers will reject the certificate, or null.</summary>
    /// <param name="certificate">The node's certificate.</param>
    /// <param name="host">The advertised host, or null for the node's outgoing connections.</param>
    public static string? Validate(X509Certificate2 certificate, string? host)
    {
        var uses = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault()?.EnhancedKeyUsages;
        var usages = uses?.OfType<Oid>().Select(use => use.Value).ToList();
        if (usages is not null && !usages.Contains(AnyUsageOid) && !usages.Contains(host is null ? ClientAuthOid : ServerAuthOid))
        {
            return host is null
                ? "the certificate is not valid for client authentication, so other nodes will reject it; "
                    + "set barnabas.ssl.client.keystore.location to a keystore with a client certificate"
                : "the certificate is not valid for server authentication, so clients will reject it";
        }

        return host is not null && !certificate.MatchesHostname(host)
            ? $"the certificate does not include the advertised host {host}, so clients will reject it"
            : null;
    }

    /// <summary>Returns the DNS names and IP addresses among a certificate's subject alternative names.</summary>
    public static HashSet<string> GetAlternativeNames(X509Certificate2 certificate) =>
        [
            .. certificate
                .Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString()))),
        ];
}
