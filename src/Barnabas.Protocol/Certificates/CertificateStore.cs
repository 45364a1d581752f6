using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Barnabas.Protocol.Certificates;

/// <summary>Thrown when a keystore or truststore cannot be used. The message gives the reason, and contains no secrets.</summary>
public sealed class CertificateStoreException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// The contents of a keystore or truststore in PEM, PKCS#12 or JKS format. The format is detected from the first bytes, because file names
/// and settings are often wrong. Immutable.
/// </summary>
public sealed class CertificateStore
{
    private const uint JksMagic = 0xFEEDFEED,
        JceksMagic = 0xCECECECE;
    private const byte DerSequence = 0x30;

    private CertificateStore(IReadOnlyList<X509Certificate2> certificates, byte[]? key)
    {
        Certificates = certificates;
        Key = key;
    }

    /// <summary>All certificates in the store. If there is a private key, its certificate comes first.</summary>
    public IReadOnlyList<X509Certificate2> Certificates { get; }

    /// <summary>The first private key as unencrypted PKCS#8, or null.</summary>
    public byte[]? Key { get; }

    /// <summary>The chain to present to a peer: the key's certificate, followed by each issuer that the store contains.</summary>
    public IReadOnlyList<X509Certificate2> Chain
    {
        get
        {
            var chain = new List<X509Certificate2> { Certificates[0] };
            while (
                chain[^1] is var last
                && !IsIssuer(last, last)
                && Certificates.FirstOrDefault(certificate => IsIssuer(certificate, last) && !chain.Contains(certificate)) is { } next
            )
            {
                chain.Add(next);
            }

            return chain;
        }
    }

    /// <summary>Reads a store.</summary>
    /// <param name="bytes">The contents of a file or of a configuration value.</param>
    /// <param name="password">The store's password, or null.</param>
    /// <param name="keyPassword">The private key's password, if it differs.</param>
    /// <param name="includeKey">False reads a truststore: no private key, and only the certificates that Java trusts. For a key entry in a
    /// JKS or PKCS#12 file, that is the entry's own certificate without its issuers.</param>
    /// <exception cref="CertificateStoreException">The store is invalid, or the password is wrong.</exception>
    public static CertificateStore Read(ReadOnlySpan<byte> bytes, string? password, string? keyPassword = null, bool includeKey = true)
    {
        var magic = bytes.Length < sizeof(uint) ? 0 : System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(bytes);
        try
        {
            var (certificates, key) = magic switch
            {
                JksMagic => JavaKeyStore.Read(bytes, password, keyPassword ?? password, includeKey),
                JceksMagic => throw new CertificateStoreException(
                    "is a JCEKS store, which is not supported; convert it to PKCS12 with keytool -importkeystore -deststoretype pkcs12"
                ),
                _ when bytes.Length > 0 && bytes[0] == DerSequence => ReadDer(bytes, password ?? keyPassword, includeKey),
                _ => PemStore.Read(DecodeText(bytes), keyPassword ?? password, includeKey),
            };
            return certificates.Count > 0
                ? new CertificateStore(certificates, key)
                : throw new CertificateStoreException("has no certificate");
        }
        catch (CryptographicException exception)
        {
            throw new CertificateStoreException($"cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>Returns this store's certificates with the private key of a separate PEM file.</summary>
    /// <exception cref="CertificateStoreException">The file has no valid key, or the password is wrong.</exception>
    public CertificateStore WithKey(ReadOnlySpan<byte> pem, string? password)
    {
        try
        {
            var key = PemStore.Read(DecodeText(pem), password, includeKey: true).Key;
            return new CertificateStore(Certificates, key ?? throw new CertificateStoreException("has no private key in PEM format"));
        }
        catch (CryptographicException exception)
        {
            throw new CertificateStoreException($"cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>Exports a private key as PKCS#8.</summary>
    internal static byte[] ExportKey(AsymmetricAlgorithm? key) =>
        key?.ExportPkcs8PrivateKey() ?? throw new CertificateStoreException("has a private key that is neither RSA nor EC");

    // Windows PowerShell redirects output as UTF-16.
    private static string DecodeText(ReadOnlySpan<byte> bytes) =>
        bytes switch
        {
            [0xff, 0xfe, ..] => Encoding.Unicode.GetString(bytes),
            [0xfe, 0xff, ..] => Encoding.BigEndianUnicode.GetString(bytes),
            _ => Encoding.UTF8.GetString(bytes),
        };

    private static (List<X509Certificate2> Certificates, byte[]? Key) ReadDer(ReadOnlySpan<byte> bytes, string? password, bool includeKey)
    {
        if (X509Certificate2.GetCertContentType(bytes) == X509ContentType.Cert)
        {
            // This is a single DER-encoded certificate.
            return ([X509CertificateLoader.LoadCertificate(bytes)], null);
        }

        var all = X509CertificateLoader.LoadPkcs12Collection(bytes, password, X509KeyStorageFlags.Exportable);
        if (!includeKey)
        {
            return (SelectTrusted(all, Pkcs12TrustedEntries.Read(bytes.ToArray(), password)), null);
        }

        var keyCertificate = all.FirstOrDefault(certificate => certificate.HasPrivateKey);
        if (keyCertificate is null)
        {
            return ([.. all], null);
        }

        using var key = (AsymmetricAlgorithm?)keyCertificate.GetRSAPrivateKey() ?? keyCertificate.GetECDsaPrivateKey();

        // As in the other formats, the certificate is returned without its key. Callers attach the key.
        return (
            [
                X509CertificateLoader.LoadCertificate(keyCertificate.RawData),
                .. all.Where(certificate => !ReferenceEquals(certificate, keyCertificate)),
            ],
            ExportKey(key)
        );
    }

    private static List<X509Certificate2> SelectTrusted(X509Certificate2Collection all, List<byte[]> trustedEntries)
    {
        List<X509Certificate2> trusted =
        [
            .. all.Where(certificate => certificate.HasPrivateKey),
            .. trustedEntries.Select(X509CertificateLoader.LoadCertificate),
        ];

        // OpenSSL and .NET write CA bundles without keys and without Java's trust attribute. Such a file can only be meant as a truststore.
        return trusted.Count > 0 ? trusted : [.. all];
    }

    private static bool IsIssuer(X509Certificate2 issuer, X509Certificate2 subject) =>
        issuer.SubjectName.RawData.AsSpan().SequenceEqual(subject.IssuerName.RawData);
}
