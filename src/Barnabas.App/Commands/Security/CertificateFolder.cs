using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// A directory with a certificate authority (CA) and the certificates that it has issued, as PEM files. The CA's private key is in a
/// separate file, so that the CA certificate can be distributed. Immutable; the files belong to the user who runs the command.
/// </summary>
internal sealed class CertificateFolder
{
    /// <summary>The CA certificate, which clients and nodes trust, and the CA's private key.</summary>
    public const string AuthorityFile = "authority.pem", AuthorityKeyFile = "authority.key";

    /// <summary>The maximum length of an X.509 common name.</summary>
    public const int NameCharsMax = 64;

    private const int AuthorityDays = 3650, SerialBytes = 16;
    private const string ServerUse = "1.3.6.1.5.5.7.3.1", ClientUse = "1.3.6.1.5.5.7.3.2";

    /// <summary>Certificates are backdated, because the clocks of other hosts may be behind.</summary>
    private static readonly TimeSpan Before = TimeSpan.FromHours(1);

    private readonly string _path;
    private readonly X509Certificate2 _authority;

    private CertificateFolder(string path, X509Certificate2 authority, bool isNew) => (_path, _authority, IsNew) = (path, authority, isNew);

    /// <summary>Whether <see cref="Open"/> created the CA.</summary>
    public bool IsNew { get; }

    /// <summary>Loads the CA of a directory, or creates a CA if there is none.</summary>
    /// <exception cref="ArgumentException">The CA's certificate or key is missing or invalid.</exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public static CertificateFolder Open(string path)
    {
        var (certificate, key) = (Path.Join(path, AuthorityFile), Path.Join(path, AuthorityKeyFile));
        if (File.Exists(certificate) != File.Exists(key))
        {
            throw new ArgumentException(File.Exists(certificate)
                ? $"the CA certificate {certificate} exists, but its private key {key} does not; restore the key, or choose another directory with --folder"
                : $"the CA key {key} exists, but its certificate {certificate} does not; restore the certificate, or choose another directory with --folder");
        }

        if (!File.Exists(key))
        {
            Directory.CreateDirectory(Path.GetFullPath(path.Length > 0 ? path : "."));
            return new CertificateFolder(path, MakeAuthority(certificate, key), isNew: true);
        }

        try
        {
            return new CertificateFolder(path, X509Certificate2.CreateFromPemFile(certificate, key), isNew: false);
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException)
        {
            throw new ArgumentException($"{certificate} and {key} are not a certificate and its private key: {fault.Message}", fault);
        }
    }

    /// <summary>Issues a node certificate that is valid for the hosts, and returns its path.</summary>
    /// <exception cref="ArgumentException">The file already exists.</exception>
    public string MakeNode(IReadOnlyList<string> hosts, int days, bool replaces)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (AddressText.Find(host) is { } address)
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
        return Make(hosts[0], [names.Build()], [ServerUse, ClientUse], days, replaces);
    }

    /// <summary>Issues a client certificate for a user, and returns its path.</summary>
    /// <inheritdoc cref="MakeNode"/>
    public string MakeUser(string name, int days, bool replaces) => Make(name, [], [ClientUse], days, replaces);

    private string Make(string name, X509Extension[] says, string[] uses, int days, bool replaces)
    {
        var file = Path.Join(_path, $"{name.Replace('*', '_')}.pem");
        if (File.Exists(file) && !replaces)
        {
            throw new ArgumentException($"{file} already exists; use --replace to replace it");
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(SubjectOf(name), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. uses.Select(use => new Oid(use))], false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_authority, true, false));
        foreach (var said in says)
        {
            request.CertificateExtensions.Add(said);
        }

        var now = DateTimeOffset.UtcNow;
        var end = now.AddDays(days);
        using var made = request.Create(_authority, now - Before, end < _authority.NotAfter ? end : _authority.NotAfter, RandomNumberGenerator.GetBytes(SerialBytes));
        Write(file, $"{key.ExportPkcs8PrivateKeyPem()}\n{made.ExportCertificatePem()}\n", replaces);
        return file;
    }

    private static X509Certificate2 MakeAuthority(string certificate, string keyFile)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        // A unique name lets clients that trust several CAs distinguish them.
        var request = new CertificateRequest(SubjectOf($"Authority {RandomNumberGenerator.GetHexString(8)}"), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        var now = DateTimeOffset.UtcNow;
        var made = request.CreateSelfSigned(now - Before, now.AddDays(AuthorityDays));
        Write(keyFile, key.ExportPkcs8PrivateKeyPem() + "\n", replaces: false);
        File.WriteAllText(certificate, made.ExportCertificatePem() + "\n");
        return made;
    }

    private static X500DistinguishedName SubjectOf(string name)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name.Length <= NameCharsMax ? name : name[..NameCharsMax]);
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
