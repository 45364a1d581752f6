using Barnabas.Broker.Security.Sasl.Bearer;

namespace Barnabas.Broker.Config.Security;

/// <summary>How clients log in at a listener. Immutable.</summary>
/// <param name="Offered">The ways.</param>
/// <param name="FrameBytesMax">What a client may send at once until then.</param>
/// <param name="FailureDelayMs">How long one that has failed waits for its answer.</param>
public sealed record ListenerLogin(IReadOnlyList<OfferedLogin> Offered, int FrameBytesMax, int FailureDelayMs);

/// <summary>One way to log in at a listener. Immutable.</summary>
/// <param name="Mechanism">Its name in the protocol.</param>
/// <param name="SessionMsMax">How long a client is taken for who it is; 0 for as long as what it has shown is good.</param>
public sealed record OfferedLogin(string Mechanism, long SessionMsMax)
{
    /// <summary>The passwords of PLAIN, by user.</summary>
    public IReadOnlyDictionary<string, string> Passwords { get; init; } = new Dictionary<string, string>();

    /// <summary>The tokens of OAUTHBEARER.</summary>
    public BearerConfig? Bearer { get; init; }
}

/// <summary>Which tokens of others are taken, and how their signatures are checked. Immutable.</summary>
/// <param name="Rules">Which are taken.</param>
/// <param name="KeysAt">Where the keys of their issuer are; null to take tokens without a signature.</param>
/// <param name="RefreshMs">How often they are fetched.</param>
/// <param name="RetryMs">How long the issuer is left alone after it has not answered.</param>
public sealed record BearerConfig(BearerRules Rules, Uri? KeysAt, long RefreshMs, long RetryMs)
{
    /// <summary>Whose certificates that issuer may have; null for those of the machine.</summary>
    public AuthorityFile? Authorities { get; init; }
}
