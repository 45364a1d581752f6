using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Protocol.Certificates;

/// <summary>
/// Finds the trusted-certificate entries of a PKCS#12 file (RFC 7292). Java marks them with a bag attribute, which .NET does not expose.
/// Stateless.
/// </summary>
internal static class Pkcs12TrustedEntries
{
    private const string Data = "1.2.840.113549.1.7.1",
        EncryptedData = "1.2.840.113549.1.7.6",
        CertificateBag = "1.2.840.113549.1.12.10.1.3",
        TrustedKeyUsage = "2.16.840.1.113894.746875.1.1",
        Pbes2 = "1.2.840.113549.1.5.13";

    private static readonly Asn1Tag Content = new(TagClass.ContextSpecific, 0);

    /// <summary>Returns the encoded certificates that are marked as trusted.</summary>
    /// <param name="file">A file that .NET has loaded, which validated its integrity and its iteration counts.</param>
    /// <param name="password">The store's password.</param>
    /// <exception cref="CertificateStoreException">The file uses an unsupported encryption.</exception>
    public static List<byte[]> Read(byte[] file, string? password)
    {
        try
        {
            return ReadWith(file, password ?? "");
        }
        catch (Exception exception)
            when (string.IsNullOrEmpty(password) && exception is CryptographicException or CertificateStoreException)
        {
            // PKCS#12 implementations disagree on whether an empty password is encoded with a null terminator, so the other form is tried
            // too.
            return ReadWith(file, null);
        }
    }

    private static List<byte[]> ReadWith(byte[] file, string? password)
    {
        try
        {
            var pfx = Sequence(file);
            pfx.ReadInteger();
            var trusted = new List<byte[]>();
            for (var contents = Sequence(ReadContent(pfx, password)); contents.HasData; )
            {
                for (var bags = Sequence(ReadContent(contents, password)); bags.HasData; )
                {
                    if (ReadTrustedCertificate(bags.ReadSequence()) is { } certificate)
                    {
                        trusted.Add(certificate);
                    }
                }
            }

            return trusted;
        }
        catch (Exception exception) when (exception is AsnContentException or OverflowException or ArgumentException)
        {
            throw new CertificateStoreException("is not a valid PKCS12 file", exception);
        }
    }

    private static AsnReader Sequence(byte[] bytes) => new AsnReader(bytes, AsnEncodingRules.BER).ReadSequence();

    private static byte[]? ReadTrustedCertificate(AsnReader bag)
    {
        var type = bag.ReadObjectIdentifier();
        var value = bag.ReadSequence(Content);
        if (type != CertificateBag || !bag.HasData)
        {
            return null;
        }

        for (var attributes = bag.ReadSetOf(); attributes.HasData; )
        {
            if (attributes.ReadSequence().ReadObjectIdentifier() == TrustedKeyUsage)
            {
                var certificate = value.ReadSequence();
                certificate.ReadObjectIdentifier();
                return certificate.ReadSequence(Content).ReadOctetString();
            }
        }

        return null;
    }

    private static byte[] ReadContent(AsnReader reader, string? password)
    {
        var info = reader.ReadSequence();
        var type = info.ReadObjectIdentifier();
        var content = info.ReadSequence(Content);
        if (type != EncryptedData)
        {
            return type == Data ? content.ReadOctetString() : throw Unsupported(type);
        }

        var data = content.ReadSequence();
        data.ReadInteger();
        var encrypted = data.ReadSequence();
        encrypted.ReadObjectIdentifier();
        var algorithm = encrypted.ReadSequence();
        var scheme = algorithm.ReadObjectIdentifier();
        var parameters = algorithm.ReadSequence();
        using var cipher =
            scheme == Pbes2 ? CreatePbes2Cipher(parameters, password ?? "") : CreateLegacyCipher(scheme, parameters, password);
        return cipher.DecryptCbc(encrypted.ReadOctetString(Content), cipher.IV);
    }

