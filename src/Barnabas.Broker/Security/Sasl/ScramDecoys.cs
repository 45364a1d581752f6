using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// Creates fake salts and iteration counts for unknown users. They resemble those of real users, and are stable over time and across
/// brokers. They are not derived from passwords, because they would change with a password and allow offline guessing. Any thread may call
/// it.
/// </summary>
/// <param name="clusterId">Returns the cluster ID, which is permanent, shared by all nodes, and hidden from unauthenticated
/// clients.</param>
/// <param name="tokens">Provides a stronger shared secret; null if delegation tokens are disabled.</param>
internal sealed class ScramDecoys(Func<string> clusterId, TokenKeys? tokens)
{
    private static readonly Shape DefaultShape = new(ScramHash.MinIterations, ScramHash.SaltBytes, IsText: true);

    private volatile ShapeCache? _cache;

    /// <summary>Returns the salt and iteration count for an unknown user.</summary>
    public (byte[] Salt, int Iterations) ForUser(ScramHash hash, string name, SecurityImage image)
    {
        // Rendezvous hashing picks the shape, so that a user name keeps its shape when other shapes are added or removed.
        var seed = DeriveSeed($"user {hash.Name} {name}");
        var shape = GetShapes(image)[hash.Type]
            .MaxBy(entry => BinaryPrimitives.ReadInt64BigEndian(DeriveBytes(seed, $"lot {entry}", sizeof(long))))
            ?? DefaultShape;
        return (DeriveSalt(seed, shape), shape.Iterations);
    }

    /// <summary>
    /// Returns the salt for a token ID, whether or not the token exists. It differs from an unknown user's salt, because comparing the two
    /// would reveal which users exist.
    /// </summary>
    public byte[] ForToken(ScramHash hash, string id) => DeriveSalt(DeriveSeed($"token {hash.Name} {id}"), DefaultShape);

    private byte[] DeriveSeed(string purpose) =>
        ScramHash.Sha256.Sign(tokens?.ComputeHmac($"decoys {clusterId()}") ?? Encoding.UTF8.GetBytes(clusterId()), purpose);

    private ILookup<sbyte, Shape> GetShapes(SecurityImage image)
    {
        if (_cache is not { } cache || cache.Image != image)
        {
            _cache = cache = new ShapeCache(
                image,
                image
                    .ScramCredentials.Select(user =>
                        (
                            user.Mechanism,
                            Shape: new Shape(user.Iterations, user.Salt.Length, !user.Salt.AsSpan().ContainsAnyExcept(ScramHash.SaltDigits))
                        )
                    )
                    .Distinct()
                    .ToLookup(entry => entry.Mechanism, entry => entry.Shape)
            );
        }

        return cache.Shapes;
    }

    private static byte[] DeriveSalt(byte[] seed, Shape shape)
    {
        var salt = DeriveBytes(seed, $"salt {shape}", shape.SaltBytes);
        for (var i = 0; shape.IsText && i < salt.Length; i++)
        {
            // Imitates the salts of Kafka's tools, which are 130-bit numbers in base 36. A salt that needs one extra digit starts with a
            // value from "10" to "1o".
            var digit = (salt.Length - ScramHash.SaltBytes, i) switch
            {
                (1, 0) => 1,
                (1, 1) => salt[i] % 25,
                _ => salt[i] % ScramHash.SaltDigits.Length,
            };
            salt[i] = ScramHash.SaltDigits[digit];
        }

        return salt;
    }

    private static byte[] DeriveBytes(byte[] seed, string purpose, int bytes) =>
        Rfc2898DeriveBytes.Pbkdf2(seed, Encoding.UTF8.GetBytes(purpose), iterations: 1, HashAlgorithmName.SHA256, bytes);

    /// <summary>The non-random properties of a credential that an unauthenticated client can observe.</summary>
    private sealed record Shape(int Iterations, int SaltBytes, bool IsText)
    {
        /// <summary>Returns the text from which salts are derived. It must not change between versions.</summary>
        public override string ToString() => $"{Iterations} {SaltBytes} {IsText}";
    }

    /// <summary>The shapes by mechanism, cached so that an authentication does not scan all users.</summary>
    private sealed record ShapeCache(SecurityImage Image, ILookup<sbyte, Shape> Shapes);
}
