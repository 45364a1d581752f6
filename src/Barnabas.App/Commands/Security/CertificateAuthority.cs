using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// A directory with a certificate authority (CA) and the certificates that it has issued, as PEM files. The CA's private key is in a
/// separate file, so that the CA certificate can be distributed. Immutable; the files belong to the user who runs the command.
/// </summary>
internal sealed class CertificateAuthority
{
    /// <summary>The file names of the CA certificate, which clients and nodes trust, and of the CA's private key.</summary>
    public const string CaFile = "authority.pem",
        CaKeyFile = "authority.key";

    /// <summary>The maximum length of an X.509 common name.</summary>
    public const int MaxNameLength = 64;

    private const int CaValidDays = 3650,
        SerialBytes = 16;
    private const string ServerAuthOid = "1.3.6.1.5.5.7.3.1",
        ClientAuthOid = "1.3.6.1.5.5.7.3.2";

    /// <summary>How far certificates are backdated, because the clocks of other hosts may be behind.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromHours(1);

    private readonly string _path;
    private readonly X509Certificate2 _caCertificate;

    private CertificateAuthority(string path, X509Certificate2 authority, bool isNew)
    {
        _path = path;
        _caCertificate = authority;
        IsNew = isNew;
    }

    /// <summary>Whether <see cref="Open"/> created the CA.</summary>
    public bool IsNew { get; }

    /// <summary>Loads the CA of a directory, or creates a CA if there is none.</summary>
    /// <exception cref="ArgumentException">The CA's certificate or key is missing or invalid.</exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public static CertificateAuthority Open(string path)
    {
        var certificate = Path.Join(path, CaFile);
        var key = Path.Join(path, CaKeyFile);
        if (File.Exists(certificate) != File.Exists(key))
        {
            throw new ArgumentException(
                File.Exists(certificate)
                    ? $"the CA certificate {certificate} exists, but its private key {key} does not; restore the key, "
                        + $"or choose another directory with --folder"
                    : $"the CA key {key} exists, but its certificate {certificate} does not; restore the certificate, "
                        + $"or choose another directory with --folder"
            );
        }

        if (!File.Exists(key))
        {
            Directory.CreateDirectory(Path.GetFullPath(path.Length > 0 ? path : "."));
            return new CertificateAuthority(path, CreateCa(certificate, key), isNew: true);
        }

        try
        {
            return new CertificateAuthority(path, X509Certificate2.CreateFromPemFile(certificate, key), isNew: false);
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            throw new ArgumentException(
                $"{certificate} and {key} are not a certificate and its private key: {exception.Message}",
                exception
            );
        }
    }

    /// <summary>
    /// Returns whether a certificate with this name would overwrite the CA certificate. Case is ignored, as on some file systems. The CA's
    /// key cannot be overwritten, because it has another extension.
    /// </summary>
    public static bool IsReservedName(string name) => GetFileName(name).Equals(CaFile, StringComparison.OrdinalIgnoreCase);

    /// <summary>Issues a node certificate that is valid for the hosts, and returns its path.</summary>
    /// <exception cref="ArgumentException">The file already exists.</exception>
    public string IssueNodeCertificate(IReadOnlyList<string> hosts, int days, bool replaces)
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
        return Issue(hosts[0], [names.Build()], [ServerAuthOid, ClientAuthOid], days, replaces);
    }

    /// <summary>Issues a client certificate for a user, and returns its path.</summary>
    /// <inheritdoc cref="IssueNodeCertificate"/>
    public string IssueUserCertificate(string name, int days, bool replaces) => Issue(name, [], [ClientAuthOid], days, replaces);

    private string Issue(string name, X509Extension[] extensions, string[] keyUsages, int days, bool replaces)
    {
        var file = Path.Join(_path, GetFileName(name));
        if (File.Exists(file) && !replaces)
        {
            throw new ArgumentException($"{file} already exists; use --replace to replace it");
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(CreateSubject(name), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. keyUsages.Select(use => new Oid(use))], false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_caCertificate, true, false));
        foreach (var extension in extensions)
        {
            request.CertificateExtensions.Add(extension);
        }

        var now = DateTimeOffset.UtcNow;
        var end = now.AddDays(days);
        using var issued = request.Create(
            _caCertificate,
            now - ClockSkew,
            end < _caCertificate.NotAfter ? end : _caCertificate.NotAfter,
            RandomNumberGenerator.GetBytes(SerialBytes)
        );
        Write(file, $"{key.ExportPkcs8PrivateKeyPem()}\n{issued.ExportCertificatePem()}\n", replaces);
        return file;
    }

    private static string GetFileName(string name) => $"{name.Replace('*', '_')}.pem";

    private static X509Certificate2 CreateCa(string certificate, string keyFile)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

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
        var issued = request.CreateSelfSigned(now - ClockSkew, now.AddDays(CaValidDays));
        Write(keyFile, key.ExportPkcs8PrivateKeyPem() + "\n", replaces: false);
        File.WriteAllText(certificate, issued.ExportCertificatePem() + "\n");
        return issued;
    }

    private static X500DistinguishedName CreateSubject(string name)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name.Length <= MaxNameLength ? name : name[..MaxNameLength]);
        return subject.Build();
    }

    // The replacement is atomic, because a broker may reload the file at any time.
    private static void Write(string file, string text, bool replaces)
    {
        var written = replaces ? file + ".new" : file;
        File.Delete(file + ".new");
        PrivateFile.Write(written, text);
        if (replaces)
        {
            File.Move(written, file, overwrite: true);
        }
    }
}
