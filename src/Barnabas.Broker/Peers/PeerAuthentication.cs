using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.OAuth;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Peers;

/// <summary>The SASL settings with which this node authenticates to its peers. Immutable.</summary>
/// <param name="User">The username, or null if the token determines it.</param>
/// <param name="Mechanism">The SASL mechanism.</param>
/// <param name="BackgroundLoop">The loop for steps that take milliseconds.</param>
/// <param name="Report">Reports an authentication failure to the operator.</param>
internal sealed record PeerAuthentication(string? User, ISaslMechanism Mechanism, Loop BackgroundLoop, Action<string> Report)
{
    /// <summary>The token that must be fetched before authenticating, or null for a password mechanism.</summary>
    public NodeToken? Token { get; init; }

    /// <summary>
    /// The principal as which this node is known to its peers. With a token, it is available only after the token has been fetched.
    /// </summary>
    public Principal Name => new(Principal.UserType, User ?? Token!.User!);
}

/// <summary>One SASL exchange with a peer, starting with the handshake. Owned by the connection's loop.</summary>
/// <param name="authentication">The SASL settings.</param>
/// <param name="loop">The connection's loop.</param>
/// <param name="send">Sends a call, or does nothing if the connection has since failed.</param>
/// <param name="onComplete">Receives the session lifetime (0 for unlimited) or an error. An empty error has already been reported to the
/// operator.</param>
internal sealed class PeerSaslExchange(
    PeerAuthentication authentication,
    Loop loop,
    Action<PeerCall> send,
    Action<long, string?> onComplete
)
{
    private ISaslConversation? _conversation;
    private long _sessionMs;

    public void Begin()
    {
        if (authentication.Token is { } token)
        {
            token.EnsureToken(isAvailable => loop.Post(new ActionTask(isAvailable ? SendHandshake : () => onComplete(0, ""))));
        }
        else
        {
            SendHandshake();
        }
    }

    private void SendHandshake() =>
        send(new PeerCall<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = authentication.Mechanism.Name }, (response, _) =>
            {
                if (response is { ErrorCode: ErrorCode.None })
                {
                    EvaluateChallenge([]);
                }
                else if (response is not null)
                {
                    onComplete(
                        0,
                        $"the peer does not support {authentication.Mechanism.Name}; it offers {string.Join(", ", response.Mechanisms)}"
                    );
                }
            }) { MinVersion = 1 });

    // This runs off the connection's loop, because SCRAM hashes the password thousands of times.
    private void EvaluateChallenge(byte[] challenge) =>
        authentication.BackgroundLoop.Post(
            new ActionTask(() =>
            {
                byte[]? authBytes = null;
                string? error = null;
                try
                {
                    authBytes = (_conversation ??= authentication.Mechanism.Begin()).Next(challenge);
                }
                catch (AuthenticationException exception)
                {
                    error = exception.Message;
                }

                loop.Post(new ActionTask(() => SendAuthenticate(authBytes, error)));
            })
        );

    private void SendAuthenticate(byte[]? authBytes, string? error)
    {
        if (authBytes is null)
        {
            onComplete(_sessionMs, error);
            return;
        }

        send(new PeerCall<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = authBytes }, (response, _) =>
            {
                if (response is { ErrorCode: ErrorCode.None })
                {
                    _sessionMs = response.SessionLifetimeMs;
                    EvaluateChallenge(response.AuthBytes);
                }
                else if (response is not null)
                {
                    onComplete(0, response.ErrorMessage ?? response.ErrorCode.ProtocolName());
                }
            }) { MinVersion = 1 });
    }
}
