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
    private const string Unreadable = "the SCRAM message is malformed";

    // This is "n,," in Base64, which means no channel binding. The Java client sends it regardless of its actual GS2 header.
    private const string Unbound = "biws";

    private string _header = "", _first = "", _challenge = "", _clientNonce = "";
    private ScramSecret? _secret;
    private bool _isByToken;

    public string Claimed { get; private set; } = "";

    public SaslVerdict Hear(ReadOnlySpan<byte> words, long nowMs)
    {
        var text = Encoding.UTF8.GetString(words);
        return _secret is null ? HearName(text, nowMs) : HearProof(text, _secret);
    }

    private SaslVerdict HearName(string text, long nowMs)
    {
        // The format is n,a=AUTHZID,n=NAME,r=NONCE, with optional extensions. The GS2 header ends at the second comma.
        var end = text.IndexOf(',', Math.Min(2, text.Length));
        if (end < 0 || text[0] is not ('n' or 'y') || text[1] != ',')
        {
            return new SaslVerdict.Refused(text.StartsWith("p=", StringComparison.Ordinal) ? "the client requested channel binding, which is not supported" : Unreadable);
        }

        (_header, _first) = (text[..(end + 1)], text[(end + 1)..]);
        var actsAs = ScramText.Field(_header[2..], "a") ?? "";
        if (!_first.StartsWith("n=", StringComparison.Ordinal) || !ScramText.TryUnescapeName(ScramText.Field(_first, "n")!, out var name)
            || !ScramText.TryUnescapeName(actsAs, out var actsAsName) || ScramText.Field(_first, "r") is not { Length: > 0 } clientNonce || name.Length == 0)
        {
            return new SaslVerdict.Refused(Unreadable);
        }

        (Claimed, _clientNonce) = (name, clientNonce);
        _isByToken = string.Equals(ScramText.Field(_first, "tokenauth"), "true", StringComparison.OrdinalIgnoreCase);
        if (actsAsName.Length > 0 && actsAsName != name)
        {
            return new SaslVerdict.Refused("the client requested the authorization ID of another user")
            {
                Told = "Authentication failed: Client requested an authorization id that is different from username",
            };
        }

        _secret = _isByToken ? users.FindToken(hash, name, nowMs) : users.Find(hash, name);
        if (_secret is null)
        {
            return new SaslVerdict.Later(done => users.PrepareToken(hash, name, done));
        }

        _challenge = $"r={clientNonce}{nonce},s={Convert.ToBase64String(_secret.Salt)},i={_secret.Iterations}";
        return new SaslVerdict.More(Encoding.UTF8.GetBytes(_challenge));
    }

    private SaslVerdict HearProof(string text, ScramSecret secret)
    {
        var end = text.LastIndexOf(",p=", StringComparison.Ordinal);
        if (end < 0 || !ScramText.TryDecode(text[(end + 3)..], out var proof) || proof.Length != hash.Bytes)
        {
            return new SaslVerdict.Refused(Unreadable);
        }

        var withoutProof = text[..end];
        var binding = ScramText.Field(withoutProof, "c");
        if (binding != Unbound && binding != Convert.ToBase64String(Encoding.UTF8.GetBytes(_header)))
        {
            return new SaslVerdict.Refused("the channel binding does not match the first message");
        }

        // Before version 2.6.1, librdkafka repeats its own nonce. That is safe, because the proof covers the whole message and the
        // challenge.
        var both = _clientNonce + nonce;
        if (ScramText.Field(withoutProof, "r") is var said && said != both && said != _clientNonce + both)
        {
            return new SaslVerdict.Refused("the nonce does not match the challenge");
        }

        var all = $"{_first},{_challenge},{withoutProof}";
        var clientKey = ScramHash.Cover(proof, hash.Sign(secret.StoredKey, all));
        return CryptographicOperations.FixedTimeEquals(hash.StoredKey(clientKey), secret.StoredKey) && secret.Who is { } who
            ? new SaslVerdict.Accepted(Encoding.UTF8.GetBytes($"v={Convert.ToBase64String(hash.Sign(secret.ServerKey, all))}"), who)
            {
                ExpiresAtMs = secret.ExpiresAtMs, IsByToken = _isByToken,
            }
            : new SaslVerdict.Refused(secret.Flaw ?? "the password is wrong");
    }
}
