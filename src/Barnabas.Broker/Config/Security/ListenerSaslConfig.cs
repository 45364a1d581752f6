namespace Barnabas.Broker.Config.Security;

/// <summary>The SASL settings of a listener. Immutable.</summary>
/// <param name="Mechanisms">The enabled mechanisms.</param>
/// <param name="MaxFrameBytes">The maximum request size before authentication completes.</param>
/// <param name="FailureDelayMs">The delay before a failed authentication is reported.</param>
public sealed record ListenerSaslConfig(IReadOnlyList<SaslMechanismConfig> Mechanisms, int MaxFrameBytes, int FailureDelayMs);

/// <summary>The settings of one SASL mechanism on a listener. Immutable.</summary>
/// <param name="Mechanism">The mechanism name.</param>
/// <param name="MaxSessionMs">The maximum session lifetime; 0 limits it only by the credential's expiry.</param>
public sealed record SaslMechanismConfig(string Mechanism, long MaxSessionMs)
{
    /// <summary>The passwords for PLAIN, by user name.</summary>
    public IReadOnlyDictionary<string, string> Passwords { get; init; } = new Dictionary<string, string>();

    /// <summary>The token validation settings for OAUTHBEARER.</summary>
    public BearerConfig? Bearer { get; init; }
}

/// <summary>The settings for validating OAUTHBEARER tokens. Immutable.</summary>
/// <param name="Rules">The required claims.</param>
/// <param name="JwksUrl">The JWKS endpoint, or null to accept unsigned tokens.</param>
/// <param name="RefreshMs">The interval between JWKS refreshes.</param>
/// <param name="RetryMs">The backoff after a failed JWKS request.</param>
public sealed record BearerConfig(BearerRules Rules, Uri? JwksUrl, long RefreshMs, long RetryMs)
{
    /// <summary>The truststore for the JWKS endpoint, or null to use the system's CAs.</summary>
    public TruststoreFile? Truststore { get; init; }
}
