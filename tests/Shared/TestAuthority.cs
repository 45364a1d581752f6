using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Shared;

/// <summary>What a certificate of a test says.</summary>
public sealed record TestCertificate
{
    /// <summary>As .NET reads it: CN=node.</summary>
    public string Subject { get; init; } = "CN=node";

    /// <summary>Encoded, where .NET cannot write it.</summary>
    public byte[]? SubjectBytes { get; init; }

    /// <summary>The host that it is for, beside 127.0.0.1; null for none at all.</summary>
    public string? Host { get; init; } = "localhost";

    /// <summary>Those beside <see cref="Host"/>.</summary>
    public string[] MoreHosts { get; init; } = [];

    /// <summary>From now on.</summary>
    public TimeSpan Lasts { get; init; } = TimeSpan.FromDays(60);

    /// <summary>RSA, where a test is about that.</summary>
    public bool IsRsa { get; init; }

    /// <summary>What it may be used for, as object identifiers; none for everything.</summary>
    public string[] Usages { get; init; } = [];

    /// <summary>Where it says that its issuer's certificate can be fetched; null for nowhere.</summary>
    public Uri? IssuerAt { get; init; }
}

/// <summary>Gives out certificates for tests. Owned by its test.</summary>
public sealed class TestAuthority
{
    private static int _serial;
    private readonly TestAuthority? _above;
    private readonly X509Certificate2 _own;

    /// <summary>One that signs its own certificate, or has it from another.</summary>
    public TestAuthority(string name = "authority", TestAuthority? above = null)
    {
        _above = above;
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _own = above is null ? request.CreateSelfSigned(Start, DateTimeOffset.UtcNow.AddDays(300)) : above.Sign(request, TimeSpan.FromDays(200)).CopyWithPrivateKey(key);
    }

    private static DateTimeOffset Start => DateTimeOffset.UtcNow.AddDays(-100);

    /// <summary>Its certificate, with the private key.</summary>
    public X509Certificate2 Own => _own;

    /// <summary>Its certificate, as PEM.</summary>
    public string Pem => _own.ExportCertificatePem() + "\n";

    /// <summary>Its certificate and those above it but the root, as PEM.</summary>
    public string Chain => _above is null ? "" : Pem + _above.Chain;

    /// <summary>A certificate with its private key.</summary>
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

    /// <summary>A key store as PEM: private key, its certificate, and those up to the root.</summary>
    public string Store(TestCertificate? says = null) => StoreOf(Issue(says));

    /// <summary>As <see cref="Store"/>, of a certificate that was issued.</summary>
    public string StoreOf(X509Certificate2 certificate) =>
        $"{KeyOf(certificate).ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n{Chain}";

    /// <summary>The private key of a certificate.</summary>
    public static AsymmetricAlgorithm KeyOf(X509Certificate2 certificate) =>
        (AsymmetricAlgorithm?)certificate.GetRSAPrivateKey() ?? certificate.GetECDsaPrivateKey()!;

    private X509Certificate2 Sign(CertificateRequest request, TimeSpan lasts) => request.Create(
        _own.SubjectName, X509SignatureGenerator.CreateForECDsa(_own.GetECDsaPrivateKey()!), Start, DateTimeOffset.UtcNow + lasts,
        BitConverter.GetBytes(Interlocked.Increment(ref _serial)).Reverse().ToArray());
}
