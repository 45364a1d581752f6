using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Shared;

/// <summary>The options of a test certificate.</summary>
public sealed record TestCertificateOptions
{
    /// <summary>The subject in .NET's syntax, such as CN=node.</summary>
    public string Subject { get; init; } = "CN=node";

    /// <summary>The encoded subject, for names that .NET cannot express.</summary>
    public byte[]? SubjectBytes { get; init; }

    /// <summary>The DNS name, in addition to 127.0.0.1. Null omits the subject alternative names.</summary>
    public string? Host { get; init; } = "localhost";

    /// <summary>DNS names in addition to <see cref="Host"/>.</summary>
    public string[] AdditionalHosts { get; init; } = [];

    /// <summary>How long the certificate is valid from now.</summary>
    public TimeSpan Validity { get; init; } = TimeSpan.FromDays(60);

    /// <summary>How long the certificate has been valid, or null for as long as its CA.</summary>
    public TimeSpan? Age { get; init; }

    /// <summary>Whether the key is RSA instead of ECDSA.</summary>
    public bool IsRsa { get; init; }

    /// <summary>The extended key usages as OIDs. Empty allows every usage.</summary>
    public string[] Usages { get; init; } = [];

    /// <summary>The URL of the issuer's certificate in the authority information access extension, or null.</summary>
    public Uri? IssuerUrl { get; init; }
}

/// <summary>A certificate authority (CA) for tests. Owned by its test.</summary>
public sealed class TestCertificateAuthority
{
    private static int _serial;
    private readonly TestCertificateAuthority? _issuer;
    private readonly X509Certificate2 _certificate;

    /// <summary>Creates a self-signed root CA, or an intermediate CA if an issuer is given.</summary>
    public TestCertificateAuthority(string name = "authority", TestCertificateAuthority? issuer = null)
    {
        _issuer = issuer;
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _certificate = issuer is null
            ? request.CreateSelfSigned(Start, DateTimeOffset.UtcNow.AddDays(300))
            : issuer.Sign(request, TimeSpan.FromDays(200)).CopyWithPrivateKey(key);
    }

    private static DateTimeOffset Start => DateTimeOffset.UtcNow.AddDays(-100);

    /// <summary>The CA certificate, with its private key.</summary>
    public X509Certificate2 Certificate => _certificate;

    /// <summary>The CA certificate as PEM.</summary>
    public string Pem => _certificate.ExportCertificatePem() + "\n";

    /// <summary>The certificates of this CA and its issuers as PEM, excluding the root.</summary>
    public string Chain => _issuer is null ? "" : Pem + _issuer.Chain;

    /// <summary>Issues a certificate with its private key.</summary>
    public X509Certificate2 Issue(TestCertificateOptions? options = null)
    {
        options ??= new TestCertificateOptions();
        var key = options.IsRsa ? (AsymmetricAlgorithm)RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = options.SubjectBytes is { } bytes ? new X500DistinguishedName(bytes) : new X500DistinguishedName(options.Subject);
        var request = key is RSA rsa
            ? new CertificateRequest(subject, rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(subject, (ECDsa)key, HashAlgorithmName.SHA256);
        if (options.Host is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(options.Host);
            Array.ForEach(options.AdditionalHosts, names.AddDnsName);
            names.AddIpAddress(IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
        }

        if (options.Usages.Length > 0)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. options.Usages.Select(usage => new Oid(usage))], true));
        }

        if (options.IssuerUrl is not null)
        {
            request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension([], [options.IssuerUrl.ToString()]));
        }

        var certificate = Sign(request, options.Validity, options.Age);
        return key is RSA rsaKey ? certificate.CopyWithPrivateKey(rsaKey) : certificate.CopyWithPrivateKey((ECDsa)key);
    }

    /// <summary>Issues a certificate, and returns a PEM keystore with its private key, the certificate and the intermediate CAs.</summary>
    public string IssueKeystore(TestCertificateOptions? options = null) => CreateKeystore(Issue(options));

    /// <summary>Returns a PEM keystore for an issued certificate.</summary>
    public string CreateKeystore(X509Certificate2 certificate) =>
        $"{GetPrivateKey(certificate).ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n{Chain}";

    /// <summary>Returns the private key of a certificate.</summary>
    public static AsymmetricAlgorithm GetPrivateKey(X509Certificate2 certificate) =>
        (AsymmetricAlgorithm?)certificate.GetRSAPrivateKey() ?? certificate.GetECDsaPrivateKey()!;

    private X509Certificate2 Sign(CertificateRequest request, TimeSpan validity, TimeSpan? age = null) =>
        request.Create(
            _certificate.SubjectName,
            X509SignatureGenerator.CreateForECDsa(_certificate.GetECDsaPrivateKey()!),
            DateTimeOffset.UtcNow - age ?? Start,
            DateTimeOffset.UtcNow + validity,
            BitConverter.GetBytes(Interlocked.Increment(ref _serial)).Reverse().ToArray()
        );
}
