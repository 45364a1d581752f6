using System.Text;
using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>
/// Judges a token that somebody else has given out (RFC 7628). A client whose token is not good is told so in JSON, and says one more byte before it is
/// refused. Owned by its login.
/// </summary>
/// <param name="rules">Which tokens are taken.</param>
/// <param name="keys">The keys of those who sign them; null to take tokens without a signature, which anybody can write.</param>
internal sealed class BearerServer(BearerRules rules, SigningKeys? keys) : ISaslServer
{
    private const char Mark = '\u0001';
    private const string Prefix = "auth=Bearer ", Unsigned = "none", Told = "{\"status\":\"invalid_token\"}";

    private string? _flaw;
    private bool _hasAsked;

    public string Claimed { get; private set; } = "";

    public SaslVerdict Hear(ReadOnlySpan<byte> words, long nowMs)
    {
        if (_flaw is not null)
        {
            return new SaslVerdict.Refused(_flaw) { Told = words is [(byte)Mark] ? Told : null };
        }

        // n,a=who to act as,\x01auth=Bearer TOKEN\x01name=value\x01\x01
        var parts = Encoding.UTF8.GetString(words).Split(Mark);
        if (parts.Length < 4 || parts[0] is not ['n' or 'y', ',', .. var actsAs, ','] || parts[^1].Length > 0 || parts[^2].Length > 0
            || parts.Count(part => part.StartsWith("auth=", StringComparison.Ordinal)) != 1
            || Array.Find(parts, part => part.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)) is not { } bearer)
        {
            return new SaslVerdict.Refused("what came is no token");
        }

        if (!BearerToken.TryRead(bearer[Prefix.Length..], out var token))
        {
            return Refuse("the token cannot be read");
        }

        Claimed = token.Text(rules.UserClaim) ?? "";
        if ((FlawOf(token, nowMs) ?? FlawOfSignature(token)) is { } flaw)
        {
            return flaw.Length > 0 ? Refuse(flaw) : new SaslVerdict.Later(keys!.Ask);
        }

        return actsAs.Length is 0 || actsAs == $"a={Claimed}"
            ? new SaslVerdict.Accepted([], new Principal(Principal.UserType, Claimed)) { ExpiresAtMs = token.TimeMs("exp")!.Value }
            : new SaslVerdict.Refused("it wants to act as another user")
            {
                Told = "Authentication failed: Client requested an authorization id that is different from the token's principal name",
            };
    }

    private SaslVerdict.More Refuse(string flaw)
    {
        _flaw = flaw;
        return new SaslVerdict.More(Encoding.UTF8.GetBytes(Told));
    }

    private string? FlawOf(BearerToken token, long nowMs)
    {
        var (endMs, issuedMs) = (token.TimeMs("exp"), token.TimeMs("iat"));
        return token.HasDemands ? "the token wants to be understood in ways that are not known here"
            : Claimed.Length == 0 ? $"the token names no user in its claim {rules.UserClaim}"
            : endMs is null ? "the token does not say when it ends"
            : endMs + rules.SkewMs <= nowMs ? "the token has ended"
            : issuedMs is null && keys is not null ? "the token does not say when it was given out"
            : Math.Max(issuedMs ?? 0, token.TimeMs("nbf") ?? 0) - rules.SkewMs > nowMs ? "the token is not good yet: are the clocks right?"
            : rules.Issuer is { } issuer && token.Text("iss") != issuer ? $"the token is of another issuer than {issuer}"
            : rules.Audiences.Count > 0 && !token.Texts("aud").Intersect(rules.Audiences).Any() ? $"the token is not for {string.Join(" or ", rules.Audiences)}"
            : rules.Scope.Except(token.Texts(rules.ScopeClaim, isCut: true)).FirstOrDefault() is { } missing ? $"the token is not for {missing}"
            : null;
    }

    /// <summary>Null for none, and empty where the issuer has to be asked for its keys first.</summary>
    private string? FlawOfSignature(BearerToken token)
    {
        if (keys is null)
        {
            return token.Algorithm.Equals(Unsigned, StringComparison.OrdinalIgnoreCase) && token.Signature.Length == 0 ? null
                : "the token is signed, and there are no keys to check that with: set sasl.oauthbearer.jwks.endpoint.url";
        }

        if (keys.HasSigned(token) is { } isSigned)
        {
            return isSigned ? null : "the token's signature is wrong";
        }

        if (!_hasAsked)
        {
            _hasAsked = true;
            return "";
        }

        return $"the token is signed with a key that is not known{(keys.Problem is { } problem ? $": {problem}" : "")}";
    }
}
