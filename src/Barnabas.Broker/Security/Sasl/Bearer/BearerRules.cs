namespace Barnabas.Broker.Security.Sasl.Bearer;

/// <summary>Which tokens are taken. Immutable.</summary>
public sealed record BearerRules
{
    /// <summary>Who has to have given it out; null for anybody.</summary>
    public string? Issuer { get; init; }

    /// <summary>For whom it may be, one of them at least; none for anybody.</summary>
    public IReadOnlyList<string> Audiences { get; init; } = [];

    /// <summary>How far two clocks may be apart.</summary>
    public long SkewMs { get; init; } = 30_000;

    /// <summary>The claim that names the user.</summary>
    public string UserClaim { get; init; } = "sub";

    /// <summary>The claim that lists what the token is for.</summary>
    public string ScopeClaim { get; init; } = "scope";

    /// <summary>What it has to be for, all of it.</summary>
    public IReadOnlyList<string> Scope { get; init; } = [];
}
