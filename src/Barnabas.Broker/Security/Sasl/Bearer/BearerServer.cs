using System.Text;
using Barnabas.Cluster.Security;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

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
    private const string Prefix = "auth=Bearer ", Told = "{\"status\":\"invalid_token\"}";

    private static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];
    private static readonly JsonWebTokenHandler Library = new();

    /// <summary>The library's cache would be the whole process's, and has a thread of its own.</summary>
    private static readonly CryptoProviderFactory Uncached = new() { CacheSignatureProviders = false };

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
        if ((FlawOf(token, nowMs) ?? FlawOfOrigin(token.Jwt)) is { } flaw)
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

    /// <summary>What the library does not look at; and the times, which it would compare with the machine's clock and not with the broker's.</summary>
    private string? FlawOf(BearerToken token, long nowMs)
    {
        var (endMs, issuedMs) = (token.TimeMs("exp"), token.TimeMs("iat"));
        return token.Jwt.TryGetHeaderValue<object>("crit", out _) ? "the token wants to be understood in ways that are not known here"
            : Claimed.Length == 0 ? $"the token names no user in its claim {rules.UserClaim}"
            : endMs is null ? "the token does not say when it ends"
            : endMs + rules.SkewMs <= nowMs ? "the token has ended"
            : issuedMs is null && keys is not null ? "the token does not say when it was given out"
            : Math.Max(issuedMs ?? 0, token.TimeMs("nbf") ?? 0) - BearerToken.RoundingMs - rules.SkewMs > nowMs ? "the token is not good yet: are the clocks right?"
            : rules.Scope.Except(token.Texts(rules.ScopeClaim)).FirstOrDefault() is { } missing ? $"the token is not for {missing}"
            : null;
    }

    /// <summary>Of signature, issuer and audience. Null for none, and empty where the issuer has to be asked for its keys first.</summary>
    private string? FlawOfOrigin(JsonWebToken token)
    {
        if (keys is null)
        {
            return token.Alg.Equals(SecurityAlgorithms.None, StringComparison.OrdinalIgnoreCase) && !token.IsSigned ? Validate(token, [])
                : "the token is signed, and there are no keys to check that with: set sasl.oauthbearer.jwks.endpoint.url";
        }

        if (keys.Named(token.Kid) is { Count: > 0 } named)
        {
            return Validate(token, named);
        }

        if (!_hasAsked)
        {
            _hasAsked = true;
            return "";
        }

        return $"the token is signed with a key that is not known{(keys.Problem is { } problem ? $": {problem}" : "")}";
    }

    private string? Validate(JsonWebToken token, IReadOnlyList<SecurityKey> named)
    {
        var wanted = new TokenValidationParameters
        {
            RequireSignedTokens = keys is not null, IssuerSigningKeys = named, TryAllIssuerSigningKeys = true, ValidAlgorithms = Algorithms, CryptoProviderFactory = Uncached,
            ValidateIssuer = rules.Issuer is not null, ValidIssuer = rules.Issuer,
            ValidateAudience = rules.Audiences.Count > 0, ValidAudiences = rules.Audiences, IgnoreTrailingSlashWhenValidatingAudience = false,
            ValidateLifetime = false,
        };

        // It has its keys, so it waits for nothing.
        return Library.ValidateTokenAsync(token, wanted).GetAwaiter().GetResult() switch
        {
            { IsValid: true } => null,
            { Exception: SecurityTokenInvalidIssuerException } => $"the token is of another issuer than {rules.Issuer}",
            { Exception: SecurityTokenInvalidAudienceException } => $"the token is not for {string.Join(" or ", rules.Audiences)}",
            _ => "the token's signature is wrong",
        };
    }
}
