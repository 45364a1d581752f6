using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Barnabas.Protocol;

namespace Barnabas.WebConsole.Visitors;

/// <summary>Encrypts and authenticates the state that a browser carries between the consoles behind a load balancer. Immutable.</summary>
internal sealed class SessionKey
{
    private const int MinLength = 32,
        MaxLength = 4096,
        KeyBytes = 32,
        SaltBytes = 24,
        NonceBytes = 12,
        TagBytes = 16,
        PaddingBytes = 128;

    private readonly byte[] _secret;

    private SessionKey(string secret)
    {
        _secret = Encoding.UTF8.GetBytes(secret);
        Id = Convert.ToHexStringLower(Derive("id", []), 0, 4);
    }

    /// <summary>A public name that is the same on all consoles with this key.</summary>
    public string Id { get; }

    /// <summary>Reads a key from a text file, without surrounding whitespace.</summary>
    /// <param name="setting">The flag or the configuration key, for messages.</param>
    /// <param name="path">The file.</param>
    /// <exception cref="ArgumentException">The file cannot be read, or holds no suitable key.</exception>
    public static SessionKey Read(string setting, string path)
    {
        CryptoLibrary.Check($"{setting} needs");
        try
        {
            using var reader = new StreamReader(path);
            var buffer = new char[MaxLength + 1];
            var length = reader.ReadBlock(buffer);
            var secret = new string(buffer, 0, length).Trim().ReplaceLineEndings("");
            return length <= MaxLength && secret.Length >= MinLength && Ascii.IsValid(secret)
                ? new(secret)
                : throw new ArgumentException(
                    $"{setting}: {path} must hold {MinLength} to {MaxLength} random ASCII characters; create it with 'openssl rand -hex 32'"
                );
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"{setting}: cannot read {path}: {error.Message}", error);
        }
    }

    /// <summary>Returns a URL-safe token that <see cref="Open"/> accepts for the same purpose until it expires.</summary>
    public string Seal(string purpose, DateTimeOffset expiry, params string[] fields)
    {
        using var content = new MemoryStream();
        using var writer = new BinaryWriter(content, Encoding.UTF8);
        writer.Write(expiry.UtcTicks);
        writer.Write(fields.Length);
        Array.ForEach(fields, writer.Write);

        // The padding hides the length of a password.
        content.SetLength(((content.Length / PaddingBytes) + 1) * PaddingBytes);
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        var (tag, encrypted) = (new byte[TagBytes], new byte[content.Length]);
        using var cipher = new AesGcm(Derive(purpose, salt), TagBytes);
        cipher.Encrypt(salt[..NonceBytes], content.ToArray(), encrypted, tag);
        return Base64Url.EncodeToString([.. salt, .. tag, .. encrypted]);
    }

    /// <summary>Returns the fields of a token, or null if it is missing, altered, expired, or for another purpose or key.</summary>
    public string[]? Open(string purpose, DateTimeOffset now, string? token)
    {
        try
        {
            if (Base64Url.DecodeFromChars(token) is not { Length: > SaltBytes + TagBytes } bytes)
            {
                return null;
            }

            var content = new byte[bytes.Length - SaltBytes - TagBytes];
            using var cipher = new AesGcm(Derive(purpose, bytes[..SaltBytes]), TagBytes);
            cipher.Decrypt(bytes.AsSpan(0, NonceBytes), bytes.AsSpan(SaltBytes + TagBytes), bytes.AsSpan(SaltBytes, TagBytes), content);
            using var reader = new BinaryReader(new MemoryStream(content));
            return reader.ReadInt64() > now.UtcTicks ? [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => reader.ReadString())] : null;
        }
        catch (Exception error) when (error is FormatException or CryptographicException)
        {
            return null;
        }
    }

    // Each token has its own key, so GCM's limit on random nonces does not apply.
    private byte[] Derive(string purpose, byte[] salt) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, KeyBytes, salt, SHA256.HashData(Encoding.UTF8.GetBytes($"console 1 {purpose}")));
}
