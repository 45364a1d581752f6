using System.Text;
using Barnabas.Cluster.Security;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>
/// The server side of OAUTHBEARER (RFC 7628). A client with an invalid token receives a JSON error, and acknowledges it with one byte
/// before authentication fails. Owned by its connection's authenticator.
/// </summary>
/// <param name="rules">The required claims.</param>
/// <param name="keys">The issuer's signing keys, or null to accept unsigned tokens.</param>
internal sealed class BearerServer(BearerRules rules, SigningKeys? keys) : ISaslServer
{
    private const char Mark = '\u0001';
    private const string Prefix = "auth=Bearer ", Told = "{\"status\":\"invalid_token\"}";

    private static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];
    private static readonly JsonWebTokenHandler Library = new();

    /// <summary>The library's provider cache is disabled, because it is process-wide and runs its own thread.</summary>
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

        // The format is: n,a=AUTHZID,\x01auth=Bearer TOKEN\x01name=value\x01\x01
        var parts = Encoding.UTF8.GetString(words).Split(Mark);
        if (parts.Length < 4 || parts[0] is not ['n' or 'y', ',', .. var actsAs, ','] || parts[^1].Length > 0 || parts[^2].Length > 0
            || parts.Count(part => part.StartsWith("auth=", StringComparison.Ordinal)) != 1
            || Array.Find(parts, part => part.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)) is not { } bearer)
        {
            return new SaslVerdict.Refused("the OAUTHBEARER message is malformed");
        }

        if (!BearerToken.TryRead(bearer[Prefix.Length..], out var token))
        {
            return Refuse("the token is malformed");
        }

        Claimed = token.Text(rules.UserClaim) ?? "";
        if ((FlawOf(token, nowMs) ?? FlawOfOrigin(token.Jwt)) is { } flaw)
        {
            return flaw.Length > 0 ? Refuse(flaw) : new SaslVerdict.Later(keys!.Ask);
        }

        return actsAs.Length is 0 || actsAs == $"a={Claimed}"
            ? new SaslVerdict.Accepted([], new Principal(Principal.UserType, Claimed)) { ExpiresAtMs = token.TimeMs("exp")!.Value }
            : new SaslVerdict.Refused("the client requested the authorization ID of another user")
            {
                Told = "Authentication failed: Client requested an authorization id that is different from the token's principal name",
            };
    }

    private SaslVerdict.More Refuse(string flaw)
    {
        _flaw = flaw;
        return new SaslVerdict.More(Encoding.UTF8.GetBytes(Told));
    }

    /// <summary>
    /// Validates the claims that the library ignores, and the times, which the library would compare with the system clock instead of the
    /// broker's.
    /// </summary>
    private string? FlawOf(BearerToken token, long nowMs)
    {
        var (endMs, issuedMs) = (token.TimeMs("exp"), token.TimeMs("iat"));
        return token.Jwt.TryGetHeaderValue<object>("crit", out _) ? "the token has an unsupported crit header"
            : Claimed.Length == 0 ? $"the token has no principal in its claim {rules.UserClaim}"
            : endMs is null ? "the token has no exp claim"
            : endMs + rules.SkewMs <= nowMs ? "the token has expired"
            : issuedMs is null && keys is not null ? "the token has no iat claim"
            : Math.Max(issuedMs ?? 0, token.TimeMs("nbf") ?? 0) - BearerToken.RoundingMs - rules.SkewMs > nowMs ? "the token is not valid yet; check the clocks"
            : rules.Scope.Except(token.Texts(rules.ScopeClaim)).FirstOrDefault() is { } missing ? $"the token lacks the scope {missing}"
            : null;
    }

    /// <summary>
    /// Validates the signature, issuer and audience. Returns an error message, null if they are valid, or an empty string if the signing
    /// keys must be fetched first.
    /// </summary>
    private string? FlawOfOrigin(JsonWebToken token)
    {
        if (keys is null)
        {
            return token.Alg.Equals(SecurityAlgorithms.None, StringComparison.OrdinalIgnoreCase) && !token.IsSigned ? Validate(token, [])
                : "the token is signed, but no keys are configured to verify it; set sasl.oauthbearer.jwks.endpoint.url";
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

        return $"the token is signed with an unknown key{(keys.Problem is { } problem ? $": {problem}" : "")}";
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

        // The keys are supplied, so the task completes synchronously.
        return Library.ValidateTokenAsync(token, wanted).GetAwaiter().GetResult() switch
        {
            { IsValid: true } => null,
            { Exception: SecurityTokenInvalidIssuerException } => $"the token's issuer is not {rules.Issuer}",
            { Exception: SecurityTokenInvalidAudienceException } => $"the token's audience is not {string.Join(" or ", rules.Audiences)}",
            _ => "the token's signature is invalid",
        };
    }
}
