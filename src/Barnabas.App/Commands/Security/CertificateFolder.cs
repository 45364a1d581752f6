using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.App.Commands.Security;

/// <summary>
/// A folder with an authority and the certificates that it has signed, as PEM files. The authority's private key is in a file of its own, so that all others
/// can be given away. Immutable; the files belong to whoever runs the command.
/// </summary>
internal sealed class CertificateFolder
{
    /// <summary>The authority's certificate, which clients and nodes trust, and its private key.</summary>
    public const string AuthorityFile = "authority.pem", AuthorityKeyFile = "authority.key";

    /// <summary>So much fits into the name of a certificate.</summary>
    public const int NameCharsMax = 64;

    private const int AuthorityDays = 3650, SerialBytes = 16;
    private const string ServerUse = "1.3.6.1.5.5.7.3.1", ClientUse = "1.3.6.1.5.5.7.3.2";

    /// <summary>Clocks of other machines may be behind.</summary>
    private static readonly TimeSpan Before = TimeSpan.FromHours(1);

    private readonly string _path;
    private readonly X509Certificate2 _authority;

    private CertificateFolder(string path, X509Certificate2 authority, bool isNew) => (_path, _authority, IsNew) = (path, authority, isNew);

    /// <summary>True where the authority was made just now.</summary>
    public bool IsNew { get; }

    /// <summary>Takes the authority of a folder, or makes one where there is none.</summary>
    /// <exception cref="ArgumentException">There is half of one.</exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public static CertificateFolder Open(string path)
    {
        var (certificate, key) = (Path.Join(path, AuthorityFile), Path.Join(path, AuthorityKeyFile));
        if (File.Exists(certificate) != File.Exists(key))
        {
            throw new ArgumentException(File.Exists(certificate)
                ? $"{certificate} is there without its private key {key}, which signs; bring the key, or name another folder with --folder"
                : $"{key} is there without its certificate {certificate}; bring that, or name another folder with --folder");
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
            throw new ArgumentException($"{certificate} and {key} are no certificate with its private key: {fault.Message}", fault);
        }
    }

    /// <summary>Makes a certificate for a node, which may be connected to by each of these hosts; the file.</summary>
    /// <exception cref="ArgumentException">The file is there.</exception>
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

        // Nodes connect to each other too.
        return Make(hosts[0], [names.Build()], [ServerUse, ClientUse], days, replaces);
    }

    /// <summary>Makes a certificate by which a user is known; the file.</summary>
    /// <inheritdoc cref="MakeNode"/>
    public string MakeUser(string name, int days, bool replaces) => Make(name, [], [ClientUse], days, replaces);

    private string Make(string name, X509Extension[] says, string[] uses, int days, bool replaces)
    {
        var file = Path.Join(_path, $"{name.Replace('*', '_')}.pem");
        if (File.Exists(file) && !replaces)
        {
            throw new ArgumentException($"{file} is there already; --replace puts a new one in its place");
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

        // A name of its own, so that clients that trust several tell them apart.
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

    // A broker that reads the file meanwhile finds the old one or the new one.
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
