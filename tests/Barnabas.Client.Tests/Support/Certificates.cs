using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Client.Tests.Support;

/// <summary>Creates certificates for brokers on loopback. Stateless.</summary>
internal static class Certificates
{
    public const string KeyStore = "broker.p12",
        Password = "store-password";

    /// <summary>Writes a broker keystore and its CA certificate, and returns the path of the CA certificate.</summary>
    public static string WriteKeystoreAndCa(string folder)
    {
        using var caKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=authority", caKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var ca = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(9));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request = new CertificateRequest("CN=broker", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        using var broker = request.Create(ca, DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(8), [1, 2, 3]);
        using var withKey = broker.CopyWithPrivateKey(key);
        File.WriteAllBytes(Path.Combine(folder, KeyStore), withKey.Export(X509ContentType.Pkcs12, Password));
        var path = Path.Combine(folder, "authority.pem");
        File.WriteAllText(path, ca.ExportCertificatePem());
        return path;
    }
}
