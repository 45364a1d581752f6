using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// Judges what one client says to show who it is. A function of what it has heard, the users and the time: it knows no connection, and never waits.
/// Owned by its login.
/// </summary>
internal interface ISaslServer
{
    /// <summary>Who the client says that it is, whether it is so or not; empty before it has said it. For logs.</summary>
    string Claimed { get; }

    /// <summary>Hears the client's next words.</summary>
    /// <param name="words">From the wire, of whoever.</param>
    /// <param name="nowMs">Wall-clock milliseconds.</param>
    SaslVerdict Hear(ReadOnlySpan<byte> words, long nowMs);
}

/// <summary>What follows what a client has said. Immutable.</summary>
internal abstract record SaslVerdict
{
    /// <summary>The client is told something, and has to say more.</summary>
    public sealed record More(byte[] Answer) : SaslVerdict;

    /// <summary>The client is who it says.</summary>
    /// <param name="Answer">The last words to it; may be empty.</param>
    /// <param name="Who">Who that is.</param>
    public sealed record Accepted(byte[] Answer, Principal Who) : SaslVerdict
    {
        /// <summary>When what it has shown ends to be good, wall-clock milliseconds.</summary>
        public long ExpiresAtMs { get; init; } = long.MaxValue;

        /// <summary>True for a delegation token.</summary>
        public bool IsByToken { get; init; }
    }

    /// <summary>It is not.</summary>
    /// <param name="Reason">For this broker's operator, who may know what the client must not.</param>
    public sealed record Refused(string Reason) : SaslVerdict
    {
        /// <summary>What the client is told; null for what it is told of every wrong password.</summary>
        public string? Told { get; init; }
    }

    /// <summary>
    /// Something has to be found out first: <paramref name="Work"/> begins it without waiting, and calls what it is given, on any thread, when the same
    /// words can be heard again.
    /// </summary>
    public sealed record Later(Action<Action> Work) : SaslVerdict;
}
