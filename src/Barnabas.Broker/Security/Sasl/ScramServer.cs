using System.Security.Cryptography;
using System.Text;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// Judges the proof that a client knows a password (RFC 5802). An unknown user is asked for a proof like every other, and refused like one with a wrong
/// password. Owned by its login.
/// </summary>
/// <param name="hash">Which SCRAM.</param>
/// <param name="users">Who has which password.</param>
/// <param name="nonce">Text without commas that nobody can guess, and that never comes twice.</param>
internal sealed class ScramServer(ScramHash hash, ScramUsers users, string nonce) : ISaslServer
{
    private const string Unreadable = "what came is no message of SCRAM";

    // "n,," in Base64: the login is bound to no connection of TLS. Java's library says so whatever stood before its name.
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
        // n,a=who to act as,n=name,r=nonce and perhaps more fields; what is before the second comma is about the connection.
        var end = text.IndexOf(',', Math.Min(2, text.Length));
        if (end < 0 || text[0] is not ('n' or 'y') || text[1] != ',')
        {
            return new SaslVerdict.Refused(text.StartsWith("p=", StringComparison.Ordinal) ? "it wants to bind the login to TLS, which is not offered" : Unreadable);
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
            return new SaslVerdict.Refused("it wants to act as another user")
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
            return new SaslVerdict.Refused("it binds the login to another connection");
        }

        // Before version 2.6.1 librdkafka says its own part twice. That is as good: the proof is over all of it, and over what was asked.
        var both = _clientNonce + nonce;
        if (ScramText.Field(withoutProof, "r") is var said && said != both && said != _clientNonce + both)
        {
            return new SaslVerdict.Refused("it answers another question than it was asked");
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
