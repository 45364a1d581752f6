using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>The certificate of all nodes, which is valid just long enough for the cluster and the clients to start. Immutable.</summary>
internal sealed class ExpiringCertificate
{
    private readonly DateTimeOffset _expiry;

    /// <summary>Replaces the keystore and the truststore of the nodes, which must not have started.</summary>
    public ExpiringCertificate(BenchBroker[] nodes, int lifetimeSeconds)
    {
        _expiry = DateTimeOffset.UtcNow.AddSeconds(lifetimeSeconds);
        using ECDsa caKey = ECDsa.Create(ECCurve.NamedCurves.nistP256),
            key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var caRequest = new CertificateRequest("CN=ca", caKey, HashAlgorithmName.SHA256);
        caRequest.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var ca = caRequest.CreateSelfSigned(_expiry.AddDays(-90), _expiry.AddDays(900));

        var names = new SubjectAlternativeNameBuilder();
        Array.ForEach(nodes, node => names.AddIpAddress(IPAddress.Parse(node.Host)));
        var request = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(ca, _expiry.AddDays(-89), _expiry, [1]);

        CaFile = Path.Combine(nodes[0].Folder, Certificates.TrustStore);
        File.WriteAllText(CaFile, ca.ExportCertificatePem());
        File.WriteAllLines(
            Path.Combine(nodes[0].Folder, Certificates.EcKeyStore),
            [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]
        );
    }

    public string CaFile { get; }

    public bool HasExpired => DateTimeOffset.UtcNow > _expiry;
}
