using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Barnabas.Protocol.Certificates;

/// <summary>
/// Reads certificates and private keys in PEM, as openssl, cert-manager and people write them: PKCS#8, PKCS#1 and EC keys, encrypted or not, with
/// text between the blocks, or with blanks where the lines ended. Stateless.
/// </summary>
internal static class PemStore
{
    private const string Begin = "-----BEGIN ", End = "-----END ", Dashes = "-----";

    /// <summary>One block: what it is, the headers of the older encryption, and its bytes.</summary>
    private readonly record struct Block(string Label, string Headers, byte[] Bytes);

    public static (List<X509Certificate2> Certificates, byte[]? Key) Read(string text, string? keyPassword, bool wantsKey)
    {
        var certificates = new List<X509Certificate2>();
        byte[]? key = null;
        foreach (var block in Blocks(text))
        {
            if (block.Label is "CERTIFICATE" or "X509 CERTIFICATE")
            {
                certificates.Add(X509CertificateLoader.LoadCertificate(block.Bytes));
            }
            else if (wantsKey && key is null && block.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            {
                key = KeyOf(block, keyPassword);
            }
        }

        return (certificates, key);
    }

    private static IEnumerable<Block> Blocks(string text)
    {
        var at = 0;
        while ((at = text.IndexOf(Begin, at, StringComparison.Ordinal)) >= 0)
        {
            var labelEnd = text.IndexOf(Dashes, at + Begin.Length, StringComparison.Ordinal);
            var end = labelEnd < 0 ? -1 : text.IndexOf(End, labelEnd + Dashes.Length, StringComparison.Ordinal);
            if (end < 0)
            {
                throw new CertificateStoreException("is cut off: a block of PEM has no end");
            }

            var label = text[(at + Begin.Length)..labelEnd];
            var body = text[(labelEnd + Dashes.Length)..end].Trim();

            // The older encryption says in headers how it was done; a blank line is behind them.
            var headersEnd = body.StartsWith("Proc-Type:", StringComparison.Ordinal) ? body.ReplaceLineEndings("\n").IndexOf("\n\n", StringComparison.Ordinal) : 0;
            if (headersEnd < 0)
            {
                throw new CertificateStoreException("has a private key without a blank line behind its headers");
            }

            var lines = body.ReplaceLineEndings("\n");
            yield return new Block(label, lines[..headersEnd], Decode(lines[headersEnd..]));
            at = end;
        }
    }

    private static byte[] Decode(string text)
    {
        try
        {
            return Convert.FromBase64String(text);
        }
        catch (FormatException fault)
        {
            throw new CertificateStoreException("has a block of PEM that is no base64", fault);
        }
    }

    private static byte[] KeyOf(Block block, string? password)
    {
        if (block.Label == "ENCRYPTED PRIVATE KEY")
        {
            return Decrypt(block.Bytes, Needed(password));
        }

        var bytes = block.Headers.Length > 0 ? DecryptOlder(block, Needed(password)) : block.Bytes;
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
                throw new CertificateStoreException($"has a private key of the kind {block.Label}, which is not read; use PKCS#8");
        }
    }

    private static string Needed(string? password) =>
        password ?? throw new CertificateStoreException("has an encrypted private key; set ssl.key.password");

    private static byte[] Decrypt(byte[] bytes, string password)
    {
        // Only what is inside says which kind of key it is.
        foreach (var make in (ReadOnlySpan<Func<AsymmetricAlgorithm>>)[RSA.Create, ECDsa.Create])
        {
            using var key = make();
            try
            {
                key.ImportEncryptedPkcs8PrivateKey(password, bytes, out _);
                return key.ExportPkcs8PrivateKey();
            }
            catch (CryptographicException)
            {
                // Of the other kind, or the password is wrong.
            }
        }

        throw new CertificateStoreException("has a private key that its password does not open; check ssl.key.password");
    }

    /// <summary>The encryption of openssl before PKCS#8: the key is made of the password with MD5, as the headers' salt says.</summary>
    private static byte[] DecryptOlder(Block block, string password)
    {
        const string Info = "DEK-Info:";
        var at = block.Headers.IndexOf(Info, StringComparison.Ordinal);
        var parts = at < 0 ? [] : block.Headers[(at + Info.Length)..].Split('\n')[0].Split(',', StringSplitOptions.TrimEntries);
        using var cipher = parts is ["DES-EDE3-CBC", _] ? TripleDES.Create() : (SymmetricAlgorithm)Aes.Create();
        var keyBytes = parts is [var name, _] ? name switch
        {
            "AES-128-CBC" => 16, "AES-192-CBC" or "DES-EDE3-CBC" => 24, "AES-256-CBC" => 32, _ => 0,
        } : 0;
        if (keyBytes == 0)
        {
            throw new CertificateStoreException("has a private key with an encryption that is not read; use PKCS#8: openssl pkcs8 -topk8");
        }

        try
        {
            cipher.IV = Convert.FromHexString(parts[1]);
            cipher.Key = KeyFrom(Encoding.UTF8.GetBytes(password), cipher.IV.AsSpan(0, 8), keyBytes);
            return cipher.DecryptCbc(block.Bytes, cipher.IV);
        }
        catch (Exception fault) when (fault is CryptographicException or FormatException)
        {
            throw new CertificateStoreException("has a private key that its password does not open; check ssl.key.password", fault);
        }
    }

    private static byte[] KeyFrom(byte[] password, ReadOnlySpan<byte> salt, int bytes)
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