    /// <summary>Creates a PBES2 cipher (RFC 8018), which current versions of keytool and OpenSSL use by default.</summary>
    private static SymmetricAlgorithm CreatePbes2Cipher(AsnReader parameters, string password)
    {
        var derivation = parameters.ReadSequence();
        derivation.ReadObjectIdentifier();
        var pbkdf2 = derivation.ReadSequence();
        var salt = pbkdf2.ReadOctetString();
        var iterations = (int)pbkdf2.ReadInteger();
        if (pbkdf2.HasData && pbkdf2.PeekTag() == Asn1Tag.Integer)
        {
            // The optional key length is skipped, because the cipher determines it.
            pbkdf2.ReadInteger();
        }

        var hash = (pbkdf2.HasData ? pbkdf2.ReadSequence().ReadObjectIdentifier() : null) switch
        {
            null or "1.2.840.113549.2.7" => HashAlgorithmName.SHA1,
            "1.2.840.113549.2.9" => HashAlgorithmName.SHA256,
            "1.2.840.113549.2.10" => HashAlgorithmName.SHA384,
            "1.2.840.113549.2.11" => HashAlgorithmName.SHA512,
            var other => throw Unsupported(other),
        };
        var encryption = parameters.ReadSequence();
        (SymmetricAlgorithm Cipher, int KeyBytes) chosen = encryption.ReadObjectIdentifier() switch
        {
            "2.16.840.1.101.3.4.1.2" => (Aes.Create(), 16),
            "2.16.840.1.101.3.4.1.22" => (Aes.Create(), 24),
            "2.16.840.1.101.3.4.1.42" => (Aes.Create(), 32),
            "1.2.840.113549.3.7" => (TripleDES.Create(), 24),
            var other => throw Unsupported(other),
        };
        chosen.Cipher.Key = Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, hash, chosen.KeyBytes);
        chosen.Cipher.IV = encryption.ReadOctetString();
        return chosen.Cipher;
    }

    /// <summary>
    /// Creates a legacy PKCS#12 cipher (RFC 7292, appendix C), which older versions of keytool and OpenSSL use by default.
    /// </summary>
    private static SymmetricAlgorithm CreateLegacyCipher(string scheme, AsnReader parameters, string? password)
    {
        const byte KeyPurpose = 1,
            IvPurpose = 2;
        var salt = parameters.ReadOctetString();
        var iterations = (int)parameters.ReadInteger();
        (SymmetricAlgorithm Cipher, int KeyBytes) chosen = scheme switch
        {
            "1.2.840.113549.1.12.1.3" => (TripleDES.Create(), 24),
            "1.2.840.113549.1.12.1.5" => (RC2.Create(), 16),
            "1.2.840.113549.1.12.1.6" => (RC2.Create(), 5),
            _ => throw Unsupported(scheme),
        };
        chosen.Cipher.Key = DeriveLegacyKey(password, salt, iterations, KeyPurpose, chosen.KeyBytes);
        chosen.Cipher.IV = DeriveLegacyKey(password, salt, iterations, IvPurpose, chosen.Cipher.BlockSize / 8);
        return chosen.Cipher;
    }

    /// <summary>Derives a key or IV from the password with SHA-1, as in RFC 7292, appendix B.2.</summary>
    private static byte[] DeriveLegacyKey(string? password, byte[] salt, int iterations, byte purpose, int length)
    {
        const int Block = 64;
        byte[] input = [.. FillBlocks(salt), .. FillBlocks(Encoding.BigEndianUnicode.GetBytes(password is null ? "" : password + '\0'))];
        var key = new List<byte>();
        while (key.Count < length)
        {
            byte[] hash = [.. Enumerable.Repeat(purpose, Block), .. input];
            for (var i = 0; i < iterations; i++)
            {
                hash = SHA1.HashData(hash);
            }

            key.AddRange(hash);
            for (int i = input.Length - 1, carry = 0; i >= 0; i--, carry >>= 8)
            {
                // Each block is a big-endian number, to which the repeated hash and 1 are added.
                carry = (i % Block == Block - 1 ? 1 : carry) + input[i] + hash[i % Block % hash.Length];
                input[i] = (byte)carry;
            }
        }

        return [.. key[..length]];

        static IEnumerable<byte> FillBlocks(byte[] bytes) =>
            Enumerable.Range(0, (bytes.Length + Block - 1) / Block * Block).Select(i => bytes[i % bytes.Length]);
    }

    private static CertificateStoreException Unsupported(string algorithm) =>
        new($"uses the unsupported PKCS12 algorithm {algorithm}; export the trusted certificates to a PEM file");
}
