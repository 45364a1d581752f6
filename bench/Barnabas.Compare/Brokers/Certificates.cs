using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Compare.Brokers;

/// <summary>Creates the self-signed certificates for 127.0.0.1 that all brokers share. Stateless.</summary>
internal static class Certificates
{
    /// <summary>The names of the PEM files, in the working directory of the brokers and clients.</summary>
    public const string EcKeyStore = "ec.pem",
        RsaKeyStore = "rsa.pem",
        TrustStore = "trust.pem";

    /// <summary>The settings with which a broker or a client trusts the certificates.</summary>
    public const string TrustSettings = $"ssl.truststore.type=PEM ssl.truststore.location={TrustStore}";

    /// <summary>Writes the files, unless they exist.</summary>
    public static void Create(string folder)
    {
        if (File.Exists(Path.Combine(folder, TrustStore)))
        {
            return;
        }

        using var ec = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var rsa = RSA.Create(2048);
        Write(EcKeyStore, ec, new("CN=ec", ec, HashAlgorithmName.SHA256));
        Write(RsaKeyStore, rsa, new("CN=rsa", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1));

        void Write(string file, AsymmetricAlgorithm key, CertificateRequest request)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
            using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(90));
            File.WriteAllLines(Path.Combine(folder, file), [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]);
            File.AppendAllLines(Path.Combine(folder, TrustStore), [certificate.ExportCertificatePem()]);
        }
    }
}
