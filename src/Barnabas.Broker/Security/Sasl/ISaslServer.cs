using Barnabas.Cluster.Security;

namespace Barnabas.Broker.Security.Sasl;

/// <summary>
/// The server side of a SASL mechanism for one client. It depends only on the client's messages, the credentials and the time; it has no
/// access to the connection and never blocks. Owned by its connection's authenticator.
/// </summary>
internal interface ISaslServer
{
    /// <summary>The unverified user name that the client sent, for logs; empty until it is known.</summary>
    string ClaimedUser { get; }

    /// <summary>Evaluates the client's next message.</summary>
    /// <param name="message">The untrusted message.</param>
    /// <param name="nowMs">The wall-clock time in milliseconds.</param>
    SaslResult Evaluate(ReadOnlySpan<byte> message, long nowMs);
}

/// <summary>The result of evaluating a SASL message. Immutable.</summary>
internal abstract record SaslResult
{
    /// <summary>The server sends a challenge, and expects another message.</summary>
    public sealed record Challenge(byte[] Message) : SaslResult;

    /// <summary>Authentication succeeded.</summary>
    /// <param name="FinalMessage">The final message to the client; may be empty.</param>
    /// <param name="Principal">The authenticated principal.</param>
    public sealed record Accepted(byte[] FinalMessage, Principal Principal) : SaslResult
    {
        /// <summary>The wall-clock time in milliseconds at which the credential expires.</summary>
        public long ExpiresAtMs { get; init; } = long.MaxValue;

        /// <summary>Whether the client used a delegation token.</summary>
        public bool IsDelegationToken { get; init; }
    }

    /// <summary>Authentication failed.</summary>
    /// <param name="Reason">The reason for the operator, which must not be revealed to the client.</param>
    public sealed record Rejected(string Reason) : SaslResult
    {
        /// <summary>The error message for the client, or null for the generic invalid-credentials message.</summary>
        public string? ClientMessage { get; init; }
    }

    /// <summary>
    /// The evaluation needs asynchronous work. <paramref name="Work"/> starts it, and invokes its callback on any thread when the same
    /// message can be evaluated again.
    /// </summary>
    public sealed record Deferred(Action<Action> Work) : SaslResult;
}
