using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>The SCRAM (RFC 5802) key derivations for one hash function, used by both client and server. Immutable.</summary>
public sealed class ScramHash
{
    /// <summary>The minimum iteration count, as in Kafka. Fewer would make password guessing cheap.</summary>
    public const int MinIterations = 4096;

    /// <summary>The maximum iteration count, as in Kafka.</summary>
    public const int MaxIterations = 16_384;

    private readonly HashAlgorithmName _hash;

    private ScramHash(string name, sbyte type, HashAlgorithmName hash, int bytes)
    {
        Name = name;
        Type = type;
        _hash = hash;
        Bytes = bytes;
    }

    public static ScramHash Sha256 { get; } = new("SCRAM-SHA-256", 1, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes);

    public static ScramHash Sha512 { get; } = new("SCRAM-SHA-512", 2, HashAlgorithmName.SHA512, SHA512.HashSizeInBytes);

    /// <summary>All mechanisms, strongest first.</summary>
    public static IReadOnlyList<ScramHash> All { get; } = [Sha512, Sha256];

    /// <summary>
    /// The alphabet of the salts that Kafka's tools generate. Using a different alphabet would let an unauthenticated client distinguish
    /// users by their salts.
    /// </summary>
    public static ReadOnlySpan<byte> SaltDigits => "0123456789abcdefghijklmnopqrstuvwxyz"u8;

    public const int SaltBytes = 25;

    /// <summary>The mechanism name in the SASL handshake.</summary>
    public string Name { get; }

    /// <summary>The mechanism's number in requests and metadata records.</summary>
    public sbyte Type { get; }

    /// <summary>The size of a hash, and of every derived key.</summary>
    public int Bytes { get; }

    /// <summary>Returns the mechanism with this name, or null.</summary>
    public static ScramHash? Find(string name) =>
        name == Sha256.Name ? Sha256
        : name == Sha512.Name ? Sha512
        : null;

    /// <summary>Returns the mechanism with this number, or null.</summary>
    public static ScramHash? Find(sbyte type) =>
        type == Sha256.Type ? Sha256
        : type == Sha512.Type ? Sha512
        : null;

    /// <summary>Derives the salted password. This is deliberately slow: about a millisecond for a few thousand iterations.</summary>
    public byte[] SaltPassword(string password, byte[] salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), salt, iterations, _hash, Bytes);

    /// <summary>Derives the client key, whose possession the client proves.</summary>
    public byte[] ClientKey(byte[] salted) => Sign(salted, "Client Key");

    /// <summary>Derives the stored key, which the server keeps instead of the client key.</summary>
    public byte[] StoredKey(byte[] clientKey) => CryptographicOperations.HashData(_hash, clientKey);

    /// <summary>Derives the server key, whose possession the server proves.</summary>
    public byte[] ServerKey(byte[] salted) => Sign(salted, "Server Key");

    /// <summary>Returns the HMAC of the text.</summary>
    public byte[] Sign(byte[] key, string text) => CryptographicOperations.HmacData(_hash, key, Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// XORs the client key with the client signature to create the proof, or the proof with the signature to recover the key.
    /// </summary>
    public static byte[] Xor(byte[] key, byte[] signature)
    {
        var result = new byte[key.Length];
        for (var i = 0; i < result.Length; i++)
        {
            result[i] = (byte)(key[i] ^ signature[i]);
        }

        return result;
    }
}
