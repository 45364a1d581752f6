namespace Barnabas.Broker.Config.Security;

/// <summary>The settings for obtaining the token with which this node authenticates to other nodes. Immutable.</summary>
public sealed record NodeTokenConfig
{
    /// <summary>The token endpoint or token file; null for an unsigned token, which the node creates itself.</summary>
    public Uri? Endpoint { get; init; }

    /// <summary>The truststore for the token endpoint, or null to use the system's CAs.</summary>
    public TruststoreFile? Truststore { get; init; }

    /// <summary>The OAuth client ID; may be empty if the client assertion identifies the client.</summary>
    public string ClientId { get; init; } = "";

    /// <summary>The OAuth client secret, used unless <see cref="AssertionFile"/> is set.</summary>
    public string ClientSecret { get; init; } = "";

    /// <summary>The file with a client assertion that the identity provider trusts, or null to use the client secret.</summary>
    public string? AssertionFile { get; init; }

    /// <summary>The requested scope, or null for the identity provider's default.</summary>
    public string? Scope { get; init; }

    /// <summary>The JAAS options that define the claims of an unsigned token.</summary>
    public IReadOnlyDictionary<string, string>? Unsigned { get; init; }

    /// <summary>The claim that holds the principal name.</summary>
    public string UserClaim { get; init; } = "sub";

    /// <summary>The token refresh schedule.</summary>
    public TokenRenewal Renewal { get; init; } = new();

    /// <summary>The timeout for a request to the token endpoint.</summary>
    public long TimeoutMs { get; init; } = 10_000;

    /// <summary>Returns a description that omits the client secret.</summary>
    public override string ToString() => Endpoint?.ToString() ?? "an unsigned token";
}

/// <summary>The token refresh schedule, from the <c>sasl.login.</c> keys. Immutable.</summary>
public sealed record TokenRenewal
{
    /// <summary>The fraction of the token's lifetime after which it is refreshed.</summary>
    public double WindowFactor { get; init; } = 0.8;

    /// <summary>The maximum random fraction added to <see cref="WindowFactor"/>, so that nodes do not all refresh together.</summary>
    public double Jitter { get; init; } = 0.05;

    /// <summary>The minimum time between refreshes, if the token's lifetime allows it.</summary>
    public long MinPeriodMs { get; init; } = 60_000;

    /// <summary>The minimum remaining lifetime at a refresh, if the token's lifetime allows it.</summary>
    public long BufferMs { get; init; } = 300_000;

    /// <summary>The initial backoff after a failed token request.</summary>
    public long RetryMs { get; init; } = 100;

    /// <summary>The maximum backoff after a failed token request.</summary>
    public long MaxRetryMs { get; init; } = 10_000;
}

/// <summary>A file with trusted CA certificates. Immutable.</summary>
/// <param name="Path">The PEM, PKCS#12 or JKS file.</param>
/// <param name="Password">The store's password, or null.</param>
public sealed record TruststoreFile(string Path, string? Password)
{
    /// <summary>Returns a description that omits the password.</summary>
    public override string ToString() => Path;
}
