namespace Barnabas.Broker.Config.Security;

/// <summary>The claims that a token must have to be accepted. Immutable.</summary>
public sealed record BearerRules
{
    /// <summary>The required issuer, or null to accept any issuer.</summary>
    public string? Issuer { get; init; }

    /// <summary>The accepted audiences, of which a token must name at least one; empty accepts any audience.</summary>
    public IReadOnlyList<string> Audiences { get; init; } = [];

    /// <summary>The tolerated clock skew.</summary>
    public long SkewMs { get; init; } = 30_000;

    /// <summary>The claim that holds the principal name.</summary>
    public string UserClaim { get; init; } = "sub";

    /// <summary>The claim that holds the scopes.</summary>
    public string ScopeClaim { get; init; } = "scope";

    /// <summary>The scopes that a token must all have.</summary>
    public IReadOnlyList<string> Scope { get; init; } = [];
}
