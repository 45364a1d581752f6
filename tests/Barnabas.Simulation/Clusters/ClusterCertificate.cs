using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Security.Tls;
using Barnabas.Protocol.Certificates;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// The certificate that all simulated hosts share. Its key differs between runs, and OpenSSL has its own randomness. A history is still
/// determined by its seed because no message length depends on either: the certificate is self-signed RSA, and session tickets are
/// disabled. Immutable.
/// </summary>
internal static class ClusterCertificate
{
    private const int MaxHosts = 10;

    private static readonly Lazy<(string Certificate, string Key)> Pem = new(Create);
    private static readonly Lazy<TlsContext> Client = new(() =>
    {
        var store = CertificateStore.Read(System.Text.Encoding.UTF8.GetBytes(Pem.Value.Certificate + "\n" + Pem.Value.Key), null);
        return TlsContext.ForClient(new TlsSettings(null, null, "", ""), store, store);
    });

    /// <summary>The TLS context for clients.</summary>
    public static TlsContext Context => Client.Value;

    /// <summary>The TLS settings for a node.</summary>
    public static IEnumerable<KeyValuePair<string, string>> Settings =>
        [
            new("ssl.keystore.certificate.chain", Pem.Value.Certificate),
            new("ssl.keystore.key", Pem.Value.Key),
            new("ssl.truststore.certificates", Pem.Value.Certificate),
        ];

    private static (string Certificate, string Key) Create()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        for (var id = 1; id <= MaxHosts; id++)
        {
            names.AddDnsName(WholeClusterWorld.GetHostName("", id));
        }

        request.CertificateExtensions.Add(names.Build());
        var signer = X509SignatureGenerator.CreateForRSA(key, RSASignaturePadding.Pkcs1);
        var now = DateTimeOffset.UtcNow;
        using var certificate = request.Create(request.SubjectName, signer, now.AddDays(-1), now.AddDays(300), [1]);
        return (certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }
}
