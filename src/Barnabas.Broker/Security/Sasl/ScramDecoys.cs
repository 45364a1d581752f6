using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Tokens;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// Salts and iterations for names that have none: like those of real users, the same at each time and of each broker. No password goes into them:
/// they would all change with it, and a stranger could try his guesses against them at home. Any thread.
/// </summary>
/// <param name="clusterId">What all nodes know for good, and tell nobody who has not logged in.</param>
/// <param name="tokens">Has a better secret of all nodes; null where there is none.</param>
internal sealed class ScramDecoys(Func<string> clusterId, TokenKeys? tokens)
{
    private static readonly Shape Usual = new(ScramHash.IterationsMin, ScramHash.SaltBytes, IsText: true);

    private volatile Census? _census;

    /// <summary>For a user that there is not.</summary>
    public (byte[] Salt, int Iterations) OfUser(ScramHash hash, string name, KeptImage image)
    {
        // Each shape draws a lot of its own, so that a name keeps its shape while others come and go.
        var seed = SeedOf($"user {hash.Name} {name}");
        var shape = ShapesIn(image)[hash.Type].MaxBy(each => BinaryPrimitives.ReadInt64BigEndian(Draw(seed, $"lot {each}", sizeof(long)))) ?? Usual;
        return (SaltOf(seed, shape), shape.Iterations);
    }

    /// <summary>The salt of a token, whether there is one or not. If it were that of an unknown user, asking for both would tell who is known.</summary>
    public byte[] OfToken(ScramHash hash, string id) => SaltOf(SeedOf($"token {hash.Name} {id}"), Usual);

    private byte[] SeedOf(string what) =>
        ScramHash.Sha256.Sign(tokens?.Of($"decoys {clusterId()}") ?? Encoding.UTF8.GetBytes(clusterId()), what);

    private ILookup<sbyte, Shape> ShapesIn(KeptImage image)
    {
        if (_census is not { } census || census.Image != image)
        {
            _census = census = new Census(image, image.ScramCredentials
                .Select(user => (user.Mechanism, Shape: new Shape(user.Iterations, user.Salt.Length, !user.Salt.AsSpan().ContainsAnyExcept(ScramHash.SaltDigits))))
                .Distinct().ToLookup(each => each.Mechanism, each => each.Shape));
        }

        return census.Shapes;
    }

    private static byte[] SaltOf(byte[] seed, Shape shape)
    {
        var salt = Draw(seed, $"salt {shape}", shape.SaltBytes);
        for (var i = 0; shape.IsText && i < salt.Length; i++)
        {
            // Java's tools write a number of 130 bits: where that takes one digit more, it begins with 10 to 1o.
            var digit = (salt.Length - ScramHash.SaltBytes, i) switch { (1, 0) => 1, (1, 1) => salt[i] % 25, _ => salt[i] % ScramHash.SaltDigits.Length };
            salt[i] = ScramHash.SaltDigits[digit];
        }

        return salt;
    }

    private static byte[] Draw(byte[] seed, string purpose, int bytes) =>
        Rfc2898DeriveBytes.Pbkdf2(seed, Encoding.UTF8.GetBytes(purpose), iterations: 1, HashAlgorithmName.SHA256, bytes);

    /// <summary>What a stranger sees of a password, but for chance.</summary>
    private sealed record Shape(int Iterations, int SaltBytes, bool IsText)
    {
        /// <summary>Salts are drawn from it, so it is the same in all versions.</summary>
        public override string ToString() => $"{Iterations} {SaltBytes} {IsText}";
    }

    /// <summary>The shapes by mechanism, kept so that no login walks through all users.</summary>
    private sealed record Census(KeptImage Image, ILookup<sbyte, Shape> Shapes);
}
