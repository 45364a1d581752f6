using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Certificates;

/// <summary>Reads Java's JKS format, which was keytool's default before Java 9. Stateless.</summary>
internal static class JavaKeyStore
{
    private const int KeyEntry = 1,
        CertificateEntry = 2;
    private const string KeyProtection = "1.3.6.1.4.1.42.2.17.1.1";

    public static (List<X509Certificate2> Certificates, byte[]? Key) Read(
        ReadOnlySpan<byte> bytes,
        string? password,
        string? keyPassword,
        bool includeKey
    )
    {
        if (bytes.Length < SHA1.HashSizeInBytes || (password is not null && !HasValidDigest(bytes, password)))
        {
            throw new CertificateStoreException("cannot be opened: the password is wrong or the file is corrupt");
        }

        try
        {
            return ReadEntries(bytes[..^SHA1.HashSizeInBytes], keyPassword, includeKey);
        }
        catch (Exception exception) when (exception is MalformedException or AsnContentException)
        {
            throw new CertificateStoreException("is corrupt", exception);
        }
    }

    private static (List<X509Certificate2> Certificates, byte[]? Key) ReadEntries(
        ReadOnlySpan<byte> bytes,
        string? keyPassword,
        bool includeKey
    )
    {
        var reader = new ByteReader(bytes);
        reader.ReadInt32();
        var version = reader.ReadInt32();
        var count = reader.ReadInt32();
        var certificates = new List<X509Certificate2>();
        byte[]? key = null;
        var keyEntries = 0;
        for (var i = 0; i < count; i++)
        {
            var kind = reader.ReadInt32();
            SkipString(ref reader);
            reader.ReadInt64();
            if (kind == CertificateEntry)
            {
                certificates.Add(ReadCertificate(ref reader, version));
                continue;
            }

            if (kind != KeyEntry)
            {
                throw new CertificateStoreException($"has an entry of unknown type {kind}");
            }

            var isFirst = keyEntries++ == 0;
            var encrypted = reader.ReadSpan(reader.ReadInt32());
            key ??= includeKey ? Decrypt(encrypted, keyPassword) : null;
            var chain = reader.ReadInt32();
            for (var j = 0; j < chain; j++)
            {
                var certificate = ReadCertificate(ref reader, version);
                if (includeKey || j == 0)
                {
                    // The certificate chain of the first key entry goes to the front of the list.
                    certificates.Insert(isFirst ? j : certificates.Count, certificate);
                }
            }
        }

        return (certificates, key);
    }

    private static X509Certificate2 ReadCertificate(ref ByteReader reader, int version)
    {
        if (version == 2)
        {
            SkipString(ref reader);
        }

        return X509CertificateLoader.LoadCertificate(reader.ReadSpan(reader.ReadInt32()));
    }

    private static void SkipString(ref ByteReader reader) => reader.Skip(reader.ReadUInt16());

    /// <summary>Verifies the trailing hash, which covers the password, a fixed phrase and the contents.</summary>
    private static bool HasValidDigest(ReadOnlySpan<byte> bytes, string password) =>
        CryptographicOperations.FixedTimeEquals(
            SHA1.HashData([.. Encoding.BigEndianUnicode.GetBytes(password), .. "Mighty Aphrodite"u8, .. bytes[..^SHA1.HashSizeInBytes]]),
            bytes[^SHA1.HashSizeInBytes..]
        );

    /// <summary>
    /// Reverses Sun's key protection. The key is XORed with a chain of hashes seeded by the password and a salt, and is followed by a hash
    /// of the password and the key.
    /// </summary>
    private static byte[] Decrypt(ReadOnlySpan<byte> wrapped, string? password)
    {
        if (password is null)
        {
            throw new CertificateStoreException("has a private key; set ssl.keystore.password");
        }

        var info = new AsnReader(wrapped.ToArray(), AsnEncodingRules.DER).ReadSequence();
        if (info.ReadSequence().ReadObjectIdentifier() != KeyProtection)
        {
            throw new CertificateStoreException("has a private key with an unsupported protection algorithm; convert the store to PKCS12");
        }

        ReadOnlySpan<byte> data = info.ReadOctetString();
        if (data.Length < 2 * SHA1.HashSizeInBytes)
        {
            throw new CertificateStoreException("is corrupt");
        }

        var secret = Encoding.BigEndianUnicode.GetBytes(password);
        var key = data[SHA1.HashSizeInBytes..^SHA1.HashSizeInBytes].ToArray();
        var hash = data[..SHA1.HashSizeInBytes].ToArray();
        for (var i = 0; i < key.Length; i++)
        {
            if (i % SHA1.HashSizeInBytes == 0)
            {
                hash = SHA1.HashData([.. secret, .. hash]);
            }

            key[i] ^= hash[i % SHA1.HashSizeInBytes];
        }

        return CryptographicOperations.FixedTimeEquals(SHA1.HashData([.. secret, .. key]), data[^SHA1.HashSizeInBytes..])
            ? key
            : throw new CertificateStoreException("has a private key that cannot be decrypted with its password; check ssl.key.password");
    }
}
