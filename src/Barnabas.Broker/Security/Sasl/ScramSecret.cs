using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>What a broker keeps of a password for SCRAM: enough to recognise it, not enough to log in with. Immutable.</summary>
/// <param name="Who">Whose it is; null for a user that there is not, who is heard to the end all the same.</param>
/// <param name="Salt">Mixed into the password.</param>
/// <param name="StoredKey">Hash of the client's key.</param>
/// <param name="ServerKey">The server's key.</param>
/// <param name="Iterations">How often it is hashed.</param>
internal sealed record ScramSecret(Principal? Who, byte[] Salt, byte[] StoredKey, byte[] ServerKey, int Iterations)
{
    /// <summary>When a token ends, wall-clock milliseconds.</summary>
    public long ExpiresAtMs { get; init; } = long.MaxValue;

    /// <summary>Why nobody can log in with it; null where the password decides.</summary>
    public string? Flaw { get; init; }
}
