using System.Globalization;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Protocol.Sasl;

/// <summary>
/// The client side of SCRAM (RFC 5802), in which both sides prove that they know the password without sending it. Thread-safe. The salted
/// password is cached, so that only the first connection pays for deriving it.
/// </summary>
/// <param name="hash">The hash function.</param>
/// <param name="username">The username, or the ID of a delegation token.</param>
/// <param name="password">The password, or the token's HMAC.</param>
/// <param name="newNonce">Returns a unique, unpredictable string without commas.</param>
/// <param name="isToken">Whether the credentials are a delegation token.</param>
public sealed class ScramMechanism(ScramHash hash, string username, string password, Func<string> newNonce, bool isToken = false)
    : ISaslMechanism
{
    // This limit stops a malicious broker from exhausting the client's CPU.
    private const int MaxIterations = 1_000_000;

    private CachedPassword? _last;

    /// <inheritdoc/>
    public string Name => hash.Name;

    /// <inheritdoc/>
    public ISaslConversation Begin() => new Conversation(this, hash, newNonce());

    private string CreateClientFirstMessage(string nonce) =>
        $"n={ScramText.EscapeName(username)},r={nonce}{(isToken ? ",tokenauth=true" : "")}";

    private byte[] Salt(string salt, byte[] bytes, int iterations)
    {
        var cached = Volatile.Read(ref _last);
        if (cached is null || cached.Salt != salt || cached.Iterations != iterations)
        {
            Volatile.Write(ref _last, cached = new CachedPassword(salt, iterations, hash.SaltPassword(password, bytes, iterations)));
        }

        return cached.Password;
    }

    private sealed record CachedPassword(string Salt, int Iterations, byte[] Password);

    /// <summary>One SCRAM exchange. Owned by the connection.</summary>
    private sealed class Conversation(ScramMechanism mechanism, ScramHash hash, string nonce) : ISaslConversation
    {
        private readonly string _first = mechanism.CreateClientFirstMessage(nonce);
        private byte[]? _expected;
        private int _step;

        public byte[]? Next(ReadOnlySpan<byte> challenge) =>
            _step++ switch
            {
                0 => Encoding.UTF8.GetBytes($"n,,{_first}"),
                1 => Prove(Encoding.UTF8.GetString(challenge)),
                _ => VerifyServerSignature(Encoding.UTF8.GetString(challenge)),
            };

        private byte[] Prove(string challenge)
        {
            var combinedNonce = Field(challenge, "r");
            var salt = Field(challenge, "s");
            if (
                !combinedNonce.StartsWith(nonce, StringComparison.Ordinal)
                || combinedNonce.Length == nonce.Length
                || !ScramText.TryDecode(salt, out var bytes)
                || !int.TryParse(Field(challenge, "i"), NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
                || iterations is < ScramHash.MinIterations or > MaxIterations
            )
            {
                throw new AuthenticationException("the broker's SCRAM challenge is invalid");
            }

            var salted = mechanism.Salt(salt, bytes, iterations);
            var clientKey = hash.ClientKey(salted);
            var withoutProof = $"c=biws,r={combinedNonce}";
            var authMessage = $"{_first},{challenge},{withoutProof}";
            var proof = ScramHash.Xor(clientKey, hash.Sign(hash.StoredKey(clientKey), authMessage));
            _expected = hash.Sign(hash.ServerKey(salted), authMessage);
            return Encoding.UTF8.GetBytes($"{withoutProof},p={Convert.ToBase64String(proof)}");
        }

        /// <summary>Verifies the server signature, which completes the exchange.</summary>
        private byte[]? VerifyServerSignature(string last) =>
            ScramText.TryDecode(Field(last, "v"), out var signature) && CryptographicOperations.FixedTimeEquals(_expected, signature)
                ? null
                : throw new AuthenticationException(
                    "the broker's SCRAM signature is invalid: it does not know the user's password and may be an impostor"
                );

        private static string Field(string message, string name) =>
            ScramText.Field(message, name) ?? throw new AuthenticationException($"the broker's SCRAM message has no field {name}");
    }
}
