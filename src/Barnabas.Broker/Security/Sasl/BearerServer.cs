using System.Text;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.OAuth;
using Barnabas.Cluster.Security;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The server side of OAUTHBEARER (RFC 7628). A client with an invalid token receives a JSON error, and acknowledges it with one byte
/// before authentication fails. Owned by its connection's authenticator.
/// </summary>
/// <param name="rules">The required claims.</param>
/// <param name="keys">The issuer's signing keys, or null to accept unsigned tokens.</param>
internal sealed class BearerServer(BearerRules rules, SigningKeys? keys) : ISaslServer
{
    private const char Separator = '\u0001';
    private const string Prefix = "auth=Bearer ",
        InvalidTokenResponse = "{\"status\":\"invalid_token\"}";

    private static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];
    private static readonly JsonWebTokenHandler TokenHandler = new();

    /// <summary>The library's provider cache is disabled, because it is process-wide and runs its own thread.</summary>
    private static readonly CryptoProviderFactory Uncached = new() { CacheSignatureProviders = false };

    private string? _error;
    private bool _hasFetchedKeys;

    public string ClaimedUser { get; private set; } = "";

    public SaslResult Evaluate(ReadOnlySpan<byte> message, long nowMs)
    {
        if (_error is not null)
        {
            return new SaslResult.Rejected(_error) { ClientMessage = message is [(byte)Separator] ? InvalidTokenResponse : null };
        }

        // The format is: n,a=AUTHZID,\x01auth=Bearer TOKEN\x01name=value\x01\x01
        var parts = Encoding.UTF8.GetString(message).Split(Separator);
        if (
            parts.Length < 4
            || parts[0] is not ['n' or 'y', ',', .. var authorizationId, ',']
            || parts[^1].Length > 0
            || parts[^2].Length > 0
            || parts.Count(part => part.StartsWith("auth=", StringComparison.Ordinal)) != 1
            || Array.Find(parts, part => part.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase)) is not { } bearer
        )
        {
            return new SaslResult.Rejected("the OAUTHBEARER message is malformed");
        }

        if (!BearerToken.TryRead(bearer[Prefix.Length..], out var token))
        {
            return Reject("the token is malformed");
        }

        ClaimedUser = token.GetString(rules.UserClaim) ?? "";
        if ((ValidateClaims(token, nowMs) ?? ValidateOrigin(token.Jwt)) is { } error)
        {
            return error.Length > 0 ? Reject(error) : new SaslResult.Deferred(keys!.Refresh);
        }

        return authorizationId.Length is 0 || authorizationId == $"a={ClaimedUser}"
            ? new SaslResult.Accepted([], new Principal(Principal.UserType, ClaimedUser)) { ExpiresAtMs = token.GetTimeMs("exp")!.Value }
            : new SaslResult.Rejected("the client requested the authorization ID of another user")
            {
                ClientMessage = "Authentication failed: acting as another principal is not supported. Omit the authorization ID.",
            };
    }

    private SaslResult.Challenge Reject(string error)
    {
        _error = error;
        return new SaslResult.Challenge(Encoding.UTF8.GetBytes(InvalidTokenResponse));
    }

    /// <summary>
    /// Validates the claims that the JWT library ignores. Also validates the time claims, which the library would compare with the system
    /// clock instead of the broker's clock.
    /// </summary>
    private string? ValidateClaims(BearerToken token, long nowMs)
    {
        var endMs = token.GetTimeMs("exp");
        var issuedMs = token.GetTimeMs("iat");
        if (token.Jwt.TryGetHeaderValue<object>("crit", out _))
        {
            return "the token has an unsupported crit header";
        }

        if (ClaimedUser.Length == 0)
        {
            return $"the token has no principal in its claim {rules.UserClaim}";
        }

        if (endMs is null)
        {
            return "the token has no exp claim";
        }

        if (endMs + rules.SkewMs <= nowMs)
        {
            return "the token has expired";
        }

        if (issuedMs is null && keys is not null)
        {
            return "the token has no iat claim";
        }

        if (Math.Max(issuedMs ?? 0, token.GetTimeMs("nbf") ?? 0) - BearerToken.RoundingMs - rules.SkewMs > nowMs)
        {
            return "the token is not valid yet; check the clocks";
        }

        return rules.Scope.Except(token.GetStrings(rules.ScopeClaim)).FirstOrDefault() is { } missing
            ? $"the token lacks the scope {missing}"
            : null;
    }

    /// <summary>
    /// Validates the signature, issuer and audience. Returns an error message, null if they are valid, or an empty string if the signing
    /// keys must be fetched first.
    /// </summary>
    private string? ValidateOrigin(JsonWebToken token)
    {
        if (keys is null)
        {
            return token.Alg.Equals(SecurityAlgorithms.None, StringComparison.OrdinalIgnoreCase) && !token.IsSigned
                ? Validate(token, [])
                : "the token is signed, but no keys are configured to verify it; set sasl.oauthbearer.jwks.endpoint.url";
        }

        if (keys.FindKeys(token.Kid) is { Count: > 0 } candidateKeys)
        {
            return Validate(token, candidateKeys);
        }

        if (!_hasFetchedKeys)
        {
            _hasFetchedKeys = true;
            return "";
        }

        return $"the token is signed with an unknown key{(keys.LastError is { } problem ? $": {problem}" : "")}";
    }

    private string? Validate(JsonWebToken token, IReadOnlyList<SecurityKey> candidateKeys)
    {
        var parameters = new TokenValidationParameters
        {
            RequireSignedTokens = keys is not null,
            IssuerSigningKeys = candidateKeys,
            TryAllIssuerSigningKeys = true,
            ValidAlgorithms = Algorithms,
            CryptoProviderFactory = Uncached,
            ValidateIssuer = rules.Issuer is not null,
            ValidIssuer = rules.Issuer,
            ValidateAudience = rules.Audiences.Count > 0,
            ValidAudiences = rules.Audiences,
            IgnoreTrailingSlashWhenValidatingAudience = false,
            ValidateLifetime = false,
        };

        // The keys are supplied, so the task completes synchronously.
        return TokenHandler.ValidateTokenAsync(token, parameters).GetAwaiter().GetResult() switch
        {
            { IsValid: true } => null,
            { Exception: SecurityTokenInvalidIssuerException } => $"the token's issuer is not {rules.Issuer}",
            { Exception: SecurityTokenInvalidAudienceException } => $"the token's audience is not {string.Join(" or ", rules.Audiences)}",
            _ => "the token's signature is invalid",
        };
    }
}
