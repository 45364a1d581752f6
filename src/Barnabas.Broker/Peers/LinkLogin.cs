using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Security.Sasl.Bearer;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Broker.Peers;

/// <summary>The SASL settings with which this node authenticates to its peers. Immutable.</summary>
/// <param name="User">The username, or null if the token determines it.</param>
/// <param name="Mechanism">The SASL mechanism.</param>
/// <param name="Slow">The loop for steps that take milliseconds.</param>
/// <param name="Report">Reports an authentication failure to the operator.</param>
internal sealed record LinkLogin(string? User, ISaslMechanism Mechanism, Loop Slow, Action<string> Report)
{
    /// <summary>The token that must be fetched before authenticating, or null for a password mechanism.</summary>
    public OwnToken? Token { get; init; }

    /// <summary>This node's principal at its peers. With a token, it is available only after the first fetch.</summary>
    public Principal Name => new(Principal.UserType, User ?? Token!.User!);
}

/// <summary>One SASL exchange with a peer, starting with the handshake. Owned by the connection's loop.</summary>
/// <param name="login">The SASL settings.</param>
/// <param name="loop">The connection's loop.</param>
/// <param name="send">Sends a call, or does nothing if the connection has since failed.</param>
/// <param name="ended">Receives the session lifetime (0 for unlimited) or an error. An empty error has already been reported to the
/// operator.</param>
internal sealed class LoginTalk(LinkLogin login, Loop loop, Action<LinkCall> send, Action<long, string?> ended)
{
    private ISaslConversation? _conversation;
    private long _sessionMs;

    public void Begin()
    {
        if (login.Token is { } token)
        {
            token.Ask(isThere => loop.Post(new ActionTask(isThere ? Choose : () => ended(0, ""))));
        }
        else
        {
            Choose();
        }
    }

    private void Choose() => send(new LinkCall<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = login.Mechanism.Name }, (answer, _) =>
    {
        if (answer is { ErrorCode: ErrorCode.None })
        {
            Think([]);
        }
        else if (answer is not null)
        {
            ended(0, $"the peer does not support {login.Mechanism.Name}; it offers {string.Join(", ", answer.Mechanisms)}");
        }
    })
    {
        VersionMin = 1,
    });

    // This runs off the connection's loop, because SCRAM hashes the password thousands of times.
    private void Think(byte[] challenge) => login.Slow.Post(new ActionTask(() =>
    {
        byte[]? words = null;
        string? problem = null;
        try
        {
            words = (_conversation ??= login.Mechanism.Begin()).Next(challenge);
        }
        catch (AuthenticationException fault)
        {
            problem = fault.Message;
        }

        loop.Post(new ActionTask(() => Say(words, problem)));
    }));

    private void Say(byte[]? words, string? problem)
    {
        if (words is null)
        {
            ended(_sessionMs, problem);
            return;
        }

        send(new LinkCall<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = words }, (answer, _) =>
        {
            if (answer is { ErrorCode: ErrorCode.None })
            {
                _sessionMs = answer.SessionLifetimeMs;
                Think(answer.AuthBytes);
            }
            else if (answer is not null)
            {
                ended(0, answer.ErrorMessage ?? answer.ErrorCode.ProtocolName());
            }
        })
        {
            VersionMin = 1,
        });
    }
}
