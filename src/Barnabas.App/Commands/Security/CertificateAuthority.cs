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
    public string IssueNodeCertificate(IReadOnlyList<string> hosts, int days, bool replaces) =>
        Save(hosts[0], CertificateIssuer.IssueForNode(_caCertificate, hosts, days), replaces);

    /// <summary>Issues a client certificate for a user, and returns its path.</summary>
    /// <inheritdoc cref="IssueNodeCertificate"/>
    public string IssueUserCertificate(string name, int days, bool replaces) =>
        Save(name, CertificateIssuer.IssueForUser(_caCertificate, name, days), replaces);

    private string Save(string name, PemPair issued, bool replaces)
    {
        var file = Path.Join(_path, GetFileName(name));
        if (File.Exists(file) && !replaces)
        {
            throw new ArgumentException($"{file} already exists; use --replace to replace it");
        }

        Write(file, issued.Key + issued.Certificate, replaces);
        return file;
    }

    private static string GetFileName(string name) => $"{name.Replace('*', '_')}.pem";

    private static X509Certificate2 CreateCa(string certificate, string keyFile)
    {
        var ca = CertificateIssuer.CreateCa();
        Write(keyFile, ca.Key, replaces: false);
        File.WriteAllText(certificate, ca.Certificate);
        return X509Certificate2.CreateFromPem(ca.Certificate, ca.Key);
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
