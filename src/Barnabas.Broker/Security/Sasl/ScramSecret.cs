using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>A stored SCRAM credential, which can verify a password but cannot be used to authenticate. Immutable.</summary>
/// <param name="Principal">The principal; null for an unknown user, whose exchange still runs to the end.</param>
/// <param name="Salt">The salt.</param>
/// <param name="StoredKey">The hash of the client key.</param>
/// <param name="ServerKey">The server key.</param>
/// <param name="Iterations">The iteration count.</param>
internal sealed record ScramSecret(Principal? Principal, byte[] Salt, byte[] StoredKey, byte[] ServerKey, int Iterations)
{
    /// <summary>The wall-clock time in milliseconds at which a delegation token expires.</summary>
    public long ExpiresAtMs { get; init; } = long.MaxValue;

    /// <summary>The reason why authentication must fail regardless of the password, or null.</summary>
    public string? Error { get; init; }
}
