using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.App.Commands.Security;

/// <summary>A private key and its certificate, each as PEM text with a final line break.</summary>
internal readonly record struct PemPair(string Key, string Certificate);

/// <summary>Creates keys and certificates in memory. Stateless.</summary>
internal static class CertificateIssuer
{
    /// <summary>The maximum length of an X.509 common name.</summary>
    public const int MaxNameLength = 64;

    private const int CaValidDays = 3650,
        SerialBytes = 16;
    private const string ServerAuthOid = "1.3.6.1.5.5.7.3.1",
        ClientAuthOid = "1.3.6.1.5.5.7.3.2";

    /// <summary>How far certificates are backdated, because the clocks of other hosts may be behind.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    /// <summary>Creates a self-signed certificate authority (CA).</summary>
    public static PemPair CreateCa()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        // A unique name lets clients that trust several CAs distinguish them.
        var request = new CertificateRequest(
            CreateSubject($"Authority {RandomNumberGenerator.GetHexString(8)}"),
            key,
            HashAlgorithmName.SHA256
        );
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        var now = DateTimeOffset.UtcNow;
        using var issued = request.CreateSelfSigned(now - ClockSkew, now.AddDays(CaValidDays));
        return Export(key, issued);
    }

    /// <summary>Issues a node certificate that is valid for the hosts.</summary>
    public static PemPair IssueForNode(X509Certificate2 ca, IReadOnlyList<string> hosts, int days)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (AddressText.ParseOrNull(host) is { } address)
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
                if (host == "localhost")
                {
                    names.AddIpAddress(IPAddress.Loopback);
                    names.AddIpAddress(IPAddress.IPv6Loopback);
                }
            }
        }

        // A node is also a TLS client of the other nodes.
        return Issue(ca, hosts[0], [names.Build()], [ServerAuthOid, ClientAuthOid], days);
    }

    /// <summary>Issues a client certificate for a user.</summary>
    public static PemPair IssueForUser(X509Certificate2 ca, string name, int days) => Issue(ca, name, [], [ClientAuthOid], days);

    private static PemPair Issue(X509Certificate2 ca, string name, X509Extension[] extensions, string[] keyUsages, int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(CreateSubject(name), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. keyUsages.Select(use => new Oid(use))], false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(ca, true, false));
        foreach (var extension in extensions)
        {
            request.CertificateExtensions.Add(extension);
        }

        var now = DateTimeOffset.UtcNow;
        var end = now.AddDays(days);
        using var issued = request.Create(
            ca,
            now - ClockSkew,
            end < ca.NotAfter ? end : ca.NotAfter,
            RandomNumberGenerator.GetBytes(SerialBytes)
        );
        return Export(key, issued);
    }

    private static PemPair Export(ECDsa key, X509Certificate2 certificate) =>
        new(key.ExportPkcs8PrivateKeyPem() + "\n", certificate.ExportCertificatePem() + "\n");

    private static X500DistinguishedName CreateSubject(string name)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name.Length <= MaxNameLength ? name : name[..MaxNameLength]);
        return subject.Build();
    }
}
