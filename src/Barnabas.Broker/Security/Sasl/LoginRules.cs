using System.Net;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>A way to log in that a listener offers. Immutable.</summary>
/// <param name="Name">In the protocol, such as SCRAM-SHA-512.</param>
/// <param name="SessionMsMax">How long a client is taken for who it is; 0 for as long as what it has shown is good.</param>
/// <param name="Begin">Makes what hears one client.</param>
internal sealed record LoginMechanism(string Name, long SessionMsMax, Func<ISaslServer> Begin);

/// <summary>Told that somebody could not prove who he is.</summary>
/// <param name="claimedName">Who he said that he is, as it came; null where he has not said it.</param>
/// <param name="address">Where he connects from.</param>
/// <param name="mechanism">How he tried.</param>
/// <param name="reason">Why it failed, which is not for him.</param>
internal delegate void LoginFailed(string? claimedName, IPAddress address, string mechanism, string reason);

/// <summary>How clients log in at one listener. Immutable.</summary>
/// <param name="Mechanisms">The ways, in the order in which clients are told of them.</param>
/// <param name="Failed">Told of those who failed.</param>
internal sealed record LoginRules(IReadOnlyList<LoginMechanism> Mechanisms, LoginFailed Failed)
{
    /// <summary>What a client may send at once before it has logged in.</summary>
    public int FrameBytesMax { get; init; } = 64 * 1024;

    /// <summary>How long one that has failed waits for its answer: who guesses shall not guess fast.</summary>
    public int FailureDelayMs { get; init; } = 100;

    /// <summary>How long a client may take: as long as Java's waits for a connection at the most.</summary>
    public long LoginMsMax { get; init; } = 30_000;
}
