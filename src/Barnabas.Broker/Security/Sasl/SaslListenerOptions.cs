using System.Net;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>A SASL mechanism that is enabled on a listener. Immutable.</summary>
/// <param name="Name">The mechanism name, such as SCRAM-SHA-512.</param>
/// <param name="MaxSessionMs">The maximum session lifetime; 0 limits it only by the credential's expiry.</param>
/// <param name="CreateServer">Creates the server side of an exchange.</param>
internal sealed record ListenerMechanism(string Name, long MaxSessionMs, Func<ISaslServer> CreateServer);

/// <summary>Called when an authentication fails.</summary>
/// <param name="claimedName">The unverified user name, or null if the client sent none.</param>
/// <param name="address">The client's address.</param>
/// <param name="mechanism">The mechanism that the client tried.</param>
/// <param name="reason">The reason for the failure, which must not be revealed to the client.</param>
internal delegate void AuthenticationFailedHandler(string? claimedName, IPAddress address, string mechanism, string reason);

/// <summary>The SASL options of one listener. Immutable.</summary>
/// <param name="Mechanisms">The enabled mechanisms, in the order in which they are advertised.</param>
/// <param name="OnFailure">Called when an authentication fails.</param>
internal sealed record SaslListenerOptions(IReadOnlyList<ListenerMechanism> Mechanisms, AuthenticationFailedHandler OnFailure)
{
    /// <summary>The maximum request size before authentication completes.</summary>
    public int MaxFrameBytes { get; init; } = 64 * 1024;

    /// <summary>The delay before a failure is reported, which slows down password guessing.</summary>
    public int FailureDelayMs { get; init; } = 100;

    /// <summary>The time limit for authentication, which equals the Java client's maximum connection setup timeout.</summary>
    public long TimeoutMs { get; init; } = 30_000;
}
