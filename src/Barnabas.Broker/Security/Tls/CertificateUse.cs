using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Broker.Security.Tls;

/// <summary>What a node's certificate is good for. Stateless.</summary>
public static class CertificateUse
{
    private const string AnyUse = "2.5.29.37.0", ServerUse = "1.3.6.1.5.5.7.3.1", ClientUse = "1.3.6.1.5.5.7.3.2";

    /// <summary>Why others will refuse the certificate, as half a sentence; null when they will not.</summary>
    /// <param name="certificate">The node's.</param>
    /// <param name="host">Where clients are told to connect; null for the node's own connections.</param>
    public static string? Shortcoming(X509Certificate2 certificate, string? host)
    {
        var uses = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault()?.EnhancedKeyUsages;
        var isFor = uses?.OfType<Oid>().Select(use => use.Value).ToList();
        return isFor is not null && !isFor.Contains(AnyUse) && !isFor.Contains(host is null ? ClientUse : ServerUse)
            ? host is null
                ? "the certificate is for servers only, so that other nodes refuse it; name another store with barnabas.ssl.client.keystore.location"
                : "the certificate is not for servers, so that clients refuse it"
            : host is not null && !certificate.MatchesHostname(host)
                ? $"the certificate does not name {host}, where clients are told to connect, so that they refuse it" : null;
    }

    /// <summary>The hosts and addresses that a certificate names.</summary>
    public static HashSet<string> NamesOf(X509Certificate2 certificate) => [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
        .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(address => address.ToString())))];
}
