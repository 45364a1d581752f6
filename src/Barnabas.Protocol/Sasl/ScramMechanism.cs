using System.Globalization;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>
/// Proves that client and broker both know the password, without sending it (RFC 5802). Immutable but for the salted password, which is kept, so that
/// only the first of many connections is slow; any thread.
/// </summary>
/// <param name="hash">Which SCRAM.</param>
/// <param name="username">The user, or the id of a delegation token.</param>
/// <param name="password">The password, or the token's key.</param>
/// <param name="newNonce">Text without commas that nobody can guess, and that never comes twice.</param>
/// <param name="isToken">True for a delegation token.</param>
public sealed class ScramMechanism(ScramHash hash, string username, string password, Func<string> newNonce, bool isToken = false) : ISaslMechanism
{
    // A broker that wants more work than this does harm, whoever it is.
    private const int IterationsMax = 1_000_000;

    private Salted? _last;

    /// <inheritdoc/>
    public string Name => hash.Name;

    /// <inheritdoc/>
    public ISaslConversation Begin() => new Conversation(this, hash, newNonce());

    private string FirstWords(string nonce) => $"n={ScramText.EscapeName(username)},r={nonce}{(isToken ? ",tokenauth=true" : "")}";

    private byte[] Salt(string salt, byte[] bytes, int iterations)
    {
        var known = Volatile.Read(ref _last);
        if (known is null || known.Salt != salt || known.Iterations != iterations)
        {
            Volatile.Write(ref _last, known = new Salted(salt, iterations, hash.Salted(password, bytes, iterations)));
        }

        return known.Password;
    }

    private sealed record Salted(string Salt, int Iterations, byte[] Password);

    /// <summary>Owned by whoever connects.</summary>
    private sealed class Conversation(ScramMechanism mechanism, ScramHash hash, string nonce) : ISaslConversation
    {
        private readonly string _first = mechanism.FirstWords(nonce);
        private byte[]? _expected;
        private int _step;

        public byte[]? Next(ReadOnlySpan<byte> challenge) => _step++ switch
        {
            0 => Encoding.UTF8.GetBytes($"n,,{_first}"),
            1 => Prove(Encoding.UTF8.GetString(challenge)),
            _ => Check(Encoding.UTF8.GetString(challenge)),
        };

        private byte[] Prove(string challenge)
        {
            var (both, salt) = (Field(challenge, "r"), Field(challenge, "s"));
            if (!both.StartsWith(nonce, StringComparison.Ordinal) || both.Length == nonce.Length || !ScramText.TryDecode(salt, out var bytes)
                || !int.TryParse(Field(challenge, "i"), NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
                || iterations is < ScramHash.IterationsMin or > IterationsMax)
            {
                throw new AuthenticationException("the broker's SCRAM challenge is none");
            }

            var salted = mechanism.Salt(salt, bytes, iterations);
            var clientKey = hash.ClientKey(salted);
            var withoutProof = $"c=biws,r={both}";
            var all = $"{_first},{challenge},{withoutProof}";
            var proof = ScramHash.Cover(clientKey, hash.Sign(hash.StoredKey(clientKey), all));
            _expected = hash.Sign(hash.ServerKey(salted), all);
            return Encoding.UTF8.GetBytes($"{withoutProof},p={Convert.ToBase64String(proof)}");
        }

        /// <summary>Nothing more to say once the broker has shown that it knows the password too.</summary>
        private byte[]? Check(string last) =>
            ScramText.TryDecode(Field(last, "v"), out var signature) && CryptographicOperations.FixedTimeEquals(_expected, signature)
                ? null
                : throw new AuthenticationException("the broker does not know the user's password: it may not be yours");

        private static string Field(string message, string name) =>
            ScramText.Field(message, name) ?? throw new AuthenticationException($"the broker's SCRAM message has no field {name}");
    }
}
