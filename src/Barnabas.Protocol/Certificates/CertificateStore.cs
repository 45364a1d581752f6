using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Protocol.Certificates;

/// <summary>A key store or trust store cannot be used; the message is one sentence that says why, without a secret in it.</summary>
public sealed class CertificateStoreException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// What a key store or trust store holds, whatever its format: PEM, PKCS#12 or JKS, told by the first bytes, since names and settings are often
/// wrong about it. Immutable.
/// </summary>
public sealed class CertificateStore
{
    private const uint JksMagic = 0xFEEDFEED, JceksMagic = 0xCECECECE;
    private const byte DerSequence = 0x30;

    private CertificateStore(IReadOnlyList<X509Certificate2> certificates, byte[]? key)
    {
        (Certificates, Key) = (certificates, key);
    }

    /// <summary>Every certificate, that of the key first.</summary>
    public IReadOnlyList<X509Certificate2> Certificates { get; }

    /// <summary>The first private key as PKCS#8, not encrypted; null where there is none.</summary>
    public byte[]? Key { get; }

    /// <summary>
    /// What a peer is shown: the certificate of the key, and behind it those that lead to its root, as far as they are here, each signed by the
    /// next.
    /// </summary>
    public IReadOnlyList<X509Certificate2> Chain
    {
        get
        {
            var chain = new List<X509Certificate2> { Certificates[0] };
            while (chain[^1] is var last && !IsIssuer(last, last)
                && Certificates.FirstOrDefault(certificate => IsIssuer(certificate, last) && !chain.Contains(certificate)) is { } next)
            {
                chain.Add(next);
            }

            return chain;
        }
    }

    /// <summary>Reads a store.</summary>
    /// <param name="bytes">The file, or the text of a setting.</param>
    /// <param name="password">Of the store; null for none.</param>
    /// <param name="keyPassword">Of the private key, where it has one of its own.</param>
    /// <param name="wantsKey">
    /// False reads a truststore: no private key, and only the certificates that Java trusts. Of a key entry in a JKS or PKCS#12 file,
    /// that is the entry's own certificate without its issuers.
    /// </param>
    /// <exception cref="CertificateStoreException">It is none, or its password is another one.</exception>
    public static CertificateStore Read(ReadOnlySpan<byte> bytes, string? password, string? keyPassword = null, bool wantsKey = true)
    {
        var magic = bytes.Length < sizeof(uint) ? 0 : System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(bytes);
        try
        {
            var (certificates, key) = magic switch
            {
                JksMagic => JavaKeyStore.Read(bytes, password, keyPassword ?? password, wantsKey),
                JceksMagic => throw new CertificateStoreException(
                    "is a JCEKS store, which is not read; turn it into PKCS12 with keytool -importkeystore -deststoretype pkcs12"),
                _ when bytes.Length > 0 && bytes[0] == DerSequence => ReadDer(bytes, password ?? keyPassword, wantsKey),
                _ => PemStore.Read(System.Text.Encoding.UTF8.GetString(bytes), keyPassword ?? password, wantsKey),
            };
            return certificates.Count > 0 ? new CertificateStore(certificates, key) : throw new CertificateStoreException("has no certificate");
        }
        catch (CryptographicException fault)
        {
            throw new CertificateStoreException($"cannot be read: {fault.Message}", fault);
        }
    }

    /// <summary>The private key of a certificate as PKCS#8.</summary>
    internal static byte[] ExportKey(AsymmetricAlgorithm? key) =>
        key?.ExportPkcs8PrivateKey() ?? throw new CertificateStoreException("has a private key that is neither RSA nor EC");

    private static (List<X509Certificate2> Certificates, byte[]? Key) ReadDer(ReadOnlySpan<byte> bytes, string? password, bool wantsKey)
    {
        if (X509Certificate2.GetCertContentType(bytes) == X509ContentType.Cert)
        {
            // A certificate by itself, as other systems hand them out.
            return ([X509CertificateLoader.LoadCertificate(bytes)], null);
        }

        var all = X509CertificateLoader.LoadPkcs12Collection(bytes, password, X509KeyStorageFlags.Exportable);
        if (!wantsKey)
        {
            return (SelectTrusted(all, Pkcs12TrustedEntries.Read(bytes.ToArray(), password)), null);
        }

        var own = all.FirstOrDefault(certificate => certificate.HasPrivateKey);
        if (own is null)
        {
            return ([.. all], null);
        }

        using var key = (AsymmetricAlgorithm?)own.GetRSAPrivateKey() ?? own.GetECDsaPrivateKey();

        // As in the other formats, the certificate comes without its key: callers attach the key themselves.
        return ([X509CertificateLoader.LoadCertificate(own.RawData), .. all.Where(certificate => !ReferenceEquals(certificate, own))],
            ExportKey(key));
    }

    private static List<X509Certificate2> SelectTrusted(X509Certificate2Collection all, List<byte[]> trustedEntries)
    {
        List<X509Certificate2> trusted =
            [.. all.Where(certificate => certificate.HasPrivateKey), .. trustedEntries.Select(X509CertificateLoader.LoadCertificate)];

        // OpenSSL and .NET write bundles of CA certificates without keys and without Java's mark. Those have
        // no other use than to be trusted.
        return trusted.Count > 0 ? trusted : [.. all];
    }

    private static bool IsIssuer(X509Certificate2 issuer, X509Certificate2 of) =>
        issuer.SubjectName.RawData.AsSpan().SequenceEqual(of.IssuerName.RawData);
}
