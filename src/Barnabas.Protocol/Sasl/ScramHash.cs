using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>The arithmetic of SCRAM (RFC 5802) with one of its hashes, for both sides of a login. Immutable; any thread.</summary>
public sealed class ScramHash
{
    /// <summary>Fewer iterations are refused, as by Kafka: they would make it cheap to guess.</summary>
    public const int IterationsMin = 4096;

    /// <summary>More are refused, as by Kafka.</summary>
    public const int IterationsMax = 16_384;

    private readonly HashAlgorithmName _hash;

    private ScramHash(string name, sbyte type, HashAlgorithmName hash, int bytes) => (Name, Type, _hash, Bytes) = (name, type, hash, bytes);

    /// <summary>SCRAM-SHA-256.</summary>
    public static ScramHash Sha256 { get; } = new("SCRAM-SHA-256", 1, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes);

    /// <summary>SCRAM-SHA-512.</summary>
    public static ScramHash Sha512 { get; } = new("SCRAM-SHA-512", 2, HashAlgorithmName.SHA512, SHA512.HashSizeInBytes);

    /// <summary>All kinds, the strongest first.</summary>
    public static IReadOnlyList<ScramHash> All { get; } = [Sha512, Sha256];

    /// <summary>What Kafka's tools make salts of: if those of others looked otherwise, a stranger could tell who has which.</summary>
    public static ReadOnlySpan<byte> SaltDigits => "0123456789abcdefghijklmnopqrstuvwxyz"u8;

    /// <summary>Length of a salt.</summary>
    public const int SaltBytes = 25;

    /// <summary>The mechanism's name in the protocol.</summary>
    public string Name { get; }

    /// <summary>Its number in requests and in the metadata.</summary>
    public sbyte Type { get; }

    /// <summary>Length of a hash, and of every key.</summary>
    public int Bytes { get; }

    /// <summary>The mechanism of that name; null for none.</summary>
    public static ScramHash? Find(string name) => name == Sha256.Name ? Sha256 : name == Sha512.Name ? Sha512 : null;

    /// <summary>The mechanism of that number; null for none.</summary>
    public static ScramHash? Find(sbyte type) => type == Sha256.Type ? Sha256 : type == Sha512.Type ? Sha512 : null;

    /// <summary>The password as both sides know it. Slow on purpose: a millisecond for a few thousand iterations.</summary>
    public byte[] Salted(string password, byte[] salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), salt, iterations, _hash, Bytes);

    /// <summary>What the client proves to have.</summary>
    public byte[] ClientKey(byte[] salted) => Sign(salted, "Client Key");

    /// <summary>What the server keeps of the client's key.</summary>
    public byte[] StoredKey(byte[] clientKey) => CryptographicOperations.HashData(_hash, clientKey);

    /// <summary>What the server proves to have.</summary>
    public byte[] ServerKey(byte[] salted) => Sign(salted, "Server Key");

    /// <summary>A signature of text with a key.</summary>
    public byte[] Sign(byte[] key, string text) => CryptographicOperations.HmacData(_hash, key, Encoding.UTF8.GetBytes(text));

    /// <summary>Hides the client's key behind a signature that only the server can make too, or uncovers it again.</summary>
    public static byte[] Cover(byte[] key, byte[] signature)
    {
        var covered = new byte[key.Length];
        for (var i = 0; i < covered.Length; i++)
        {
            covered[i] = (byte)(key[i] ^ signature[i]);
        }

        return covered;
    }
}
