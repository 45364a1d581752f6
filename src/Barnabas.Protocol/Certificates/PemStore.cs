using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Barnabas.Protocol.Certificates;

/// <summary>
/// Reads PEM certificates and private keys: PKCS#8, PKCS#1 and EC, encrypted or not. Text between blocks, and spaces in place of line
/// breaks, are tolerated. Stateless.
/// </summary>
internal static class PemStore
{
    private const string Begin = "-----BEGIN ",
        End = "-----END ",
        Dashes = "-----";

    /// <summary>A PEM block: its label, the headers of legacy encryption, and its bytes.</summary>
    private readonly record struct Block(string Label, string Headers, byte[] Bytes);

    public static (List<X509Certificate2> Certificates, byte[]? Key) Read(string text, string? keyPassword, bool includeKey)
    {
        var certificates = new List<X509Certificate2>();
        byte[]? key = null;
        foreach (var block in ReadBlocks(text))
        {
            if (block.Label is "CERTIFICATE" or "X509 CERTIFICATE")
            {
                certificates.Add(X509CertificateLoader.LoadCertificate(block.Bytes));
            }
            else if (includeKey && key is null && block.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            {
                key = ReadKey(block, keyPassword);
            }
        }

        return (certificates, key);
    }

    private static IEnumerable<Block> ReadBlocks(string text)
    {
        var position = 0;
        while ((position = text.IndexOf(Begin, position, StringComparison.Ordinal)) >= 0)
        {
            var labelEnd = text.IndexOf(Dashes, position + Begin.Length, StringComparison.Ordinal);
            var end = labelEnd < 0 ? -1 : text.IndexOf(End, labelEnd + Dashes.Length, StringComparison.Ordinal);
            if (end < 0)
            {
                throw new CertificateStoreException("is truncated: a PEM block has no END line");
            }

            var label = text[(position + Begin.Length)..labelEnd];
            var body = text[(labelEnd + Dashes.Length)..end].Trim();

            // Legacy encryption is described in headers, which end with a blank line.
            var headersEnd = body.StartsWith("Proc-Type:", StringComparison.Ordinal)
                ? body.ReplaceLineEndings("\n").IndexOf("\n\n", StringComparison.Ordinal)
                : 0;
            if (headersEnd < 0)
            {
                throw new CertificateStoreException("has a private key without a blank line after its headers");
            }

            var lines = body.ReplaceLineEndings("\n");
            yield return new Block(label, lines[..headersEnd], Decode(lines[headersEnd..]));
            position = end;
        }
    }

    private static byte[] Decode(string text)
    {
        try
        {
            return Convert.FromBase64String(text);
        }
        catch (FormatException exception)
        {
            throw new CertificateStoreException("has a PEM block that is not valid Base64", exception);
        }
    }

    private static byte[] ReadKey(Block block, string? password)
    {
        if (block.Label == "ENCRYPTED PRIVATE KEY")
        {
            return Decrypt(block.Bytes, RequirePassword(password));
        }

        var bytes = block.Headers.Length > 0 ? DecryptLegacy(block, RequirePassword(password)) : block.Bytes;
        switch (block.Label)
        {
            case "RSA PRIVATE KEY":
                using (var rsa = RSA.Create())
                {
                    rsa.ImportRSAPrivateKey(bytes, out _);
                    return rsa.ExportPkcs8PrivateKey();
                }

            case "EC PRIVATE KEY":
                using (var ec = ECDsa.Create())
                {
                    ec.ImportECPrivateKey(bytes, out _);
                    return ec.ExportPkcs8PrivateKey();
                }

            case "PRIVATE KEY":
                return bytes;
            default:
                throw new CertificateStoreException($"has a private key of the unsupported type {block.Label}; use PKCS#8");
        }
    }

    private static string RequirePassword(string? password) =>
        password ?? throw new CertificateStoreException("has an encrypted private key; set ssl.key.password");

    private static byte[] Decrypt(byte[] bytes, string password)
    {
        // The key's algorithm is unknown until it is decrypted.
        foreach (var create in (ReadOnlySpan<Func<AsymmetricAlgorithm>>)[RSA.Create, ECDsa.Create])
        {
            using var key = create();
            try
            {
                key.ImportEncryptedPkcs8PrivateKey(password, bytes, out _);
                return key.ExportPkcs8PrivateKey();
            }
            catch (CryptographicException)
            {
                // The key uses the other algorithm, or the password is wrong.
            }
        }

        throw new CertificateStoreException("has a private key that cannot be decrypted with its password; check ssl.key.password");
    }

    /// <summary>Decrypts OpenSSL's legacy format, whose key is derived with MD5 from the password and the salt in the headers.</summary>
    private static byte[] DecryptLegacy(Block block, string password)
    {
        const string Info = "DEK-Info:";
        var position = block.Headers.IndexOf(Info, StringComparison.Ordinal);
        var parts = position < 0 ? [] : block.Headers[(position + Info.Length)..].Split('\n')[0].Split(',', StringSplitOptions.TrimEntries);
        using var cipher = parts is ["DES-EDE3-CBC", _] ? TripleDES.Create() : (SymmetricAlgorithm)Aes.Create();
        var keyBytes = parts is [var name, _]
            ? name switch
            {
                "AES-128-CBC" => 16,
                "AES-192-CBC" or "DES-EDE3-CBC" => 24,
                "AES-256-CBC" => 32,
                _ => 0,
            }
            : 0;
        if (keyBytes == 0)
        {
            throw new CertificateStoreException(
                "has a private key with an unsupported cipher; convert it to PKCS#8 with openssl pkcs8 -topk8"
            );
        }

        try
        {
            cipher.IV = Convert.FromHexString(parts[1]);
            cipher.Key = DeriveKey(Encoding.UTF8.GetBytes(password), cipher.IV.AsSpan(0, 8), keyBytes);
            return cipher.DecryptCbc(block.Bytes, cipher.IV);
        }
        catch (Exception exception) when (exception is CryptographicException or FormatException)
        {
            throw new CertificateStoreException(
                "has a private key that cannot be decrypted with its password; check ssl.key.password",
                exception
            );
        }
    }

    private static byte[] DeriveKey(byte[] password, ReadOnlySpan<byte> salt, int bytes)
    {
        var key = new List<byte>();
        byte[] last = [];
        while (key.Count < bytes)
        {
            last = MD5.HashData([.. last, .. password, .. salt]);
            key.AddRange(last);
        }

        return [.. key[..bytes]];
    }
}
