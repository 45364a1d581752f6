using System.Security.Cryptography;
using System.Text;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The server side of SCRAM (RFC 5802). An unknown user receives a normal challenge, and fails like a user with a wrong password. Owned by
/// its connection's authenticator.
/// </summary>
/// <param name="hash">The SCRAM variant.</param>
/// <param name="users">The credentials.</param>
/// <param name="nonce">An unpredictable, unique text without commas.</param>
internal sealed class ScramServer(ScramHash hash, ScramUsers users, string nonce) : ISaslServer
{
    private const string MalformedMessage = "the SCRAM message is malformed";

    // This is "n,," in Base64, which means no channel binding. The Java client sends it regardless of its actual GS2 header.
    private const string NoChannelBinding = "biws";

    private string _header = "",
        _first = "",
        _challenge = "",
        _clientNonce = "";
    private ScramSecret? _secret;
    private bool _isDelegationToken;

    public string ClaimedUser { get; private set; } = "";

    public SaslResult Evaluate(ReadOnlySpan<byte> message, long nowMs)
    {
        var text = Encoding.UTF8.GetString(message);
        return _secret is null ? EvaluateClientFirst(text, nowMs) : EvaluateClientFinal(text, _secret);
    }

    private SaslResult EvaluateClientFirst(string text, long nowMs)
    {
        // The format is n,a=AUTHZID,n=NAME,r=NONCE, with optional extensions. The GS2 header ends at the second comma.
        var end = text.IndexOf(',', Math.Min(2, text.Length));
        if (end < 0 || text[0] is not ('n' or 'y') || text[1] != ',')
        {
            return new SaslResult.Rejected(
                text.StartsWith("p=", StringComparison.Ordinal)
                    ? "the client requested channel binding, which is not supported"
                    : MalformedMessage
            );
        }

        _header = text[..(end + 1)];
        _first = text[(end + 1)..];
        var authorizationId = ScramText.Field(_header[2..], "a") ?? "";
        if (
            !_first.StartsWith("n=", StringComparison.Ordinal)
            || !ScramText.TryUnescapeName(ScramText.Field(_first, "n")!, out var name)
            || !ScramText.TryUnescapeName(authorizationId, out var authorizationName)
            || ScramText.Field(_first, "r") is not { Length: > 0 } clientNonce
            || name.Length == 0
        )
        {
            return new SaslResult.Rejected(MalformedMessage);
        }

        ClaimedUser = name;
        _clientNonce = clientNonce;
        _isDelegationToken = string.Equals(ScramText.Field(_first, "tokenauth"), "true", StringComparison.OrdinalIgnoreCase);
        if (authorizationName.Length > 0 && authorizationName != name)
        {
            return new SaslResult.Rejected("the client requested the authorization ID of another user")
            {
                ClientMessage = "Authentication failed: acting as another user is not supported. Omit the authorization ID.",
            };
        }

        _secret = _isDelegationToken ? users.FindToken(hash, name, nowMs) : users.Find(hash, name);
        if (_secret is null)
        {
            return new SaslResult.Deferred(done => users.PrepareToken(hash, name, done));
        }

        _challenge = $"r={clientNonce}{nonce},s={Convert.ToBase64String(_secret.Salt)},i={_secret.Iterations}";
        return new SaslResult.Challenge(Encoding.UTF8.GetBytes(_challenge));
    }

    private SaslResult EvaluateClientFinal(string text, ScramSecret secret)
    {
        var end = text.LastIndexOf(",p=", StringComparison.Ordinal);
        if (end < 0 || !ScramText.TryDecode(text[(end + 3)..], out var proof) || proof.Length != hash.Bytes)
        {
            return new SaslResult.Rejected(MalformedMessage);
        }

        var withoutProof = text[..end];
        var binding = ScramText.Field(withoutProof, "c");
        if (binding != NoChannelBinding && binding != Convert.ToBase64String(Encoding.UTF8.GetBytes(_header)))
        {
            return new SaslResult.Rejected("the channel binding does not match the first message");
        }

        // Before version 2.6.1, librdkafka sends its client nonce twice. Accepting that is safe, because the proof covers the whole message
        // and the challenge.
        var combinedNonce = _clientNonce + nonce;
        if (
            ScramText.Field(withoutProof, "r") is var receivedNonce
            && receivedNonce != combinedNonce
            && receivedNonce != _clientNonce + combinedNonce
        )
        {
            return new SaslResult.Rejected("the nonce does not match the challenge");
        }

        var authMessage = $"{_first},{_challenge},{withoutProof}";
        var clientKey = ScramHash.Xor(proof, hash.Sign(secret.StoredKey, authMessage));
        return CryptographicOperations.FixedTimeEquals(hash.StoredKey(clientKey), secret.StoredKey) && secret.Principal is { } principal
            ? new SaslResult.Accepted(
                Encoding.UTF8.GetBytes($"v={Convert.ToBase64String(hash.Sign(secret.ServerKey, authMessage))}"),
                principal
            )
            {
                ExpiresAtMs = secret.ExpiresAtMs,
                IsDelegationToken = _isDelegationToken,
            }
            : new SaslResult.Rejected(secret.Error ?? "the password is wrong");
    }
}
