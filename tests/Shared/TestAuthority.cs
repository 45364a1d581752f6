using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Shared;

/// <summary>The options of a test certificate.</summary>
public sealed record TestCertificate
{
    /// <summary>The subject in .NET's syntax, such as CN=node.</summary>
    public string Subject { get; init; } = "CN=node";

    /// <summary>The encoded subject, for names that .NET cannot express.</summary>
    public byte[]? SubjectBytes { get; init; }

    /// <summary>The DNS name, in addition to 127.0.0.1. Null omits the subject alternative names.</summary>
    public string? Host { get; init; } = "localhost";

    /// <summary>DNS names in addition to <see cref="Host"/>.</summary>
    public string[] MoreHosts { get; init; } = [];

    /// <summary>How long the certificate is valid from now.</summary>
    public TimeSpan Lasts { get; init; } = TimeSpan.FromDays(60);

    /// <summary>Whether the key is RSA instead of ECDSA.</summary>
    public bool IsRsa { get; init; }

    /// <summary>The extended key usages as OIDs. Empty allows every usage.</summary>
    public string[] Usages { get; init; } = [];

    /// <summary>The URL of the issuer's certificate in the authority information access extension, or null.</summary>
    public Uri? IssuerAt { get; init; }
}

/// <summary>A certificate authority (CA) for tests. Owned by its test.</summary>
public sealed class TestAuthority
{
    private static int _serial;
    private readonly TestAuthority? _above;
    private readonly X509Certificate2 _own;

    /// <summary>Creates a self-signed root CA, or an intermediate CA if an issuer is given.</summary>
    public TestAuthority(string name = "authority", TestAuthority? above = null)
    {
        _above = above;
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _own = above is null ? request.CreateSelfSigned(Start, DateTimeOffset.UtcNow.AddDays(300)) : above.Sign(request, TimeSpan.FromDays(200)).CopyWithPrivateKey(key);
    }

    private static DateTimeOffset Start => DateTimeOffset.UtcNow.AddDays(-100);

    /// <summary>The CA certificate, with its private key.</summary>
    public X509Certificate2 Own => _own;

    /// <summary>The CA certificate as PEM.</summary>
    public string Pem => _own.ExportCertificatePem() + "\n";

    /// <summary>The certificates of this CA and its issuers as PEM, excluding the root.</summary>
    public string Chain => _above is null ? "" : Pem + _above.Chain;

    /// <summary>Issues a certificate with its private key.</summary>
    public X509Certificate2 Issue(TestCertificate? says = null)
    {
        says ??= new TestCertificate();
        var key = says.IsRsa ? (AsymmetricAlgorithm)RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = says.SubjectBytes is { } bytes ? new X500DistinguishedName(bytes) : new X500DistinguishedName(says.Subject);
        var request = key is RSA rsa
            ? new CertificateRequest(subject, rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(subject, (ECDsa)key, HashAlgorithmName.SHA256);
        if (says.Host is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(says.Host);
            Array.ForEach(says.MoreHosts, names.AddDnsName);
            names.AddIpAddress(IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
        }

        if (says.Usages.Length > 0)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. says.Usages.Select(usage => new Oid(usage))], true));
        }

        if (says.IssuerAt is not null)
        {
            request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension([], [says.IssuerAt.ToString()]));
        }

        var certificate = Sign(request, says.Lasts);
        return key is RSA own ? certificate.CopyWithPrivateKey(own) : certificate.CopyWithPrivateKey((ECDsa)key);
    }

    /// <summary>Issues a certificate, and returns a PEM keystore with its private key, the certificate and the intermediate CAs.</summary>
    public string Store(TestCertificate? says = null) => StoreOf(Issue(says));

    /// <summary>Returns a PEM keystore for an issued certificate.</summary>
    public string StoreOf(X509Certificate2 certificate) =>
        $"{KeyOf(certificate).ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n{Chain}";

    /// <summary>Returns the private key of a certificate.</summary>
    public static AsymmetricAlgorithm KeyOf(X509Certificate2 certificate) =>
        (AsymmetricAlgorithm?)certificate.GetRSAPrivateKey() ?? certificate.GetECDsaPrivateKey()!;

    private X509Certificate2 Sign(CertificateRequest request, TimeSpan lasts) => request.Create(
        _own.SubjectName, X509SignatureGenerator.CreateForECDsa(_own.GetECDsaPrivateKey()!), Start, DateTimeOffset.UtcNow + lasts,
        BitConverter.GetBytes(Interlocked.Increment(ref _serial)).Reverse().ToArray());
}
